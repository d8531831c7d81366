// Shows diffs.

import {banner, h, plural} from "./dom.js";
import {link} from "./route.js";

/** @type {Record<string, string>} */
const lineClasses = {"+": "added", "-": "removed", "@": "remark", "\\": "remark"};

/** @param {import("./api.js").Line[]} lines */
export function diffView(lines) {
  return h("div", {class: "diff"}, ...lines.map(line => h("div", {class: lineClasses[line.op]},
    h("span", {class: "op"}, "+-".includes(line.op) ? line.op : ""),
    h("span", {class: "text"}, ...line.parts.map((part, i) => i % 2 ? h("mark", {}, part) : part)))));
}

/** @type {Record<string, string>} */
const tones = {add: "good", delete: "bad", change: "accent"};

/**
 * @param {string} kind
 * @param {Record<string, string>} words for each kind
 */
export function kindBadge(kind, words) {
  return h("span", {class: "badge " + (tones[kind] ?? "")}, words[kind]);
}

/** @type {Record<string, string>} */
const plannedWords = {add: "create", change: "change", delete: "delete"};
/** @type {Record<string, string>} */
export const pastWords = {add: "created", change: "changed", delete: "deleted"};

/**
 * Counts changes by kind, as in "deletes 2 keys and changes 1 key" or "2 keys deleted and 1 key changed".
 * @param {import("./api.js").Comparison} comparison
 * @param {boolean} planned the changes have not happened yet
 */
export function countsView({groups}, planned) {
  return groups.filter(group => group.count).flatMap(({kind, count}, i, all) => [
    i > 0 && (i < all.length - 1 ? ", " : " and "),
    h("b", {class: kind === "delete" && "bad"}, planned ? `${plannedWords[kind]}s ${plural(count, "key")}` : `${plural(count, "key")} ${pastWords[kind]}`),
  ]);
}

/**
 * Lists keys, and says how many of `count` keys the list lacks.
 * @param {string[]} names
 * @param {number} count
 */
export function namesView(names, count) {
  return [
    names.length > 0 && h("ul", {class: "names", tabindex: 0}, ...names.map(name => h("li", {class: "key"}, name))),
    count > names.length && banner("warn", `Partial: ${plural(count - names.length, "more key")} ${count - names.length === 1 ? "is" : "are"} not listed.`),
  ];
}

/**
 * Shows the changes of several keys, deletions first.
 * @param {import("./api.js").Comparison} comparison
 * @param {boolean} planned the changes have not happened yet
 */
export function changesView({groups}, planned) {
  const words = planned ? plannedWords : pastWords;
  return groups.flatMap(({kind, count, changes, names}) => [
    ...changes.map(change => h("div", {class: "change", "data-id": change.key},
      h("div", {class: "bar"}, kindBadge(kind, words),
        planned ? h("code", {}, change.key) : h("a", {class: "key", href: link({key: change.key, folder: false, history: true})}, change.key)),
      diffView(change.lines))),
    count > changes.length && h("div", {class: "change", "data-id": "more " + kind},
      h("div", {class: "bar"}, kindBadge(kind, words), `${plural(count - changes.length, "more key")}; ${planned ? "holdfast kv with --dry-run" : "holdfast kv diff"} prints the values`),
      ...namesView(names, count - changes.length)),
  ]);
}
