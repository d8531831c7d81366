// Keeps the keyboard's focus in its place. A redraw or a new run can replace or hide the button that the user has just
// pressed, and the browser would then drop the focus.

const CONTROLS = "button, a[href], summary";

/**
 * @typedef {object} Spot where the focus is
 * @property {HTMLElement} element
 * @property {{ancestor: Element, index: number}[]} positions the element's index among the controls of each ancestor, innermost first
 */

/** @param {Element} e */
const usable = (e) => e.checkVisibility() && !e.matches(":disabled");

/** @param {Element} root @param {string} selector */
const all = (root, selector) => /** @type {HTMLElement[]} */ ([...root.querySelectorAll(selector)]);

/** @param {HTMLElement} element @returns {Spot} */
function spotOf(element) {
  const positions = [];
  for (let ancestor = element.parentElement; ancestor && ancestor !== document.body; ancestor = ancestor.parentElement) {
    positions.push({ancestor, index: all(ancestor, CONTROLS).indexOf(element)});
  }
  return {element, positions};
}

/** The element itself, or its replacement with the same key, or else the control that is nearest to its position. @param {Spot} spot */
function successor({element, positions}) {
  if (usable(element)) return element;
  for (const {ancestor, index} of positions) {
    const controls = all(ancestor, CONTROLS), distance = (/** @type {HTMLElement} */ e) => Math.abs(controls.indexOf(e) - index);
    const candidates = controls.filter(usable).sort((a, b) => distance(a) - distance(b));
    if (candidates.length) return candidates.find((e) => e.dataset.key && e.dataset.key === element.dataset.key) || candidates[0];
  }
  return undefined;
}

/** @param {Element} transient a box from which the focus returns to its previous place */
export function keepFocus(transient) {
  /** @type {Spot | undefined} */
  let spot;
  addEventListener("pointerdown", () => { spot = undefined; }, {capture: true});
  addEventListener("focusin", (e) => {
    const target = /** @type {HTMLElement} */ (e.target);
    if (!transient.contains(target)) spot = target.matches(":focus-visible") ? spotOf(target) : undefined;
  });
  new MutationObserver(() => {
    if (!spot) return;
    // The body also has the focus when the user has moved on to the browser's own controls.
    const active = document.activeElement || document.body, lost = !usable(active === document.body ? spot.element : active);
    if (lost) successor(spot)?.focus({preventScroll: true});
  }).observe(document.body, {subtree: true, childList: true, attributeFilter: ["hidden", "disabled", "data-hidden"]});
}
