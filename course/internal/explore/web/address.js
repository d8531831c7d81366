// The page's address names the run, the user's actions, the moment and the selection, so a link restores all of them.

/** @import {Request, Thing} from "./types.js" */
/** @import {Film} from "./film.js" */
import {freeFrom, timeOfAct} from "./film.js";

/**
 * @typedef {Request & {t?: number, event?: number, select?: string, view?: string, hunt?: string}} Place
 * t is the time in µs; older links have an event. hunt asks for a new bug hunt, among the bugs of the "lessons" or "any" bugs.
 */

/** A run without a script is simulated in parts of this length, for at most FREE_MAX (branch.go). Both are µs. */
const PART = 5_000_000, FREE_MAX = 60_000_000;

/** The end of a run without a script that goes on for a while after a time. @param {Request} request @param {number} time */
export const untilAfter = (request, time) => Math.min(freeFrom(request) + FREE_MAX, Math.ceil((time + PART / 2) / PART) * PART);

const TEXTS = /** @type {const} */ (["story", "text", "faults", "bug", "select", "view", "hunt"]);
const NUMBERS = /** @type {const} */ (["sandbox", "seed", "from", "until", "t", "event"]);

/** @returns {Place | undefined} undefined if the address names no run, as that of the home page */
export function readAddress(hash = location.hash) {
  const words = new URLSearchParams(hash.replace(/^#/, ""));
  /** @type {Place} */
  const place = {};
  for (const key of TEXTS) if (words.get(key)) place[key] = words.get(key) || "";
  for (const key of NUMBERS) {
    const value = Number(words.get(key) || NaN);
    if (Number.isSafeInteger(value) && (value > 0 || key === "t")) place[key] = value;
  }
  if (words.has("sandbox")) place.sandbox ||= 5;
  if (place.sandbox && words.get("paper") === "1") place.paper = true;
  if (words.has("do")) place.do = words.getAll("do");
  if (words.has("act")) place.acts = words.getAll("act");
  if (place.sandbox || place.acts) place.until ||= untilAfter(place, Math.max(place.t || 0, ...(place.acts || []).map(timeOfAct)));
  return place.story || place.text || place.seed || place.sandbox || place.hunt ? place : undefined;
}

/** @param {Place} place */
export function addressOf(place) {
  const words = new URLSearchParams();
  for (const key of [...TEXTS, ...NUMBERS]) if (place[key] || place[key] === 0) words.set(key, String(place[key]));
  if (place.paper) words.set("paper", "1");
  for (const line of place.do || []) words.append("do", line);
  for (const line of place.acts || []) words.append("act", line);
  return `#${words}`;
}

/** The part of a place that selects the run. @param {Place} place @returns {Request} */
export function requestOf(place) {
  const page = ["t", "event", "select", "view"];
  return Object.fromEntries(Object.entries(place).filter(([key, value]) => !page.includes(key) && (Array.isArray(value) ? value.length : value)));
}

/** Names a selection, for the address and for the buttons that select it. @param {Film} film @param {Thing | undefined} thing */
export function keyOf(film, thing) {
  switch (thing?.kind) {
    case "member": return `member-${thing.node}`;
    case "entry": return `entry-${thing.node}-${thing.index}`;
    case "link": return `link-${thing.a}-${thing.b}`;
    case "frame": return `frame-${film.frames.indexOf(thing.frame)}`;
    case "ask": return `ask-${film.asked.indexOf(thing.ask)}`;
    default: return "";
  }
}

/** The inverse of keyOf. @param {Film} film @returns {Thing | undefined} */
export function thingOf(film, key = "") {
  const [kind, ...rest] = key.split("-"), [a, b] = rest.map(Number), known = film.members.includes(a);
  if (kind === "member" && known) return {kind, node: a};
  if (kind === "entry" && known && Number.isSafeInteger(b) && b > 0) return {kind, node: a, index: b};
  if (kind === "link" && known && film.members.includes(b)) return {kind, a, b};
  if (kind === "frame" && film.frames[a]) return {kind, frame: film.frames[a]};
  if (kind === "ask" && film.asked[a]) return {kind, ask: film.asked[a]};
  return undefined;
}
