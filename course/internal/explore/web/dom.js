// Small helpers to build the page. Text from a run is only ever set as text.

/**
 * @param {string} id
 * @returns {HTMLElement}
 */
export function $(id) {
  const e = document.getElementById(id);
  if (!e) throw new Error(`the page has no #${id}`);
  return e;
}

/**
 * Makes an element. Keys that begin with "on" are listeners.
 * @param {string} tag
 * @param {Record<string, any>} [attributes]
 * @param {...(Node | string)} children
 * @returns {HTMLElement}
 */
export function el(tag, attributes = {}, ...children) {
  return filled(document.createElement(tag), attributes, children);
}

/**
 * Makes an SVG element, as el does.
 * @param {string} tag
 * @param {Record<string, any>} [attributes]
 * @param {...(Node | string)} children
 * @returns {SVGElement}
 */
export function svg(tag, attributes = {}, ...children) {
  return filled(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

/**
 * Makes a button. Its key identifies it across redraws, so that it keeps the focus.
 * @param {string} key
 * @param {() => void} onclick
 * @param {Record<string, any>} attributes
 * @param {...(Node | string)} children
 */
export const button = (key, onclick, attributes, ...children) => el("button", {type: "button", "data-key": key, onclick, ...attributes}, ...children);

/**
 * Replaces the children of an element. A child whose markup is unchanged stays in the document, so that a click on it
 * is not lost while the run plays; so does a child with the same data-key, which must imply the same listeners.
 * The children of a child with data-group are updated in the same way.
 * @param {Element} root
 * @param {Element[]} children
 */
export function update(root, children) {
  children.forEach((child, i) => {
    const old = root.children[i];
    if (!old) root.append(child);
    else if (old.isEqualNode(child)) return;
    else if (old.hasAttribute("data-group") && old.cloneNode().isEqualNode(child.cloneNode())) update(old, [...child.children]);
    else if (old.hasAttribute("data-key") && old.getAttribute("data-key") === child.getAttribute("data-key")) refill(old, child);
    else old.replaceWith(child);
  });
  while (root.children.length > children.length) root.lastElementChild?.remove();
}

/** Gives an element the attributes and content of another one. @param {Element} old @param {Element} fresh */
function refill(old, fresh) {
  for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const {name, value} of fresh.attributes) old.setAttribute(name, value);
  old.replaceChildren(...fresh.childNodes);
}

/** Sets the text of an element if it differs, so that a screen reader announces it once. @param {Element} e @param {string} text */
export function setText(e, text) {
  if (e.textContent !== text) e.textContent = text;
}

/**
 * @template {Element} E
 * @param {E} e
 * @param {Record<string, any>} attributes
 * @param {(Node | string)[]} children
 */
function filled(e, attributes, children) {
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith("on")) e.addEventListener(key.slice(2), value);
    else if (value === true) e.setAttribute(key, "");
    else if (value !== false && value !== undefined) e.setAttribute(key, String(value));
  }
  e.append(...children);
  return e;
}

/**
 * A duration in words, from µs.
 * @param {number} µs
 */
export function span(µs) {
  if (µs >= 1e6) return `${+(µs / 1e6).toFixed(2)} s`;
  if (µs >= 1e3) return `${+(µs / 1e3).toFixed(µs >= 1e4 ? 0 : 1)} ms`;
  return `${Math.round(µs)} µs`;
}

/**
 * A time of the run.
 * @param {number} µs
 */
export const clock = (µs) => `${(µs / 1e6).toFixed(6).replace(/(\.\d{3})(\d{3})$/, "$1 $2")} s`;
