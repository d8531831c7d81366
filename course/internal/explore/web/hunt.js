// The bug hunt: the suspects for a run with a planted bug, a hint, and the answer.

/** @import {Actions, Request, Run} from "./types.js" */
/** @import {Hunt} from "./source.js" */
import {$, button, setText, update} from "./dom.js";
import {textOf} from "./message.js";

/**
 * @typedef {object} Inquiry what the student has done in one hunt
 * @property {Request} request the run without the student's actions
 * @property {Set<number>} guesses the suspects that the student has chosen
 * @property {string} text the hint or the answer
 * @property {boolean} busy the text is on its way
 */

export class Hunting {
  /** @type {Map<string, Inquiry>} by request, so that an inquiry outlasts actions and visits to other runs */
  #inquiries = new Map();
  /** @type {{run: Run, inquiry: Inquiry} | undefined} */
  #shown;

  /** @param {Hunt} hunt @param {Actions} actions */
  constructor(hunt, actions) {
    $("hunt").hidden = $("home-hunt").hidden = false;
    $("hunt-begin").addEventListener("click", () => actions.open({hunt: /** @type {HTMLInputElement} */ ($("hunt-any")).checked ? "any" : "lessons"}));
    $("hunt-hint").addEventListener("click", () => this.#ask(hunt.hint, "Repeating the run with fewer faults, as long as the check still fails…"));
    $("hunt-reveal").addEventListener("click", () => this.#ask(hunt.reveal, "Looking up the bug…"));
  }

  /** @param {Run} run */
  load(run) {
    const request = {seed: run.seed, bug: run.bug, faults: run.faults}, key = JSON.stringify(request);
    const inquiry = this.#inquiries.get(key) || {request, guesses: new Set(), text: "", busy: false};
    this.#inquiries.set(key, inquiry);
    this.#shown = {run, inquiry};
    $("quarry").hidden = Boolean(run.suspects);
    $("charge").hidden = $("hunt-hint").hidden = !run.suspects;
    $("hunt-reveal").hidden = !run.suspects && (!run.bug || Boolean(run.lesson) || !run.failure);
    setText($("hunt-begin"), run.suspects ? "Start another hunt" : "Start a hunt");
    $("suspects").replaceChildren(); // the listeners belong to the previous inquiry
    this.#draw();
  }

  /** @param {(request: Request) => Promise<string>} question @param {string} progress */
  async #ask(question, progress) {
    const inquiry = this.#shown?.inquiry;
    if (!inquiry || inquiry.busy) return;
    Object.assign(inquiry, {text: progress, busy: true});
    this.#draw();
    Object.assign(inquiry, {text: await question(inquiry.request).catch(textOf), busy: false});
    this.#draw();
    if (inquiry === this.#shown?.inquiry) $("hunt-text").scrollIntoView({block: "nearest"});
  }

  #draw() {
    if (!this.#shown) return;
    const {run, inquiry} = this.#shown;
    update($("suspects"), (run.suspects || []).map((name, i) => {
      const right = i === (run.right || 0), guessed = inquiry.guesses.has(i);
      return button(`suspect-${i}`, () => {
        inquiry.guesses.add(i);
        this.#draw();
      }, {class: guessed && (right ? "right" : "wrong")}, guessed ? `${right ? "✓" : "✗"} ${name}` : name);
    }));
    $("hunt-text").hidden = !inquiry.text;
    setText($("hunt-text"), inquiry.text);
    $("hunt").setAttribute("aria-busy", String(inquiry.busy));
  }
}
