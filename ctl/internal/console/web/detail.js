// The panel of the selected key or folder.

import {call} from "./api.js";
import {askForKey, confirmRevoke, confirmRollback} from "./dialogs.js";
import {diffView, kindBadge} from "./diff.js";
import {banner, byId, bytes, duration, h, roughDuration, update} from "./dom.js";
import {Editor} from "./editor.js";
import {folderView} from "./folder.js";
import {every, live, Task, viewStamp} from "./live.js";
import {foldersOf, link, route} from "./route.js";
import {attributionView} from "./time.js";
import {confirmImport, offerExport} from "./transfer.js";

/** @import {Rights} from "./api.js" */

const panel = byId("detail");

/** @type {Task[]} */
let tasks = [];

export function hideDetail() {
  tasks.forEach(task => task.stop());
  tasks = [];
}

export function showDetail() {
  const {key, folder, revision, history} = route();
  const focused = panel.contains(document.activeElement), focusedId = document.activeElement?.id;
  hideDetail();
  const actions = h("span", {class: "bar push"});
  panel.replaceChildren(h("div", {class: "bar"}, title(key, folder), actions));
  if (revision) panel.append(banner("warn", `As of revision ${revision}. `, h("a", {href: link({revision: 0})}, "Return to the current revision")));
  const contents = folder ? folderView(key, revision) : undefined;
  if (contents) {
    panel.append(...contents.elements);
    tasks.push(...contents.tasks);
  } else showKey(key, revision, history);
  showOffers(folder ? key : foldersOf(key).at(-1) ?? "", rights => {
    update(actions, ...actionsView(key, folder, revision, rights));
    contents?.offer(rights);
  });
  if (focused) (focusedId && document.getElementById(focusedId) || byId("title")).focus();
}

/**
 * Offers no action at first, and then only the actions that the console and the user's roles permit in a folder.
 * @param {string} folder
 * @param {(rights: Rights) => void} offer
 */
function showOffers(folder, offer) {
  offer({});
  const task = new Task(async signal => {
    const rights = await call("rights", {key: folder}, signal);
    offer(live.readOnly ? {read_all: rights.read_all} : rights);
  }, () => {}, viewStamp);
  tasks.push(task);
  task.start();
}

/**
 * @param {string} key
 * @param {boolean} folder
 */
function title(key, folder) {
  const parents = foldersOf(key).filter(parent => !folder || parent !== key);
  return h("h2", {id: "title", class: key && "key", tabindex: -1},
    ...parents.map((parent, i) => h("a", {href: link({key: parent, folder: true})}, parent.slice(parents[i - 1]?.length))),
    key.slice(parents.at(-1)?.length) || !key && "All keys");
}

/**
 * @param {string} key
 * @param {boolean} folder
 * @param {number} revision
 * @param {Rights} rights
 */
function actionsView(key, folder, revision, rights) {
  return [
    key && h("a", {class: "hint", href: link({key: "", folder: true})}, "All keys"),
    folder && rights.read_all && h("button", {id: "export", onclick: () => offerExport(key, revision)}, "Export…"),
    folder && !revision && rights.change_some && h("button", {id: "import", onclick: () => confirmImport(key)}, "Import…"),
    rights.change_some && h("button", {id: "new-key", onclick: () => askForKey(foldersOf(key).at(-1) ?? "")}, "New key…"),
  ];
}

/**
 * @param {string} key
 * @param {number} revision
 * @param {boolean} history
 */
function showKey(key, revision, history) {
  const facts = h("div", {id: "facts"}, h("p", {class: "hint"}, "Loading…"));
  const editor = history ? undefined : new Editor(key, revision);
  /** @type {import("./api.js").KeyRecord | undefined} */
  let record;
  const task = new Task(async signal => {
    const first = !record;
    record = await call("get", {key, revision}, signal);
    task.oldest = revision;
    update(facts, h("p", {class: "hint"}, factsOf(record, revision)), record.by && h("p", {class: "hint"}, "Last change: ", attributionView(record.by, true)));
    editor?.show(record);
    if (first) events?.task.start();
    if (first && !revision) expiry.task.start();
  }, failure => {
    if (!record || failure.kind !== "unavailable") update(facts, banner("bad", failure.message));
    if (editor && failure.kind === "revision") editor.element.hidden = true;
  });
  const events = history ? historyView(key, revision, () => record) : undefined;
  const expiry = expiryView(() => record);
  panel.append(facts, expiry.element, h("div", {class: "tabs"},
    h("a", {id: "to-value", href: link({history: false}), "aria-current": !history && "page"}, "Value"),
    h("a", {id: "to-history", href: link({history: true}), "aria-current": history && "page"}, "History")),
  editor?.element ?? events?.element ?? "");
  tasks.push(task, expiry.task, ...events ? [events.task] : []);
  task.start();
}

