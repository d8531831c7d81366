// The members' logs, aligned by index, with each commit index and the leader's next and match index.

/** @import {Actions, Member, Scene} from "./types.js" */
/** @import {Film} from "./film.js" */
import {$, button, el, update} from "./dom.js";
import {holds, leaderOf, termAt} from "./film.js";
import {named} from "./highlight.js";
import {backlogOf, roleOf} from "./words.js";

const VIEWLESS = "The commands that each member has applied; red marks a disagreement. Implement consensus.Viewer to see roles, terms and logs.";
const GAP = 0.13; // between columns, rem
const EXPANDED = 400; // the most columns after the user has expanded a gap

/** @param {Member} m */
const lastOf = (m) => m.first + m.log.length - 1;

/**
 * Chooses the indexes to show, in ascending order; 0 stands for a gap. The subjects come first, then the ends of the
 * logs, then the indexes at which logs conflict, then the newest.
 * @param {Member[]} cluster
 * @param {number[]} subjects the indexes that a failure is about
 * @param {number[]} wanted further indexes that should be shown
 * @param {number} room the available width
 * @param {(index: number) => number} widthOf
 */
function columnsOf(cluster, subjects, wanted, room, widthOf) {
  const end = Math.max(1, ...cluster.map(lastOf), ...subjects, ...wanted), begin = Math.max(1, Math.min(...cluster.map((m) => m.first - 1)));
  const recent = Array.from({length: Math.min(end - begin + 1, EXPANDED)}, (_, i) => end - i);
  const conflicts = recent.filter((i) => new Set(cluster.filter((m) => holds(m, i)).map((m) => `${termAt(m, i)} ${m.commands?.[i - m.first]}`)).size > 1);
  const marked = cluster.flatMap((m) => [m.first - 1, ...m.rotten || []]);
  const withGaps = (/** @type {Set<number>} */ set) => [...set].sort((a, b) => a - b).flatMap((i, k, all) => (i > (all[k - 1] ?? begin - 1) + 1 ? [0, i] : [i]));
  /** @type {Set<number>} */
  const chosen = new Set();
  for (const i of [...subjects, end, ...cluster.map(lastOf), ...wanted, ...marked, ...conflicts.toReversed(), ...recent]) {
    if (i < begin || chosen.has(i)) continue;
    chosen.add(i);
    if (withGaps(chosen).reduce((width, c) => width + widthOf(c) + GAP, 0) > room) chosen.delete(i);
  }
  return withGaps(chosen);
}

/** Reports whether an entry's label is that of a configuration. @param {string} label */
const isConfig = (label) => /^(joint )?voters /.test(label);

/** The text in an entry's box. A configuration shows its voters only if it changes them. @param {Film} film @param {Member} m @param {number} index */
function boxText(film, m, index) {
  const label = film.label(m, index);
  if (!isConfig(label)) return {"": "no-op", command: "cmd"}[label] ?? label;
  if (label.startsWith("joint")) return "joint";
  let previous = index - 1;
  while (previous >= m.first && !isConfig(film.label(m, previous))) previous--;
  if (index === 1 || film.label(m, previous) === label) return "config";
  return label.replace("voters", "").replaceAll(" ", "");
}

/** The least width of a column, in rem: enough for its index and terms, for short commands and for the label of a compacted log. @param {Film} film @param {Member[]} cluster @param {number} index */
function columnWidth(film, cluster, index) {
  const commands = cluster.map((m) => film.label(m, index)).filter((text) => text.includes("="));
  const voters = cluster.map((m) => boxText(film, m, index)).filter((text) => text.startsWith("{"));
  const digits = String(Math.max(...cluster.map((m) => termAt(m, index)))).length;
  const compacted = cluster.some((m) => m.first - 1 === index);
  return Math.min(4.6, Math.max(compacted ? 4.4 : 2.05, 0.55 * String(index).length, 1.45 + 0.55 * digits, ...commands.map((text) => 0.53 * text.length + 0.4), ...voters.map((text) => 0.39 * text.length + 0.4)));
}

/** The state of an entry on one member: its style, its sign, and its description. @param {Member} m @param {number} index */
export function stateOf(m, index) {
  if (m.rotten?.includes(index)) return ["rotten", "✗", "corrupted on disk"];
  const known = index <= m.commit, synced = index <= m.durable;
  return [`${known ? "committed" : ""}${synced ? "" : " unsynced"}`, known ? "✓" : "", `${synced ? "on disk" : "not synced"}${known ? ", known to be committed" : ""}`];
}

/** A member's configuration. @param {Member} m */
function configOf(m) {
  const voters = m.voters?.join(" ") || "–";
  if (m.oldVoters) return [`old ${m.oldVoters.join(" ")}`, el("br"), `new ${voters}`];
  return [voters, el("small", {}, m.learners ? `learner ${m.learners.join(" ")}` : "")];
}

