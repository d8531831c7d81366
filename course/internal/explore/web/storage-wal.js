// The WAL view: batches sector by sector, in the page cache and on the disk, and the bytes of one sector.

/** @import {Batch, BatchState, Disk, Moment, Recovery, StorageFilm} from "./storage-data.js" */
import {el} from "./dom.js";
import {named} from "./highlight.js";
import {empty, entries, figure, legend, lookAt, outdated, plural} from "./storage-data.js";

/** @typedef {{batch: number, layer: "cache" | "disk", sector: number}} Choice */

const SECTOR = 512, HEADER = 128, CARDS = 3, LINE = 16, LINES = 4;

/** @type {Record<BatchState, string>} */
const STATES = {
  dirty: "not synced", unwritten: "sync failed", stored: "on disk", proven: "proven",
  torn: "torn", corrupt: "corrupt", absent: "lost",
};

/** @param {StorageFilm} storage @param {Moment} at */
export function drawWAL(storage, at) {
  const disk = lookAt(storage.disks, at);
  if (!disk) return [empty(`n${at.node} has not started yet.`)];
  const batches = (disk.batches ?? []).map((i) => storage.batches[i]);
  const body = el("div", {class: "st-body"});
  /** @param {Choice} choice @param {number} end the batch after the last card @param {string} [focus] */
  const show = (choice, end, focus) => {
    const start = Math.max(0, end - CARDS);
    const turn = (/** @type {number} */ by, /** @type {string} */ label) => el("button", {
      type: "button", class: "st-turn", "aria-label": label, "data-id": label, disabled: by < 0 ? start === 0 : end === batches.length,
      onclick: () => show(firstChoice(batches, by < 0 ? start - 1 : end, disk), end + by, label),
    }, by < 0 ? "‹" : "›");
    const cards = batches.slice(start, end).map((b, i) => card(b, disk, choice.batch === start + i ? choice : undefined,
      (layer, sector) => show({batch: start + i, layer, sector}, end, `${b.segment}:${b.offset}:${layer}:${sector}`)));
    body.replaceChildren(el("div", {class: "st-cards"}, turn(-1, "Earlier batches"), ...cards, turn(1, "Later batches")),
      sectorDetail(storage, batches[choice.batch], choice, at));
    body.classList.toggle("st-opened", Boolean(focus)); // a lesson hides the bytes until the user asks for them
    if (focus) /** @type {HTMLElement | null} */ (body.querySelector(`[data-id="${focus}"]`))?.focus();
  };
  if (batches.length) {
    const damaged = firstDamaged(batches), batch = damaged >= 0 ? damaged : newestWithEntries(batches);
    show(firstChoice(batches, batch, disk), Math.min(batches.length, Math.max(CARDS, batch + (damaged >= 0 ? 2 : CARDS))));
  }
  return [outdated(disk, at.time), el("div", {class: "st-head"}, counters(disk), recoveryLine(disk.recovery)), body];
}

/** The first damaged batch that no repair batch follows, or else the last lost batch, or -1. @param {Batch[]} batches */
function firstDamaged(batches) {
  const repair = batches.findLastIndex((b) => b.kind === "repair");
  const damaged = batches.findIndex((b, i) => i > repair && ["torn", "corrupt", "unwritten"].includes(b.state));
  return damaged >= 0 ? damaged : batches.findLastIndex((b) => b.state === "absent");
}

/** @param {Batch[]} batches */
function newestWithEntries(batches) {
  const newest = batches.findLastIndex((b) => b.first <= b.last);
  return newest >= 0 ? newest : batches.length - 1;
}

/** The first damaged sector of a batch, or else its first sector. @param {Batch[]} batches @param {number} batch @param {Disk} disk @returns {Choice} */
function firstChoice(batches, batch, disk) {
  const b = batches[batch];
  if (!disk.off && (b.state === "dirty" || b.state === "unwritten")) return {batch, layer: "cache", sector: 0};
  return {batch, layer: "disk", sector: Math.max(0, b.disk.findIndex((id, i) => b.written && id !== b.written[i]))};
}

/** @param {Disk} disk */
function counters(disk) {
  return el("p", {class: "st-figures"}, el("small", {}, `Since ${(Math.floor(disk.since / 1e3) / 1e3).toFixed(3)} s:`),
    figure(disk.syncs, disk.syncs === 1 ? "sync" : "syncs", "st-syncs", "syncs"),
    disk.failed ? figure(disk.failed, "failed", "st-bad") : "",
    disk.writes >= 0 ? figure(disk.writes, `${disk.writes === 1 ? "write" : "writes"} stored`, "st-writes") : "");
}

