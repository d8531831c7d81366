// The history view: each client's operations from call to response, and the checker's verdict on the history so far.

/** @import {Moment, Operation, StorageFilm, Verdict} from "./storage-data.js" */
import {el} from "./dom.js";
import {named} from "./highlight.js";
import {client, empty, legend} from "./storage-data.js";

const OPERATIONS = 8; // that are shown

/** A write that failed ambiguously may still take effect. @param {Operation} o */
const undecided = (o) => o.answer === "ambiguous" && o.kind !== "range";

/** @param {StorageFilm} storage @param {Moment} at */
export function drawHistory(storage, at) {
  const all = storage.operations ?? [], verdicts = storage.verdicts ?? [], verdict = verdicts.findLast((v) => v.at <= at.time);
  if (verdict?.result === "unknown") return [empty("The checker gives no verdict here: it follows short histories of puts, deletes and reads.")];
  if (!verdict?.judged) return [empty("No client has sent a request yet.")];
  const whole = (verdicts.findLast((v) => v.judged)?.judged ?? []).map((i) => all[i]);
  const skipped = Math.max(0, verdict.judged.length - OPERATIONS), framed = whole.slice(skipped, skipped + OPERATIONS);
  const ops = framed.filter((o) => o.call <= at.time), x = timeAxis(framed);
  const done = (/** @type {Operation} */ o) => o.return >= 0 && o.return <= at.time;
  const right = (/** @type {Operation} */ o) => (done(o) && !undecided(o) ? x(o.return) : Math.max(x(at.time), x(o.call) + 9));
  const points = linearizationPoints((verdict.order ?? []).map((i) => all[i]).filter((o) => ops.includes(o)), (o) => x(o.call), right);
  const violation = verdicts.find((v) => v.result === "violated" && v.at <= at.time);
  const culprit = violation && whole.find((o) => o.return === violation.at);
  const lanes = lanesOf(framed).flatMap((lane) => [el("div", {class: "st-label st-key"}, client(lane[0])),
    el("div", {class: "st-track"}, ...lane.filter((o) => ops.includes(o)).flatMap((o) => {
      const bar = operationBar(o, done(o), o === culprit, all.indexOf(o) + 1), point = points.get(o);
      bar.style.left = `${x(o.call)}%`;
      bar.style.width = `${right(o) - x(o.call)}%`;
      if (point === undefined) return [bar];
      const dot = el("i", {class: "st-point", ...named("order")}, String(point.rank));
      dot.style.left = `${point.x}%`;
      return [bar, dot];
    }))]);
  return [verdictLine(verdict, culprit), el("div", {class: "st-scroll"}, el("div", {class: "st-lanes"}, ...lanes)),
    legend([["st-op", "request to response (not to scale)"], ["st-op st-open", "outcome unknown"], ["st-point", "takes effect"]]),
    skipped ? empty(`The verdict also covers ${skipped} earlier operations.`) : ""];
}

/** @param {Verdict} verdict @param {Operation | undefined} culprit */
function verdictLine(verdict, culprit) {
  if (verdict.result === "holds") return el("p", {class: "st-verdict", ...named("verdict")}, el("b", {}, "✓ Linearizable"), " One order explains every response.");
  const what = culprit ? `${client(culprit)}'s ${culprit.text}${culprit.result ? ` → ${culprit.result}` : ""}` : "every response";
  return el("p", {class: "st-verdict st-bad", ...named("verdict")}, el("b", {}, "✗ Not linearizable"), ` No order explains ${what}.`);
}

/** @param {Operation} o @param {boolean} done @param {boolean} wrong @param {number} number of the request in the run, from 1 */
function operationBar(o, done, wrong, number) {
  const open = !done || undecided(o);
  const outcome = !done ? "" : o.result ? ` → ${o.result}` : o.answer === "ok" ? "" : undecided(o) ? " ?" : " → error";
  const text = `${o.kind === "put" ? "put " : ""}${o.text}${outcome}`, where = `n${o.node}${o.serializable ? ", serializable" : ""}`;
  return el("div", {class: `st-op${o.kind === "range" ? "" : " st-write"}${open ? " st-open" : ""}${wrong ? " st-wrong" : ""}`, title: `${text} (${where})`, ...named(`request ${number}`)},
    el("b", {}, text), el("small", {}, where));
}

/** A row for each client, and more where its operations overlap. @param {Operation[]} ops */
function lanesOf(ops) {
  /** @type {Operation[][]} */
  const lanes = [];
  for (const o of ops) {
    const lane = lanes.find((l) => l[0].by === o.by && l.every((p) => p.return >= 0 && p.return <= o.call && !undecided(p)));
    if (lane) lane.push(o);
    else lanes.push([o]);
  }
  return lanes;
}

/** Maps times to percent. Only the order of calls and responses matters, so each operation gets room for its text. @param {Operation[]} ops */
function timeAxis(ops) {
  const calls = new Map(ops.map((o) => [o.call, o.serializable || o.answer !== "ok" ? 10 : 7]));
  const times = [...new Set(ops.flatMap((o) => (o.return < 0 ? [o.call] : [o.call, o.return])))].sort((a, b) => a - b);
  let total = 0;
  const places = times.map((t, i) => {
    const place = total;
    total += calls.has(times[i + 1]) ? 1 : calls.get(t) ?? 1;
    return place;
  });
  return (/** @type {number} */ time) => 100 * (places[times.findLastIndex((t) => t <= time)] ?? 0) / total;
}

/**
 * Places a point in each operation, so that each key's points follow the given order: midway between the earliest and the latest choice.
 * @param {Operation[]} order @param {(o: Operation) => number} left @param {(o: Operation) => number} right
 */
function linearizationPoints(order, left, right) {
  /** @type {Map<Operation, {x: number, rank: number}>} */
  const points = new Map();
  for (const ops of Map.groupBy(order, (o) => o.key).values()) {
    const bounds = ops.map((_, i) => [Math.max(...ops.slice(0, i + 1).map(left)), Math.min(...ops.slice(i).map(right))]);
    ops.forEach((o, i) => {
      const [from, to] = bounds[i], same = ops.filter((_, k) => bounds[k][0] === from && bounds[k][1] === to);
      const x = from + (to - from) * (same.indexOf(o) + 1) / (same.length + 1), before = points.get(ops[i - 1])?.x ?? 0;
      points.set(o, {x: Math.max(x, before), rank: i + 1});
    });
  }
  return points;
}