/** A bar below the entries that a member has committed and not applied, if there is a backlog. @param {Member} m @param {number[]} columns */
function backlog(m, columns) {
  const count = backlogOf(m);
  if (!count) return [];
  const first = columns.findLastIndex((i) => i > 0 && i <= m.applied) + 1, last = Math.max(first, columns.findLastIndex((i) => i > 0 && i <= m.commit));
  const text = `backlog: ${count} ${count === 1 ? "entry" : "entries"} to apply`;
  return [el("span", {class: "backlog", style: `grid-column:${first + 3}/${last + 4}`, title: `n${m.node} has applied the log up to index ${m.applied}, and its commit index is ${m.commit}`}, el("b", {}, text))];
}

export class Logs {
  /** @param {Actions} actions */
  constructor(actions) {
    this.actions = actions;
    this.expanded = false;
    $("logs").addEventListener("keydown", rove);
  }

  /** @param {Scene} scene */
  draw(scene) {
    const {film, cluster, thing} = scene, plain = scene.hidden.includes("details");
    // While a deposed leader still runs, there are two leaders; selecting one shows its indexes.
    const leader = plain ? undefined : cluster.find((m) => m.up && m.role === "leader" && thing?.kind === "member" && thing.node === m.node) || leaderOf(cluster);
    const width = $("logs").clientWidth / parseFloat(getComputedStyle(document.documentElement).fontSize), narrow = plain || width < 30;
    const head = plain ? 4.8 : narrow ? 4.4 : 8.3, numbers = narrow || film.run.protocol ? 0 : 2.3;
    const room = Math.max(9, width - head - 2 * numbers - 5 * GAP - (film.reconfigures ? 6 : 0));
    /** @type {Map<number, number>} */
    const widths = new Map([[0, 1]]);
    const widthOf = (/** @type {number} */ i) => widths.get(i) ?? widths.set(i, columnWidth(film, cluster, i)).get(i) ?? 0;
    const highlighted = scene.highlights.filter((name) => name.startsWith("entry ")).map((name) => Number(name.split(" ")[1]));
    const subjects = film.evidence(scene.time) ? highlighted : [];
    const wanted = [...highlighted.filter((i) => i <= Math.max(...cluster.map(lastOf))), ...thing?.kind === "entry" && thing.index <= Math.max(...cluster.map(lastOf)) ? [thing.index] : [], ...leader?.progress?.flatMap((p) => (p.match ? [p.next, p.match + 1] : [p.next])) || []];
    const columns = columnsOf(cluster, subjects, wanted, this.expanded ? Infinity : room, widthOf);
    const template = `${head}rem auto ${columns.map((i) => (i ? `minmax(${widthOf(i)}rem, ${Math.max(3.8, 1.25 * widthOf(i))}rem)` : "1rem")).join(" ")} minmax(0, 1fr) repeat(2, ${numbers}rem)`;
    const progress = (/** @type {(string | Node)[]} */ cells) => (!numbers ? [] : cells.map((c, i) => el("span", {class: "number", style: `grid-column:${columns.length + 4 + i}`}, c)));
    const header = el("div", {class: "indexes", "data-group": true}, el("span", {}, film.reconfigures ? "" : "log index"), el("small", {}, film.reconfigures ? "voters" : ""),
      ...columns.map((i) => (i ? el("span", {}, String(i)) : button("expand", () => this.#expand(), {title: "Show all entries", "aria-label": "Show all entries"}, "⋯"))),
      ...progress([el("small", {}, "match"), el("small", {}, "next")]));
    const rows = cluster.map((m) => {
      const p = leader?.progress?.find((p) => p.node === m.node);
      const mark = (/** @type {number} */ index, /** @type {string} */ sign) => (columns.includes(index) && index ? [el("span", {class: "mark", style: `grid-column:${columns.indexOf(index) + 3}`}, sign)] : []);
      return el("div", {class: `row ${m.up ? m.role : "down"}`, role: "group", "aria-label": `Log of n${m.node}`, "data-node": m.node, "data-group": true, ...named(`log ${m.node}`)},
        this.#head(m, scene), el("span", {class: "config", ...named(film.reconfigures && "voters")}, ...film.reconfigures ? configOf(m) : []), ...this.#entries(scene, m, columns, subjects),
        ...film.run.protocol ? [] : backlog(m, columns),
        ...p ? [...mark(p.match, "●"), ...mark(p.next, "▲"), ...progress([String(p.match), String(p.next)])] : []);
    });
    const grid = el("div", {class: `grid${cluster.length > 5 ? " many" : cluster.length < 4 ? " few" : ""}`, "data-group": true}, header, ...rows);
    update($("logs"), [grid, film.viewless ? el("p", {class: "key"}, VIEWLESS) : legend(cluster, leader)]);
    /** @type {HTMLElement} */ ($("logs").firstElementChild).style.gridTemplateColumns = template;
  }

  #expand() {
    this.expanded = true;
    this.actions.redraw();
  }

  /** @param {Member} m @param {Scene} scene */
  #head(m, {film, cluster}) {
    const state = film.viewless ? `applied ${m.applied}` : `term ${m.term}${m.up ? `, commit ${m.commit}` : ""}`;
    return button(`log-${m.node}`, () => this.actions.select({kind: "member", node: m.node}), {class: "who", tabindex: -1},
      el("b", {}, `n${m.node} `), el("span", {"data-part": "roles"}, m.paused ? "paused" : roleOf(m, cluster)), el("small", {"data-part": "details"}, state));
  }

  /** @param {Scene} scene @param {Member} m @param {number[]} columns @param {number[]} subjects */
  #entries({film, cluster, selected}, m, columns, subjects) {
    const compacted = columns.findLastIndex((i) => i > 0 && i < m.first) + 1;
    const cells = compacted ? [el("span", {class: "snapshot", ...named("discarded", ...subjects.filter((i) => i < m.first).map((i) => `entry ${i}`)), style: `grid-column:3/span ${compacted}`, title: `Entries up to ${m.first - 1} are compacted: a snapshot holds their result`}, "compacted", el("br"), `up to ${m.first - 1}`)] : [];
    const last = columns.findLast((i) => holds(m, i));
    columns.forEach((index, k) => {
      const term = termAt(m, index), style = `grid-column:${k + 3}`, key = `entry-${m.node}-${index}`;
      if (!index && k >= compacted && (columns[k - 1] ?? 0) < lastOf(m)) cells.push(el("span", {class: "gap", style}, "⋯"));
      if (subjects.includes(index) && index > lastOf(m)) cells.push(el("span", {class: "absent", style, title: `n${m.node} has no entry ${index}`}, "none"));
      if (!holds(m, index)) return;
      const [state, sign, words] = stateOf(m, index), label = film.label(m, index);
      const text = boxText(film, m, index);
      const title = film.viewless ? `index ${index}, ${text}: applied` : `entry ${index}, term ${term}, ${isConfig(label) ? label : text}: ${words}`;
      const disputed = film.viewless && cluster.some((o) => termAt(o, index) && termAt(o, index) !== term);
      cells.push(button(key, () => this.actions.select({kind: "entry", node: m.node, index}), {
        class: `entry ${state}${disputed ? " disputed" : ""} term-${term % 7} band-${term % 4}`, style, tabindex: index === last ? 0 : -1, "aria-pressed": String(selected === key), "aria-label": title, title,
        ...named(`entry ${index}`, `entry ${index} on ${m.node}`),
      }, el("i", {"data-part": "terms"}, String(term)), el("span", {"data-part": "commits"}, sign), el("b", {class: text === label ? undefined : `internal${text.startsWith("{") ? " voters" : ""}`}, text)));
    });
    return cells;
  }
}

