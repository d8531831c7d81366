// The failure of an action. A failure says what was not done, and its cause is shown only while the cause lasts.

import {banner, h, update} from "./dom.js";
import {every, live, Task} from "./live.js";

/** @import {Failure} from "./api.js" */

/** An outage counts as ended no sooner, so that there is time to read about a brief one. */
const shownAtLeast = 3000; // milliseconds

/** The texts of these kinds state the outcome themselves, which can be a partial or a complete change. */
const kindsWithOutcome = ["conflict", "steps", "unknown"];

/**
 * Returns a function that says how a failure's cause has ended, or "" while the cause lasts. Returns undefined for a cause
 * that only other input or another attempt can end.
 * @param {string} kind
 * @returns {(() => string) | undefined}
 */
function endOf(kind) {
  const failed = Date.now(), access = JSON.stringify(live.access);
  const served = () => live.servedAt > failed + shownAtLeast;
  return {
    unavailable: () => served() ? "The outage has ended." : "",
    unknown: () => served() ? "The outage has ended." : "",
    login: () => served() ? "The cluster has since accepted the login." : "",
    alarm: () => live.alarmFreeAt > failed ? "The alarm has ended." : "",
    denied: () => JSON.stringify(live.access) !== access ? "The user's permissions have changed since." : "",
  }[kind];
}

/**
 * Returns a failure as one text, for an action whose part of the page the user has left.
 * @param {string} undone
 * @param {Failure} failure
 */
export function failureText(undone, {kind, message}) {
  return kindsWithOutcome.includes(kind) ? message : `${undone} ${message}`;
}

export class Problem {
  /** @type {Task | undefined} waits for the end of the cause */
  #watch;

  /** @param {HTMLElement} element shows the failure, or other content in its place */
  constructor(element) {
    this.element = element;
  }

  /**
   * Shows a failure until its cause ends. A plain note then replaces the failure, because an empty place would suggest
   * that the action has succeeded.
   * @param {string} undone what was not done, as a sentence in the past tense
   * @param {Failure} failure
   * @param {() => void} [repeat] repeats a read when the cause has ended, in place of the note
   */
  show(undone, {kind, message}, repeat) {
    this.replace(banner("bad", !kindsWithOutcome.includes(kind) && h("b", {}, undone + " "), message));
    const ended = endOf(kind);
    if (!ended) return;
    this.#watch = new Task(async () => {
      const end = ended();
      if (!this.element.isConnected) this.replace();
      else if (end && repeat) repeat();
      else if (end) this.note(kind === "unknown" ? "The change may or may not have been applied." : undone, end);
    }, () => {}, every(500));
    this.#watch.start();
  }

  /**
   * @param {string} outcome
   * @param {string} end how the cause has ended
   */
  note(outcome, end) {
    this.replace(banner("note", `${outcome} ${end} You can try again.`));
  }

  /**
   * Removes the failure, and shows other content, if any.
   * @param {...import("./dom.js").Child} content
   */
  replace(...content) {
    this.#watch?.stop();
    update(this.element, ...content);
  }
}
