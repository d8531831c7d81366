// The snapshot view: a member's files, each with the log indexes that it holds or covers.

/** @import {DataFile, Moment, StorageFilm} from "./storage-data.js" */
import {el} from "./dom.js";
import {named} from "./highlight.js";
import {empty, entries, figure, lookAt, outdated, plural} from "./storage-data.js";

const SEGMENT_ROWS = 6;

/** @param {number} bytes */
const fileSize = (bytes) => (bytes < 1024 ? `${bytes} B` : `${+(bytes / 1024).toFixed(1)} KiB`);

/** @param {DataFile[]} files */
const totalSize = (files) => files.reduce((sum, f) => sum + f.bytes, 0);

/** @param {StorageFilm} storage @param {Moment} at */
export function drawFiles(storage, at) {
  const disk = lookAt(storage.disks, at);
  if (!disk?.files) return [empty(`n${at.node} has no files yet.`)];
  const files = disk.files, having = (/** @type {string[]} */ ...roles) => files.filter((f) => roles.includes(f.role));
  const snapshots = having("snapshot", "unfinished"), segments = having("segment").filter((f) => f.first <= f.last);
  const spares = having("segment", "spare").filter((f) => !segments.includes(f));
  const end = Math.max(1, ...files.map((f) => f.last)), start = segments[0]?.first ?? 1;
  /** @param {number} first @param {number} last @param {string} kind @param {string} text @param {string} name */
  const bar = (first, last, kind, text, name) => {
    const e = el("div", {class: `st-bar ${kind}`, title: text, ...named(name)}, text);
    e.style.left = `${100 * (first - 1) / end}%`;
    e.style.width = `${100 * (last - first + 1) / end}%`;
    return e;
  };
  /** @param {string} name @param {DataFile[]} of @param {Node} content */
  const row = (name, of, content) => [el("div", {class: "st-file", title: of.map((f) => f.name).join("\n")}, name, el("small", {}, of.length ? fileSize(totalSize(of)) : "")),
    el("div", {class: "st-track"}, content)];
  const older = segments.slice(0, segments.length > SEGMENT_ROWS ? 1 - SEGMENT_ROWS : 0);
  const range = (/** @type {number} */ first, /** @type {number} */ last) => (first === last ? `${first}` : `${first}–${last}`);
  const segmentRow = (/** @type {string} */ name, /** @type {DataFile[]} */ of) =>
    row(name, of, bar(of[0].first, of[of.length - 1].last, "st-segment", range(of[0].first, of[of.length - 1].last), "segments"));
  return [outdated(disk, at.time),
    el("p", {class: "st-figures"}, figure(having("snapshot").length, having("snapshot").length === 1 ? "snapshot" : "snapshots"),
      figure(segments.length, `WAL ${segments.length === 1 ? "segment" : "segments"} with ${entries(start, Math.max(0, ...segments.map((f) => f.last)))}`)),
    el("div", {class: "st-files"}, el("div", {class: "st-label"}, "log index"), indexAxis(end),
      ...snapshots.flatMap((f) => row(f.role === "snapshot" ? "snapshot" : "temporary file", [f],
        bar(1, f.last, f.role === "snapshot" && !f.volatile ? "st-snap" : "st-snap st-unfinished", `state after entry ${f.last}${f.volatile ? ", not durable" : ""}`, `snapshot ${f.last}`))),
      ...(start > 1 ? row("", [], bar(1, start - 1, "st-discarded", `${range(1, start - 1)} discarded`, "discarded")) : []),
      ...(older.length ? segmentRow(plural(older.length, "segment"), older) : []),
      ...segments.slice(older.length).flatMap((f) => segmentRow(`segment ${parseInt(f.name, 16)}`, [f]))),
    spares.length ? el("p", {class: "st-legend"}, `${plural(spares.length, "other segment file")} (${fileSize(totalSize(spares))}): without entries, or kept for reuse`) : ""];
}

/** At most about twelve round indexes. @param {number} end */
function indexAxis(end) {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, end / 12))), step = power * ([1, 2, 5].find((k) => end / (power * k) <= 12) ?? 10);
  const axis = el("div", {class: "st-track st-axis"});
  for (let i = step; i <= end; i += step) {
    const tick = el("span", {}, String(i));
    tick.style.left = `${100 * (i - 0.5) / end}%`;
    axis.append(tick);
  }
  return axis;
}