/** @param {Recovery} r */
function recoveryLine(r) {
  const lost = (r.lost ?? []).map(([first, last]) => entries(first, last)).join(", ");
  const text = {
    clean: entries(r.first, r.last), torn: `${entries(r.first, r.last)} and a torn tail`, corrupt: lost ? `${lost} corrupt` : "corruption",
    unreadable: "an unreadable WAL", none: "no WAL",
  }[r.verdict];
  return el("p", {class: `st-recovery st-${r.verdict}`, ...named("recovery"), title: "What the WAL's recovery code reads from the disk, without the page cache"},
    "On disk: ", el("b", {}, text));
}

/** @param {number} n */
const hex32 = (n) => n.toString(16).padStart(8, "0");

/**
 * @param {Batch} b @param {Disk} disk @param {Choice | undefined} choice
 * @param {(layer: "cache" | "disk", sector: number) => void} choose
 */
function card(b, disk, choice, choose) {
  const title = b.kind === "repair" ? `repair of ${entries(b.first, b.last)}` : b.first <= b.last ? entries(b.first, b.last) : b.kind === "open" ? "new segment" : b.kind || "unreadable";
  const strip = (/** @type {"cache" | "disk"} */ layer) => el("div", {class: `st-strip st-${layer}`}, ...b[layer].map((_, i) =>
    sectorCell(b, layer, i, choice?.layer === layer && choice.sector === i, () => choose(layer, i))));
  const names = b.kind === "mark" ? [`mark ${b.last}`] : Array.from({length: b.last - b.first + 1}, (_, i) => `batch ${b.first + i}`);
  return el("section", {class: `st-card st-${b.state}${choice ? " st-chosen" : ""}`, ...named(...names)},
    el("h3", {}, title, el("span", {class: "st-state", title: b.state === "proven" && "On disk, and a later record says that it was synced"}, STATES[b.state])),
    el("p", {class: "st-holds"}, contents(b)),
    el("div", {class: "st-layers"},
      el("span", {}, "page cache"), disk.off ? el("div", {class: "st-off"}, "no power") : strip("cache"),
      el("span"), el("div", {class: "st-strip st-numbers", "aria-hidden": "true"}, ...b.disk.slice(0, 8).map((_, i) => el("span", {}, String(i)))),
      el("span", {}, "disk"), strip("disk")),
    checksum(b),
    el("p", {class: "st-place"}, `segment ${b.segment}, byte ${b.offset}`));
}

/** @param {Batch} b */
function contents(b) {
  const texts = b.texts ?? [];
  if (b.kind === "mark") return `synced up to byte ${b.synced.offset}`;
  if (b.writes > 1) return `${plural(b.writes, "write")}: ${texts.join(" ")}${b.writes > texts.length ? " …" : ""}`;
  if (b.writes) return texts[0];
  if (b.kind === "open" && b.first > b.last && b.synced.segment) return `continues segment ${b.synced.segment}`;
  return b.problem ?? (b.kind ? "no client write" : "");
}

/** @param {Batch} b */
function checksum(b) {
  if (b.crc === undefined || b.computed === undefined) return el("p", {class: "st-crc st-bad"}, "no readable header or trailer");
  if (!b.payload) return el("p", {class: "st-crc"}, el("span", {}, "no entries"));
  const same = b.crc === b.computed;
  return el("p", {class: `st-crc ${same ? "" : "st-bad"}`},
    el("span", {}, "CRC stored"), el("code", {}, hex32(b.crc)), el("span"),
    el("span", {}, "computed"), el("code", {}, hex32(b.computed)), el("b", {}, same ? "✓" : "✗"));
}

/** Where a sector starts in its batch. The last filmed sector is the batch's last. @param {Batch} b @param {number} i */
const sectorStart = (b, i) => (i === b.disk.length - 1 ? b.bytes - SECTOR : i * SECTOR);

/** The parts of a batch, each with its end. @param {Batch} b @returns {[string, number][]} */
const partsOf = (b) => [["header", HEADER], ["table", HEADER + b.data], ["data", HEADER + b.payload], ["zeros", b.bytes - HEADER], ["trailer", b.bytes]];

