// The list of the keys that changed last, on the first screen.

import {call} from "./api.js";
import {kindBadge, pastWords} from "./diff.js";
import {banner, h, plural, update} from "./dom.js";
import {storeStamp, Task} from "./live.js";
import {link} from "./route.js";
import {attributionView} from "./time.js";

/** @import {RecentChange} from "./api.js" */

const pause = 2000; // milliseconds between loads; each opens a stream, for which a client with a password logs in again

export function recentView() {
  const list = h("div", {class: "stack"}, h("p", {class: "empty"}, "Loading…"));
  /** @type {RecentChange[]} */
  let shown = [];
  let since = 0, loadedAt = 0, partialAt = 0;
  const task = new Task(async signal => {
    const {changes, revision, partial} = await call("recent", {since, shown}, signal);
    [shown, since, loadedAt] = [changes, revision, Date.now()];
    if (partial) partialAt = revision;
    const incomplete = partial || shown.some(change => change.revision <= partialAt);
    update(list,
      shown.length ? h("ul", {}, ...shown.map(change => changeView(change, incomplete))) : h("p", {class: "empty"}, "No key has changed recently."),
      incomplete && banner("note", "Partial: the latest revisions are too large to read completely."));
  }, failure => {
    if (!loadedAt || failure.kind !== "unavailable") update(list, banner(failure.kind === "denied" ? "note" : "bad", failure.message));
  }, () => Date.now() - loadedAt < pause ? "" : storeStamp());
  return {task, element: h("section", {id: "recent", class: "stack"}, h("h3", {}, "Recent changes"), list)};
}

/**
 * @param {RecentChange} change
 * @param {boolean} incomplete
 */
function changeView({key, kind, revision, value, others, fold, repeats, by}, incomplete) {
  return h("li", {"data-id": fold ? "fold " + fold : "key " + key}, kindBadge(kind, pastWords),
    h("a", {class: "key", href: link({key, folder: false, history: true})}, key),
    !repeats ? h("code", {class: "excerpt"}, value) : h("span", {class: "folded"}, `and ${plural(repeats, "earlier change")}`,
      ...fold.endsWith("/") ? [" of leased keys in ", h("a", {class: "key", href: link({key: fold, folder: true})}, fold)] : []),
    h("span", {class: "hint"}, attributionView(by, false),
      `revision ${revision}`, others > 0 && `, with ${incomplete ? "at least " : ""}${plural(others, "other key")}`));
}
