// Builds and updates elements. Strings always become text nodes; the content security policy refuses them as HTML.

/** @typedef {Node | string | false | null | undefined} Child */
/** @typedef {Record<string, string | number | boolean | undefined | (() => unknown)>} Attributes */

/**
 * Creates an element. "onclick" takes a function, and names that start with "--" are CSS variables.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Attributes} attributes
 * @param {...Child} children
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.onclick = () => void value();
    else if (name.startsWith("--")) element.style.setProperty(name, String(value));
    else if (value !== undefined && value !== false) element.setAttribute(name, value === true ? "" : String(value));
  }
  element.append(...nodes(children));
  return element;
}

/** @param {Child[]} children */
function nodes(children) {
  return children.flatMap(child => !child ? [] : typeof child === "string" ? [new Text(child)] : [child]);
}

/** @param {string} id */
export function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/** @param {string} id */
export function inputById(id) {
  return /** @type {HTMLInputElement} */ (byId(id));
}

/**
 * Gives an element new children, but reuses the nodes that correspond, so that a live update keeps the focus, the
 * selected text and the scroll position. Nodes correspond by data-id, or else by order.
 * @param {Element} parent
 * @param {...Child} children
 */
export function update(parent, ...children) {
  const identity = (/** @type {Node} */ node) => node.nodeName + (node instanceof HTMLElement ? node.dataset.id ?? node.id : "");
  const unused = Map.groupBy([...parent.childNodes], identity);
  const wanted = nodes(children).map(fresh => {
    const old = unused.get(identity(fresh))?.shift();
    if (old instanceof HTMLElement && fresh instanceof HTMLElement) copy(fresh, old);
    else if (old && old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
    return old ?? fresh;
  });
  for (const rest of unused.values()) rest.forEach(node => node.remove());
  wanted.forEach((node, i) => {
    if (parent.childNodes[i] !== node) parent.insertBefore(node, parent.childNodes[i] ?? null);
  });
}

/**
 * @param {HTMLElement} from
 * @param {HTMLElement} to
 */
function copy(from, to) {
  for (const name of to.getAttributeNames()) if (!from.hasAttribute(name)) to.removeAttribute(name);
  for (const {name, value} of from.attributes) {
    if (to.getAttribute(name) === value) continue;
    if (name === "style") to.style.cssText = value; // the policy forbids the attribute
    else to.setAttribute(name, value);
  }
  to.onclick = from.onclick;
  update(to, ...from.childNodes);
}

/**
 * @param {number} n
 * @param {string} noun
 */
export function plural(n, noun) {
  return `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;
}

/** @param {number} n */
export function bytes(n) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(n, 1)) / 10));
  return power ? `${(n / 1024 ** power).toFixed(1)} ${"KMGT"[power - 1]}iB` : `${Math.round(n)} B`;
}

/** Formats a count or a rate. Only a number below 10 keeps a fraction. */
export const count = new Intl.NumberFormat("en", {maximumFractionDigits: 0, maximumSignificantDigits: 2, roundingPriority: "morePrecision"}).format;

/** @type {[name: string, seconds: number][]} */
const timeUnits = [["d", 86400], ["h", 3600], ["min", 60], ["s", 1]];

/**
 * Formats a time to the second, as in "2 h 30 min". The first unit is the largest that fits twice.
 * @param {number} seconds
 */
export function duration(seconds) {
  const units = timeUnits.filter(([, size]) => seconds >= 2 * size || size === 1);
  const amounts = units.map(([, size], i) => Math.floor((i ? seconds % units[i - 1][1] : seconds) / size));
  return units.flatMap(([name], i) => amounts[i] || !i ? `${amounts[i]} ${name}` : []).join(" ");
}

/**
 * Formats a running time, such as an age. A longer time omits the units that would only flicker.
 * @param {number} seconds
 */
export function roughDuration(seconds) {
  const step = seconds >= 2 * 86400 ? 3600 : seconds >= 120 ? 60 : 1;
  return duration(seconds - seconds % step);
}

/**
 * @param {string} id
 * @param {string} label
 * @param {string} value
 * @param {boolean} alarming
 * @param {string} [detail]
 */
export function figure(id, label, value, alarming, detail) {
  return h("div", {id, class: "card"}, h("p", {class: "hint"}, label), h("b", {class: alarming && "bad"}, value), h("p", {class: "hint"}, detail));
}

/**
 * @param {"note" | "good" | "warn" | "bad"} tone
 * @param {...Child} children
 */
export function banner(tone, ...children) {
  return h("p", {class: "banner " + tone}, ...children);
}

/** The part of the quota from which "holdfast status" warns. */
export const nearQuota = 0.8;

/**
 * A bar that illustrates a figure next to it.
 * @param {number} part between 0 and 1
 * @param {boolean} alarming
 */
export function gauge(part, alarming) {
  return h("span", {class: alarming ? "gauge bad" : "gauge", "--part": `${Math.min(100, 100 * part).toFixed(1)}%`});
}

/**
 * A table whose rows become lists on a narrow screen.
 * @param {string[]} heads
 * @param {{id: string, cells: Child[][]}[]} rows
 */
export function table(heads, rows) {
  return h("div", {class: "card table"}, h("table", {},
    h("thead", {}, h("tr", {}, ...heads.map(head => h("th", {scope: "col"}, head)))),
    h("tbody", {}, ...rows.map(row => h("tr", {"data-id": row.id},
      ...row.cells.map((cell, i) => h("td", {"data-label": heads[i]}, h("div", {}, ...cell))))))));
}

let toastTimer = 0;

/**
 * Confirms an action briefly.
 * @param {string} text
 */
export function toast(text) {
  const element = byId("toast");
  element.textContent = text;
  element.hidden = false;
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => element.hidden = true, 4000);
}