/** @param {Batch} b @param {"cache" | "disk"} layer @param {number} i @param {boolean} chosen @param {() => void} onclick */
function sectorCell(b, layer, i, chosen, onclick) {
  const id = b[layer][i], start = sectorStart(b, i), wanted = (b.written ?? b.cache)[i];
  const waits = layer === "disk" && (b.state === "dirty" || b.state === "unwritten");
  const kind = id !== wanted ? (id === 0 || waits ? "missing" : "changed") : id === 0 ? "zeros" : b.kind ? "intact" : "changed";
  const percent = (/** @type {number} */ at) => `${100 * Math.min(1, Math.max(0, (at - start) / SECTOR))}%`;
  const bands = partsOf(b).map(([part, end]) => `var(--st-${part}) 0 ${percent(end)}`);
  const label = `Sector ${start / SECTOR} ${layer === "disk" ? "on disk" : "in the page cache"}: ${{missing: "not written", changed: "damaged", zeros: "zeros", intact: "intact"}[kind]}`;
  const cell = el("button", {
    type: "button", class: `st-sector st-is-${kind}`, title: label, "aria-label": label, "aria-pressed": String(chosen),
    "data-id": `${b.segment}:${b.offset}:${layer}:${i}`, onclick,
  }, kind === "changed" ? "✗" : "");
  if (kind === "intact") cell.style.background = `linear-gradient(90deg, ${bands.join(", ")})`;
  return cell;
}

/** @param {StorageFilm} storage @param {number} id */
function sectorData(storage, id) {
  const bytes = new Uint8Array(SECTOR), {at = 0, bytes: text = ""} = storage.sectors[id];
  bytes.set(Array.from(atob(text), (c) => c.charCodeAt(0)), at);
  return bytes;
}

/** @param {StorageFilm} storage @param {Batch} b @param {Choice} choice @param {Moment} at */
function sectorDetail(storage, b, {layer, sector}, at) {
  const bytes = sectorData(storage, b[layer][sector]), written = sectorData(storage, (b.written ?? b[layer])[sector]), start = sectorStart(b, sector);
  const differs = bytes.findIndex((v, i) => v !== written[i]), data = HEADER + b.data - start;
  const telling = differs >= 0 ? differs : b.payload > b.data && data >= 0 && data < SECTOR ? data : Math.max(0, bytes.findIndex(Boolean));
  const dump = el("div", {class: "st-dump"});
  const lastLine = SECTOR / LINE - LINES, top = Math.min(lastLine, Math.max(0, Math.floor(telling / LINE) - (differs >= 0 ? 1 : 0)));
  const show = (/** @type {number} */ line) => dump.replaceChildren(...Array.from({length: LINES}, (_, i) => dumpLine(b, start, (line + i) * LINE, bytes, written)));
  show(top);
  const slider = el("input", {
    type: "range", min: 0, max: lastLine, value: top, "aria-label": "Position in the sector",
    oninput: (/** @type {Event} */ e) => show(Number(/** @type {HTMLInputElement} */ (e.target).value)),
  });
  const pick = b.pick;
  return el("div", {class: "st-detail"},
    el("div", {class: "st-bytes"}, el("h3", {}, `Sector ${start / SECTOR} ${layer === "disk" ? "on disk" : "in the page cache"}`, slider), dump),
    el("div", {class: "st-aside"},
      legend([["st-key-header", "header"], ["st-key-table", "table"], ["st-key-data", "data"], ["st-is-zeros", "zeros"], ["st-is-missing", "not written"],
        ...differs >= 0 ? [/** @type {[string, string]} */ (["st-differs", "differs from the write"])] : []]),
      pick ? el("button", {type: "button", class: "st-rot", title: `Corrupt ${entries(b.first, b.last)} on the disk`, onclick: () => at.act(`rot ${at.node} payload bit pick ${pick - 1}`)}, "Flip a bit") : ""));
}

/** One line of a hex dump. @param {Batch} b @param {number} start @param {number} from @param {Uint8Array} bytes @param {Uint8Array} written */
function dumpLine(b, start, from, bytes, written) {
  const cells = (/** @type {(v: number) => string} */ text) => Array.from(bytes.subarray(from, from + LINE), (v, i) => {
    const part = b.kind ? partsOf(b).find(([, end]) => start + from + i < end)?.[0] : "zeros";
    return el("span", {class: v === written[from + i] ? `st-in-${part}` : "st-differs"}, text(v));
  });
  return el("div", {}, el("span", {class: "st-offset"}, String(b.offset + start + from)),
    el("span", {class: "st-hex"}, ...cells((v) => v.toString(16).padStart(2, "0"))),
    el("span", {class: "st-text"}, ...cells((v) => (v > 32 && v < 127 ? String.fromCharCode(v) : "·"))));
}