/** @param {Member[]} cluster @param {Member | undefined} leader */
function legend(cluster, leader) {
  const item = (/** @type {string} */ part, /** @type {(Node | string)[]} */ ...words) => el("span", {"data-part": part}, ...words);
  return el("p", {class: "key"},
    item("terms", el("b", {}, "t2, color, band:"), " term"), item("logs", el("i"), " on disk"), item("logs", el("i", {class: "unsynced"}), " not synced"),
    item("commits", el("b", {}, "✓"), " up to this member's commit index"),
    ...cluster.some((m) => m.rotten) ? [item("logs", el("b", {}, "✗"), " corrupted")] : [],
    ...leader?.progress ? [item("details", el("b", {class: "mark"}, "●"), " match and ", el("b", {class: "mark"}, "▲"), ` next index, as n${leader.node} records them`)] : []);
}

/** Moves the focus within a log by the arrow keys, so that Tab passes a log in one step. @param {KeyboardEvent} e */
function rove(e) {
  const entry = /** @type {HTMLElement} */ (e.target);
  if (e.key !== "ArrowLeft" && e.key !== "ArrowRight" || !entry.matches(".entry:focus-visible")) return;
  const next = e.key === "ArrowLeft" ? "previousElementSibling" : "nextElementSibling";
  let to = entry[next];
  while (to && !to.matches(".entry")) to = to[next];
  /** @type {HTMLElement | null} */ (to)?.focus();
  e.preventDefault();
  e.stopPropagation();
}
