// Dragging a message to delay it: the further from where it was, the later it arrives.

import {span} from "./dom.js";

/** Delays by distance, in µs: the shortest ones are a few times what a message takes, the longest outlast elections. */
const DELAYS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000].map((ms) => ms * 1000);
const STEP = 18; // pixels from one to the next

/** @param {number} pixels */
export const delayOf = (pixels) => DELAYS[Math.min(DELAYS.length, Math.floor(pixels / STEP)) - 1] || 0;

/**
 * Lets a message be dragged. A press that goes nowhere stays a click.
 * @param {HTMLElement} pill
 * @param {{hold: (held: boolean) => void, drop: (delay: number) => void}} act hold: it doesn't move by itself meanwhile
 */
export function draggable(pill, act) {
  const word = pill.textContent || "";
  /** @type {{x: number, y: number} | undefined} */
  let grip;
  let delay = 0;
  const end = () => {
    grip = undefined;
    pill.textContent = word;
    pill.style.transform = "";
    pill.classList.remove("dragged");
    act.hold(false);
  };
  pill.addEventListener("pointerdown", (e) => {
    if (e.button !== 0) return;
    act.hold(true);
    delay = 0;
    grip = {x: e.clientX, y: e.clientY};
    pill.setPointerCapture(e.pointerId);
  });
  pill.addEventListener("pointermove", (e) => {
    if (!grip) return;
    const x = e.clientX - grip.x, y = e.clientY - grip.y;
    delay = delayOf(Math.hypot(x, y));
    pill.classList.toggle("dragged", delay > 0);
    pill.textContent = delay ? `${word} +${span(delay)}` : word;
    pill.style.transform = `translate(${x}px, ${y}px)`;
  });
  pill.addEventListener("pointerup", () => {
    if (!grip) return;
    end();
    if (delay) act.drop(delay);
  });
  pill.addEventListener("pointercancel", () => {
    delay = 0;
    end();
  });
  // The click that follows a drag chooses nothing.
  pill.addEventListener("click", (e) => { if (delay) e.stopImmediatePropagation(); }, true);
}
