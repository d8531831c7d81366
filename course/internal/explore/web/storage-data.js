// The storage part of a film (sim/film_storage*.go), and what its four views share. Go writes an empty list as null.

/** @import {Film} from "./film.js" */
import {clock, el} from "./dom.js";
import {named} from "./highlight.js";

/**
 * @typedef {{node: number, at: number, until?: number}} Span
 * @typedef {{segment: number, offset: number}} Position
 * @typedef {"dirty" | "unwritten" | "stored" | "proven" | "torn" | "corrupt" | "absent"} BatchState
 * @typedef {Position & {kind: string, bytes: number, first: number, last: number, data: number, payload: number, synced: Position,
 *   writes: number, texts?: string[], state: BatchState, problem?: string, crc?: number, computed?: number,
 *   cache: number[], disk: number[], written?: number[], pick?: number}} Batch
 * @typedef {{name: string, role: "snapshot" | "unfinished" | "segment" | "spare", bytes: number, first: number, last: number, volatile?: boolean}} DataFile
 * @typedef {{verdict: "clean" | "torn" | "corrupt" | "unreadable" | "none", first: number, last: number, lost?: number[][]}} Recovery
 * @typedef {Span & {off?: boolean, since: number, syncs: number, failed?: number, writes: number, batches: number[] | null,
 *   files: DataFile[] | null, recovery: Recovery}} Disk
 * @typedef {{revision: number, value: string, deleted?: boolean}} Version
 * @typedef {Span & {down?: boolean, revision: number, compacted: number, keys: {key: string, versions: Version[]}[] | null, more?: number}} Store
 * @typedef {{by: string, node: number, kind: string, text: string, key: string, revision?: number, serializable?: boolean,
 *   call: number, return: number, answer: string, result?: string, saw?: number}} Operation
 * @typedef {{at: number, result: "holds" | "violated" | "unknown", judged: number[] | null, order: number[] | null}} Verdict
 * @typedef {{by: string, key: string, at: number, events: (Version & {at: number, compacted?: number})[] | null}} Watch
 * @typedef {{disks: Disk[] | null, stores: Store[] | null, batches: Batch[], sectors: {at?: number, bytes?: string}[],
 *   operations: Operation[] | null, verdicts: Verdict[] | null, watches: Watch[] | null}} StorageFilm
 * @typedef {{view: string, film: Film, time: number, node: number, act: (action: string) => void}} Moment
 */

/**
 * A member's last look up to a time.
 * @template {Span} T
 * @param {T[] | null} looks @param {Moment} at
 */
export const lookAt = (looks, at) => looks?.findLast((l) => l.node === at.node && l.at <= at.time);

/** A warning if the film lacks changes between a look and the time shown. @param {Span} look @param {number} time */
export function outdated(look, time) {
  if (!look.until || time < look.until) return "";
  return el("p", {class: "st-outdated"}, `Shown as of ${clock(look.at)}. A busy run records its storage only at narrated steps and actions.`);
}

/** @param {string} text */
export const empty = (text) => el("p", {class: "st-empty"}, text);

/** "entry 3" or "entries 3–5". @param {number} first @param {number} last */
export const entries = (first, last) => (first === last ? `entry ${first}` : first < last ? `entries ${first}–${last}` : "no entries");

/** @param {number} n @param {string} noun */
export const plural = (n, noun) => `${n} ${noun}${n === 1 ? "" : "s"}`;

/** A number with its caption. @param {number | string} value @param {string} caption */
export const figure = (value, caption, kind = "", name = "") => el("span", {class: `st-figure ${kind}`, ...named(name)}, el("b", {}, String(value)), ` ${caption}`);

/** @param {[string, string][]} keys the class of each swatch, and its meaning */
export const legend = (keys) => el("p", {class: "st-legend"}, ...keys.map(([kind, text]) => el("span", {}, el("i", {class: kind}), text)));

/** @param {{by: string}} op */
export const client = (op) => op.by || "Client";
