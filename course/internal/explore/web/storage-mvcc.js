// The MVCC view: a row for each key and a column for each revision. A bar is a version, for as long as it is the newest.

/** @import {Moment, Operation, StorageFilm, Store, Version, Watch} from "./storage-data.js" */
import {el} from "./dom.js";
import {named} from "./highlight.js";
import {client, empty, figure, legend, lookAt, outdated, plural} from "./storage-data.js";

const REVISIONS = 10; // columns

/** @typedef {(row: number, from: number, to: number, kind: string, text?: Node | string, name?: string) => void} Place */

/** @param {StorageFilm} storage @param {Moment} at */
export function drawStore(storage, at) {
  const store = lookAt(storage.stores, at);
  if (!store || store.down) return [empty(`n${at.node} is not running. Its MVCC store is in memory; a start rebuilds it from the snapshot and the WAL.`)];
  const keys = store.keys ?? [], watches = (storage.watches ?? []).filter((w) => w.at <= at.time);
  const first = Math.max(1, store.revision - REVISIONS + 1), rows = 1 + keys.length + watches.length;
  const grid = el("div", {class: "st-grid"});
  grid.style.gridTemplateColumns = `max-content repeat(${Math.max(8, store.revision - first + 1)}, minmax(0, 1fr))`;
  /** @type {Place} Puts something in a row, from one revision to another; revision 0 is the row's label. */
  const place = (row, from, to, kind, text = "", name = "") => {
    if (from && (to < first || from > Math.min(to, store.revision))) return;
    const cell = el("div", {class: kind, ...named(name)}, text);
    cell.style.gridRow = row ? String(row) : `1 / ${rows + 1}`;
    cell.style.gridColumn = from ? `${Math.max(from, first) - first + 2} / ${Math.min(to, store.revision) - first + 3}` : "1";
    grid.append(cell);
  };
  const read = latestRead(storage, at), readAt = read?.saw ?? read?.revision ?? 0;
  place(0, 1, store.compacted - 1, "st-compacted", "", "discarded");
  if (readAt) place(0, readAt, readAt, `st-reading ${read?.saw ? "" : "st-bad"}`);
  place(1, 0, 0, "st-label", "revision");
  for (let r = first; r <= store.revision; r++) place(1, r, r, `st-revision ${r < store.compacted ? "st-gone" : ""}`, String(r), `revision ${r}`);
  keys.forEach((k, i) => versionRow(place, 2 + i, k.key, k.versions, store, read?.key === k.key ? read.saw ?? 0 : 0));
  watches.forEach((w, i) => watchRow(place, 2 + keys.length + i, w, at.time));
  return [outdated(store, at.time), storeFigures(store), grid, keys.length ? "" : empty("The store has no keys."), store.more ? empty(`${plural(store.more, "more key")} not shown`) : "",
    read ? readLine(read) : "", legend([["st-version", "version"], ["st-tombstone", "tombstone"], ["st-compacted", "compacted: can't be read"]])];
}

/** @param {Store} store */
function storeFigures(store) {
  return el("p", {class: "st-figures"}, figure(store.revision, "current revision"), store.compacted > 0 ? figure(store.compacted, "compacted revision") : "");
}

/** The member's last read, unless a client has sent a request or received an event since. @param {StorageFilm} storage @param {Moment} at */
function latestRead(storage, at) {
  const op = storage.operations?.findLast((o) => o.call <= at.time);
  if (!op?.result || op.node !== at.node || op.return > at.time) return undefined;
  return storage.watches?.some((w) => w.events?.some((e) => op.return < e.at && e.at <= at.time)) ? undefined : op;
}

/** @param {Operation} read */
function readLine(read) {
  const result = read.saw ? (read.result === "none" ? "no such key" : String(read.result)) : `error: ${read.result} revision`;
  return el("p", {class: "st-read", ...named("read")}, `${client(read)} reads ${read.key}${read.revision ? ` at revision ${read.revision}` : ""} → `,
    el("b", {class: read.saw ? "" : "st-bad"}, result));
}

/** @param {Place} place @param {number} row @param {string} key @param {Version[]} versions @param {Store} store @param {number} readAt */
function versionRow(place, row, key, versions, store, readAt) {
  place(row, 0, 0, "st-label st-key", key, `key ${key}`);
  versions.forEach((v, i) => {
    const last = (versions[i + 1]?.revision ?? store.revision + 1) - 1, found = v.revision <= readAt && readAt <= last ? " st-found" : "";
    if (v.deleted) place(row, v.revision, last, `st-tombstone${found}`, el("span", {title: `deleted at revision ${v.revision}`}, "†"), `version ${v.revision}`);
    else place(row, v.revision, last, `st-version${found}`, el("span", {title: `written at revision ${v.revision}`}, v.value), `version ${v.revision}`);
  });
}

/** What a watch has received. @param {Place} place @param {number} row @param {Watch} watch @param {number} time */
function watchRow(place, row, watch, time) {
  place(row, 0, 0, "st-label st-watcher", `${client(watch)} watches ${watch.key}`);
  const name = `watch ${client(watch)}`;
  let received = 0;
  for (const e of (watch.events ?? []).filter((e) => e.at <= time)) {
    if (e.compacted) place(row, received + 1, e.compacted - 1, "st-cancelled", "cancelled", name);
    else place(row, e.revision, e.revision, "st-event", e.deleted ? "†" : e.value, name);
    received = e.compacted ? e.compacted - 1 : e.revision;
  }
}
