// The inspector's text in the run of a user's protocol. The simulator doesn't know the protocol's rules, so the text
// states what was observed, and gives no reasons.

/** @import {Frame, Member, Scene} from "./types.js" */
/** @import {Film} from "./film.js" */
import {resultOf} from "./clients.js";
import {clock, el} from "./dom.js";
import {holds, termAt, upTo} from "./film.js";
import {describe, names, sentence} from "./words.js";

const RECENT = 12;

/** The latest log lines and faults; for one member, also its messages and changed variables. @param {Film} film @param {number} time @param {number} [node] */
function recent(film, time, node) {
  const notes = film.before(time, (n) => n.kind === "action" || n.kind === "decision" && (!node || n.node === node) || n.kind === "changes" && n.node === node, RECENT);
  const sent = node ? film.frames.slice(0, upTo(film.frames, time, (f) => f.sent)) : [];
  const received = sent.filter((f) => f.to === node && f.arrives >= 0 && f.arrives <= time).reverse();
  const events = [...notes.map((n) => ({at: n.at, text: sentence(n)})), ...received.map((f) => ({at: f.arrives, text: `from n${f.from}: ${f.text}`}))];
  return [el("h2", {}, node ? `Events at n${node}, newest first` : "Events, newest first"),
    ...events.sort((a, b) => b.at - a.at).slice(0, RECENT).map((e) => el("div", {}, el("span", {class: "hint"}, clock(e.at)), ` ${e.text}`))];
}

/** The steps that concern the subject of a failure, oldest first. @param {Film} film @param {number} time */
function steps(film, time) {
  return (film.evidence(time)?.reason?.split("\n") || []).map((line) =>
    el("div", {class: "milestone"}, el("span", {class: "hint"}, clock(parseFloat(line) * 1e6)), line.slice(line.indexOf(" "))));
}

/** @param {Film} film @param {Member | undefined} m */
function memberText(film, m) {
  if (!m?.up) return "The member is down.";
  const applied = `The member has applied the log up to index ${m.applied}.`;
  return film.viewless ? applied : `Role: ${m.role}. Term: ${m.term}. Commit index: ${m.commit}. ${applied}`;
}

/** @param {Scene} scene @param {number} index */
function entryTexts({film, cluster}, index) {
  const content = (/** @type {Member} */ m) => `${film.label(m, index) || "no-op"}${film.viewless ? "" : `, term ${termAt(m, index)}`}`;
  return [...Map.groupBy(cluster.filter((m) => holds(m, index)), content)].map(([text, members]) => `${names(members.map((m) => m.node))}: ${text}`);
}

/** @param {Frame} f */
const frameTimes = (f) => `Sent at ${clock(f.sent)}; ${f.arrives < 0 ? "lost" : `arrives at ${clock(f.arrives)}`}.`;

/** @param {string} title @param {...string} texts */
const section = (title, ...texts) => [el("h2", {}, title), ...texts.map((t) => el("p", {}, t))];

/** Describes the selection, or else the failure, or else the latest events. @param {Scene} scene */
export function observations(scene) {
  const {film, time, thing} = scene, {failure} = film.run;
  switch (thing?.kind) {
    case "member": return [...section(`n${thing.node}`, memberText(film, film.member(thing.node, time))), ...recent(film, time, thing.node)];
    case "entry": return section(`Index ${thing.index}`, ...entryTexts(scene, thing.index));
    case "frame": return section(describe(thing.frame), thing.frame.text, frameTimes(thing.frame));
    case "ask": return section(`A client ${thing.ask.text} at n${thing.ask.node}`, `Sent at ${clock(thing.ask.at)}. Result: ${resultOf(thing.ask, time)}.`);
  }
  if (!failure || time < failure.at) return [el("p", {class: "hint"}, "Select an entry, member, message or request for its details."), ...recent(film, time)];
  const stack = failure.text.split("\n").slice(1).join("\n");
  return [el("h2", {class: "wrong"}, `Failed check: ${failure.check}`), ...stack ? [el("pre", {}, stack)] : [], ...steps(film, time), ...recent(film, time, failure.node)];
}
