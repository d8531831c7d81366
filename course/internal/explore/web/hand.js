// The user's actions on the cluster. Each action is one or more steps of the scenario language.

/** @import {Actions, Frame, Member, Scene} from "./types.js" */
import {$, button, el, setText, update} from "./dom.js";
import {isCut, leaderOf} from "./film.js";
import {names} from "./words.js";

const MEMBERS_MAX = 9;

/** @typedef {[label: string, help: string, ...steps: string[]]} Tool */

/** Reports whether the run supports a tool. A user's protocol has no WAL and a fixed membership. @param {Scene} scene @param {Tool} tool */
function supports({film}, [, , step]) {
  const {protocol} = film.run, [verb] = step.split(" ");
  return !protocol || (verb === "campaign" ? protocol.campaign : !["rot", "tear", "replace-disk", "add", "remove", "promote", "transfer"].includes(verb));
}

/** The actions on a member. @param {Scene} scene @param {Member} m @param {string} write a put, without its member @returns {Tool[]} */
function memberTools({cluster}, m, write) {
  const n = m.node, leader = leaderOf(cluster), follows = leader && leader !== m;
  /** @type {Tool} */
  const corrupt = ["Corrupt a sector", "Overwrites a sector of a synced WAL batch. The member finds the damage when it next reads the batch, as in a restart.", `rot ${n} payload garbage pick ${m.durable}`];
  if (m.removed || m.joining) return [];
  /** @type {Tool[]} */
  const remove = leader && cluster.length > 1 ? [["Remove", "Removes the member from the configuration.", `remove ${n}`]] : [];
  if (!m.up) return [["Restart", "Starts the member from its disk.", `start ${n}`], ["Replace the disk", "Starts the member with an empty disk.", `replace-disk ${n} for 1ms`], corrupt, ...remove];
  /** @type {(Tool | false | undefined)[]} */
  const list = [
    ["Crash", "Cuts the power. Unsynced writes may be lost.", `crash ${n}`],
    !m.paused && ["Pause 1 s", "Stops the process and its timers for one simulated second.", `pause ${n} 1s`],
    cluster.length > 1 && ["Isolate", "Cuts all links to the other members. Clients still reach the member.", `isolate ${n}`],
    m.role !== "leader" && !m.paused && ["Time out", "Ends the election timeout now.", `campaign ${n}`],
    leader && !m.armed && ["Tear a write", "Sends a write, and cuts this member's power while it syncs its WAL.", `tear ${n}`, `${write} on ${leader.node} by You`],
    corrupt,
    !m.slowDisk && ["Slow disk", "Adds 100 ms to each sync, for two simulated seconds.", `slowdisk ${n} 100ms for 2s`],
    follows && leader.learners?.includes(n) && ["Promote", "Makes the learner a voter, through a joint configuration.", `promote ${n}`],
    follows && leader.voters?.includes(n) && ["Make leader", "Transfers the leadership to this member.", `transfer ${leader.node} ${n}`],
    ...remove,
  ];
  return list.filter((t) => t !== false && t !== undefined);
}

/** @param {Scene} scene @param {number} a @param {number} b @returns {Tool[]} */
function linkTools({film, time}, a, b) {
  const network = film.network(time);
  /** @type {(from: number, to: number) => Tool} */
  const direction = (from, to) => (isCut(network, from, to) ? [`Restore n${from} → n${to}`, "", `uncut ${from}>${to}`] : [`Cut n${from} → n${to}`, "", `cut ${from}>${to}`]);
  return [isCut(network, a, b) || isCut(network, b, a) ? ["Restore the link", "", `uncut ${a}-${b}`] : ["Cut the link", "", `cut ${a}-${b}`], direction(a, b), direction(b, a)];
}

/** @param {Scene} scene @param {Frame} f @returns {Tool[]} */
function frameTools({film}, f) {
  const link = `${f.from}>${f.to}`;
  /** @type {Tool[]} a cut of 2 µs needs the exact time of the message */
  const drop = film.random ? [] : [["Drop", "Cuts the link for the instant in which the message is sent.", `cut ${link} for 2us`]];
  return f.arrives < 0 ? [] : [["Delay by 50 ms", "", `delay ${link} 50ms`], ...drop, ["Cut the link before it is sent", "", `cut ${link}`]];
}

