// The explanation of the selection or, without a selection, of a failed check or else the latest events.

/** @import {Scene} from "./types.js" */
/** @import {Source} from "./source.js" */
import {$, el, update} from "./dom.js";
import {isCut} from "./film.js";
import {textOf} from "./message.js";
import {observations} from "./protocol.js";
import {why} from "./why.js";
import {isNotable, sentence} from "./words.js";

const PAPER = "https://raft.github.io/raft.pdf", THESIS = "https://github.com/ongardie/dissertation#readme";

/** @param {Scene} scene @param {number} a @param {number} b */
function linkText({film, time}, a, b) {
  const direction = (/** @type {number} */ from, /** @type {number} */ to) => `Messages from n${from} to n${to} are ${isCut(film.network(time), from, to) ? "dropped" : "not blocked"}.`;
  return [el("h2", {}, `Link n${a}–n${b}`), el("p", {}, direction(a, b)), el("p", {}, direction(b, a))];
}

/** @param {Scene} scene */
function overview({film, time}) {
  return [
    el("p", {class: "hint"}, "Select an entry, member, message or request for an explanation. An arc around a member is its election timer."),
    el("h2", {}, "Events, newest first"),
    ...film.before(time, isNotable, 8).map((n) => el("div", {}, sentence(n))),
  ];
}

/** The time at which to explain the checks that have failed, or undefined if none has. @param {Scene} scene */
function violatedAt({film, time}) {
  const {failure, more} = film.run;
  if (film.violations.some((n) => n.at <= time)) return time;
  // The final checks follow the last moment of the film.
  return failure && failure.check !== "scenario" && time >= film.ends && !more && film.freeFrom === Infinity ? failure.at : undefined;
}

export class Inspector {
  /** @param {Source} source */
  constructor(source) {
    this.source = source;
    /** @type {Scene | undefined} the scene to explain */
    this.scene = undefined;
    this.asking = false;
    /** The key of the selection that the panel explains. */
    this.explained = "";
  }

  /** Fills the panel. The explanation of a new selection comes into view. @param {Scene} scene @param {Element[]} parts */
  #show({selected}, parts) {
    update($("why"), parts);
    if (selected === this.explained) return;
    this.explained = selected;
    $("why").scrollTop = 0;
    if (selected) $("why").scrollIntoView({block: "nearest"});
  }

  /** Only one question is outstanding at a time; scenes that pass meanwhile are skipped. @param {Scene} scene */
  async draw(scene) {
    this.scene = scene;
    const {thing} = scene, time = thing ? scene.time : violatedAt(scene);
    if (scene.film.run.protocol && thing?.kind !== "link") {
      this.#show(scene, observations(scene));
      return;
    }
    if (time === undefined || thing?.kind === "link") {
      this.#show(scene, thing?.kind === "link" ? linkText(scene, thing.a, thing.b) : overview(scene));
      return;
    }
    if (this.asking) return;
    this.asking = true;
    $("why").setAttribute("aria-busy", "true");
    const parts = await this.#explain(scene.film, thing || {kind: "violation"}, time);
    this.asking = false;
    $("why").setAttribute("aria-busy", "false");
    if (this.scene.film === scene.film && this.scene.selected === scene.selected) this.#show(scene, parts);
    if (this.scene !== scene) await this.draw(this.scene);
  }

  /** @param {Scene["film"]} film @param {import("./why.js").Subject} thing @param {number} time */
  async #explain(film, thing, time) {
    try {
      const {title, text, fields, purpose, paper, code} = await why(this.source, film.request, thing, time);
      const from = [];
      if (paper) from.push(el("a", {href: paper.startsWith("thesis") ? THESIS : PAPER, target: "_blank", rel: "noreferrer"}, `Raft ${paper}`), " ");
      if (code) from.push(this.source.code ? el("a", {href: this.source.code(code), target: "_blank"}, code) : code);
      const sentences = text.map((t) => el("p", {class: t.startsWith("Violation:") ? "wrong" : undefined}, t));
      const contents = fields ? [el("dl", {}, ...fields.map((f) => el("div", {}, el("dt", {}, f.name), " ", el("dd", {}, f.value))))] : [];
      return [el("h2", {}, title), ...contents, ...sentences, el("p", {class: "source"}, purpose ? `${purpose} ` : "", ...from)];
    } catch (e) {
      return [el("p", {class: "wrong"}, `The explanation is unavailable. ${textOf(e)}`)];
    }
  }
}
