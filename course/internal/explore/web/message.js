// The box above the page: an error, or the progress of a run that takes long to load.

import {$, setText} from "./dom.js";

let ticking = 0;

/** @param {string} text "" hides the box @param {"" | "failed" | "waiting"} kind */
function display(text, kind) {
  clearInterval(ticking);
  $("message").hidden = !text;
  $("message").className = kind;
  setText($("message").children[0], text);
  $("elapsed").hidden = kind !== "waiting";
  setText($("close"), kind === "waiting" ? "Cancel" : "Close");
}

export const hideMessage = () => display("", "");

/** @param {unknown} error */
export const textOf = (error) => (error instanceof Error ? error.message : String(error));

/** @param {unknown} error */
export function showError(error) {
  display(textOf(error), "failed");
  $("close").focus();
}

/** @param {string} text @param {number} began the value of performance.now() at the start of the work */
export function showProgress(text, began) {
  display(text, "waiting");
  const tick = () => setText($("elapsed").children[1], `${Math.floor((performance.now() - began) / 1000)} s`);
  tick();
  ticking = setInterval(tick, 250);
}

export const showsProgress = () => $("message").className === "waiting";