/** @param {Scene} scene @returns {Tool[]} */
function clusterTools({film, time, cluster}) {
  const added = film.before(time, (n) => n.kind === "action" && n.text.startsWith("add "), 1).map((n) => parseInt(n.text.slice(4)));
  const id = Math.max(0, ...[...film.lives.keys()].filter((n) => film.member(n, time)), ...added) + 1, {cut, degraded} = film.network(time);
  /** @type {Tool[]} */
  const list = [];
  if (leaderOf(cluster) && cluster.filter((m) => !m.removed).length < MEMBERS_MAX) list.push(["Add a member", "Adds a learner. Select the learner to promote it.", `add ${id}`]);
  if (cut || degraded) list.push(["Reconnect all", "Restores all cut links.", "reconnect"]);
  return list;
}

export class Hand {
  /** @param {Actions} actions */
  constructor(actions) {
    this.actions = actions;
    this.key = /** @type {HTMLInputElement} */ ($("key"));
    this.value = /** @type {HTMLInputElement} */ ($("value"));
    this.form = /** @type {HTMLFormElement} */ ($("request"));
    /** The member that receives the requests. */
    this.target = 0;
    this.form.addEventListener("submit", (e) => {
      e.preventDefault();
      this.#run([`${e.submitter?.id === "read" ? `send get ${this.key.value}` : this.#write()} on ${this.target} by You`]);
    });
    this.form.addEventListener("input", actions.redraw);
  }

  #write() { return `send put ${this.key.value} ${this.value.value}`; }

  /** @param {string[]} steps @param {Frame} [frame] */
  #run(steps, frame) {
    if (steps.some((s) => s.startsWith("send put"))) {
      if (!this.form.reportValidity()) return;
      if (/^\d{1,9}$/.test(this.value.value)) this.value.value = String(Number(this.value.value) + 1);
    }
    this.actions.act(steps, frame);
  }

  /** @param {Scene} scene */
  draw(scene) {
    const {thing, cluster, marked} = scene;
    const m = thing?.kind === "member" || thing?.kind === "entry" ? cluster.find((m) => m.node === thing.node) : undefined;
    this.target = (m || leaderOf(cluster) || cluster.find((m) => m.up) || cluster[0])?.node || 1;
    setText($("target"), `at n${this.target}`);
    if (marked) {
      update($("tools"), this.#partition(cluster, marked));
      return;
    }
    const frame = thing?.kind === "frame" ? thing.frame : undefined;
    const own = m ? memberTools(scene, m, this.#write()) : frame ? frameTools(scene, frame) : thing?.kind === "link" ? linkTools(scene, thing.a, thing.b) : [];
    const tool = (/** @type {Tool} */ [label, help, ...steps], /** @type {Frame | undefined} */ of) => button(`${steps.join(";")} ${of?.sent ?? ""}`, () => this.#run(steps, of), {title: help || undefined}, label);
    const link = (/** @type {Member} */ o) => button(`to-${m?.node}-${o.node}`, () => m && this.actions.select({kind: "link", a: Math.min(m.node, o.node), b: Math.max(m.node, o.node)}), {"aria-label": `Link to n${o.node}`}, `n${o.node}`);
    update($("tools"), [
      ...own.filter((t) => supports(scene, t)).map((t) => tool(t, frame)),
      ...cluster.length > 1 ? [button("partition", () => this.actions.mark(m ? [m.node] : []), {title: "Splits the members into two groups."}, "Partition…")] : [],
      ...clusterTools(scene).filter((t) => supports(scene, t)).map((t) => tool(t, undefined)),
      ...m && cluster.length > 1 ? [el("span", {class: "buttons", "data-group": true}, el("span", {class: "hint"}, "Link to"), ...cluster.filter((o) => o !== m).map(link))] : [],
      ...thing ? [] : [el("p", {class: "hint"}, "Select a member to crash or pause it, a link to cut it, or a message to drop or delay it.")],
    ]);
  }

  /** @param {Member[]} cluster @param {number[]} marked */
  #partition(cluster, marked) {
    const nodes = cluster.map((m) => m.node), side = nodes.filter((n) => marked.includes(n)), rest = nodes.filter((n) => !marked.includes(n));
    const step = `partition ${side.join(" ")} | ${rest.join(" ")}`;
    return [
      el("p", {}, side.length && rest.length ? `${names(side)} will be separated from ${names(rest)}.` : "Select the members of one side."),
      button(step, () => this.#run([step]), {disabled: !side.length || !rest.length}, "Partition"),
      button("partition", () => this.actions.mark(undefined), {}, "Cancel"),
    ];
  }
}