/**
 * @param {import("./api.js").KeyRecord} record
 * @param {number} revision
 */
function factsOf(record, revision) {
  if (!record.modified) return revision ? "The key did not exist at this revision." : "The key does not exist.";
  const facts = [`Version ${record.version}`, `changed at revision ${record.modified}`, `created at ${record.created}`, bytes(record.bytes)];
  if (record.lease) facts.push(`lease ${record.lease}${revision ? "" : ", which an edit keeps"}`);
  return facts.join(" · ");
}

/** @param {() => import("./api.js").KeyRecord | undefined} record */
function expiryView(record) {
  const element = h("div", {id: "expiry", class: "bar"}), eachSecond = every(1000);
  const task = new Task(async signal => {
    const {lease, writable} = record() ?? {};
    if (!lease) return update(element);
    const {remaining, granted} = await call("lease", {lease}, signal);
    update(element, h("span", {class: "hint"}, remaining < 0 ? "The lease has expired." : `TTL ${duration(granted)}: expires in ${roughDuration(remaining)}, unless the lease is renewed.`),
      writable && !live.readOnly && h("button", {id: "revoke", class: "danger more", onclick: () => confirmRevoke(lease)}, "Revoke the lease…"));
  }, () => {}, () => record()?.lease ? eachSecond() : "no lease");
  return {element, task};
}

const eventWords = {add: "created", change: "changed", delete: "deleted", oldest: "oldest kept value"};

/**
 * @param {string} key
 * @param {number} revision
 * @param {() => import("./api.js").KeyRecord | undefined} record
 */
function historyView(key, revision, record) {
  const element = h("div", {id: "history", class: "stack"}, h("p", {class: "empty"}, "Loading…"));
  const pages = [revision]; // the newest revision of each page up to the current one
  let loaded = false;
  const task = new Task(async signal => {
    const {events, older, compacted} = await call("history", {key, revision: pages.at(-1)}, signal);
    const changeable = !live.readOnly && record()?.writable;
    loaded = true;
    task.oldest = older || (events.at(-1)?.readable ?? compacted);
    update(element,
      pages.length > 1 && h("div", {}, h("button", {id: "newer", onclick: () => (pages.pop(), task.start())}, "Newer changes")),
      ...events.map((event, i) => eventView(event, !i && !pages.at(-1), Boolean(changeable))),
      older > 0 && h("div", {"data-id": "older"}, h("button", {id: "older", onclick: () => (pages.at(-1) === older || pages.push(older), task.start())}, "Older changes")),
      compacted > 0 && banner("note", `The history is compacted: changes before revision ${compacted} are no longer stored.`),
      !events.length && !compacted && h("p", {class: "empty"}, "The key has no history."));
  }, failure => {
    if (!loaded || failure.kind !== "unavailable") update(element, banner("bad", failure.message));
  }, () => `${revision || record()?.modified || live.revision} ${viewStamp()} ${record()?.writable}`);
  return {element, task};
}

/**
 * @param {import("./api.js").KeyEvent} event
 * @param {boolean} current
 * @param {boolean} changeable
 */
function eventView(event, current, changeable) {
  const lines = event.kind === "oldest" ? event.lines.map(line => line.op === "+" ? {...line, op: " "} : line) : event.lines;
  return h("div", {class: "change", "data-id": event.revision},
    h("div", {class: "bar"}, h("b", {}, `Revision ${event.revision}`), kindBadge(event.kind, eventWords), attributionView(event.by, true),
      h("span", {class: "bar push"},
        current ? h("span", {class: "hint"}, "current") : h("a", {href: link({revision: event.readable, history: false})}, "View"),
        !current && changeable && h("button", {"aria-label": `Roll back to revision ${event.revision}`, onclick: () => confirmRollback(event.key, false, event.readable, event.revision)}, "Roll back…"))),
    diffView(lines.length || event.kind !== "change" ? lines : [{op: "\\", parts: ["the same value was written again"]}]));
}
