// The clients' requests and their results.

/** @import {Actions, Ask, Scene} from "./types.js" */
/** @import {Film} from "./film.js" */
import {$, button, el, span, update} from "./dom.js";
import {upTo} from "./film.js";
import {named} from "./highlight.js";

const ROWS = 4;
const LINGERS = 300_000; // how long the result of an unnamed client stays, µs

/** @param {Ask} a @param {number} time */
export const isPending = (a, time) => a.answered < 0 || a.answered > time;

/**
 * Chooses the requests to show: the last request of every named client, then the newest of the others. A stale read
 * is shown only with the request that it contradicts.
 * @param {Film} film
 * @param {number} time
 */
export function requestsAt(film, time) {
  const offending = (film.evidence(time)?.highlights || []).filter((name) => name.startsWith("request ")).map((name) => film.asked[Number(name.split(" ")[1])]);
  if (offending.length) return {shown: offending, waiting: 0};
  const sent = film.asked.slice(0, upTo(film.asked, time, (a) => a.at));
  const latest = new Set(new Map(sent.filter((a) => a.by).map((a) => [a.by, a])).values());
  const others = sent.filter((a) => !latest.has(a) && (a.by || isPending(a, time) || time < a.answered + LINGERS));
  const hidden = others.splice(0, Math.max(0, others.length - Math.max(0, ROWS - latest.size)));
  return {shown: sent.filter((a) => latest.has(a) || others.includes(a)), waiting: hidden.filter((a) => isPending(a, time)).length};
}

/** @param {Ask} a @param {number} time */
export function resultOf(a, time) {
  if (isPending(a, time)) return "waiting";
  if (a.answer === "ok") return a.value === undefined ? "OK" : `got ${a.value}`;
  if (a.answer === "refused") return "refused";
  return a.text.startsWith("reads") ? "failed" : "outcome unknown"; // a read has no effect that could be unknown
}

/**
 * Draws the list, and returns the requests that are pending or have a recent result.
 * @param {Scene} scene
 * @param {Actions} actions
 */
export function drawClients({film, time}, actions) {
  const {shown, waiting} = requestsAt(film, time);
  // A result is old once a whole step of the narration, or a second of a run without a script, has passed.
  const since = time >= film.freeFrom ? time - 1e6 : film.beats.findLast((b) => b.at < time)?.at ?? 0;
  const isOld = (/** @type {Ask} */ a) => !isPending(a, time) && a.answered < since;
  $("clients").classList.toggle("many", shown.length >= ROWS);
  update($("clients"), [...shown.map((ask) => button(`ask-${film.asked.indexOf(ask)}`, () => actions.select({kind: "ask", ask}), {
    class: `ask ${isPending(ask, time) ? "pending" : ask.answer}${ask.value === undefined ? "" : " read"}${isOld(ask) ? " old" : ""}`,
    title: `${ask.text} at n${ask.node}`, ...named(`request ${film.asked.indexOf(ask)}`),
  }, el("span", {}, el("b", {}, ask.by || "Client"), ` ${ask.by === "You" ? ask.text.replace(/^(write|read)s/, "$1") : ask.text} at n${ask.node}`),
  el("span", {class: "result"}, resultOf(ask, time), !isPending(ask, time) && ask.answer !== "ambiguous" && ask.answered > ask.at ? el("small", {class: "hint"}, ` ${span(ask.answered - ask.at)}`) : ""))),
  ...waiting ? [el("span", {class: "hint"}, `${waiting} more waiting`)] : []]);
  return shown.filter((a) => !isOld(a));
}
