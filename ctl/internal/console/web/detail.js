// The panel of the selected key or folder.

import {call} from "./api.js";
import {askForKey, confirmDeleteFolder, confirmRevoke, confirmRollback} from "./dialogs.js";
import {changesView, countsView, diffView, kindBadge} from "./diff.js";
import {banner, byId, bytes, duration, exactDuration, h, plural, table, update} from "./dom.js";
import {Editor} from "./editor.js";
import {every, live, storeStamp, Task} from "./live.js";
import {recentView} from "./recent.js";
import {foldersOf, link, route} from "./route.js";
import {confirmImport, offerExport} from "./transfer.js";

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
  panel.replaceChildren(title(key, folder, revision));
  if (revision) panel.append(banner("warn", `As of revision ${revision}. `, h("a", {href: link({revision: 0})}, "Return to the current revision")));
  if (folder) showFolder(key, revision);
  else showKey(key, revision, history);
  if (focused) (focusedId && document.getElementById(focusedId) || byId("title")).focus();
}

/**
 * @param {string} key
 * @param {boolean} folder
 * @param {number} revision
 */
function title(key, folder, revision) {
  const parents = foldersOf(key).filter(parent => !folder || parent !== key);
  return h("div", {class: "bar"},
    h("h2", {id: "title", class: key && "key", tabindex: -1},
      ...parents.map((parent, i) => h("a", {href: link({key: parent, folder: true})}, parent.slice(parents[i - 1]?.length))),
      key.slice(parents.at(-1)?.length) || !key && "All keys"),
    h("span", {class: "bar push"},
      key && h("a", {class: "hint", href: link({key: "", folder: true})}, "All keys"),
      folder && h("button", {id: "export", onclick: () => offerExport(key, revision)}, "Export…"),
      folder && !revision && !live.readOnly && h("button", {id: "import", onclick: () => confirmImport(key)}, "Import…"),
      !live.readOnly && h("button", {id: "new-key", onclick: () => askForKey(foldersOf(key).at(-1) ?? "")}, "New key…")));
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
    update(facts, h("p", {class: "hint"}, factsOf(record, revision)));
    editor?.show(record);
    if (first) events?.task.start();
    if (first && !revision) expiry.task.start();
  }, failure => {
    if (!record || failure.kind !== "unavailable") update(facts, banner("bad", failure.message));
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
    update(element, h("span", {class: "hint"}, remaining < 0 ? "The lease has expired." : `TTL ${duration(granted)}: expires in ${exactDuration(remaining)}, unless the lease is renewed.`),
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
    update(element,
      pages.length > 1 && h("div", {}, h("button", {id: "newer", onclick: () => (pages.pop(), task.start())}, "Newer changes")),
      ...events.map((event, i) => eventView(event, !i && !pages.at(-1), Boolean(changeable))),
      older > 0 && h("div", {"data-id": "older"}, h("button", {id: "older", onclick: () => (pages.at(-1) === older || pages.push(older), task.start())}, "Older changes")),
      compacted > 0 && banner("note", `The history is compacted: changes before revision ${compacted} are no longer stored.`),
      !events.length && !compacted && h("p", {class: "empty"}, "The key has no history."));
  }, failure => {
    if (!loaded || failure.kind !== "unavailable") update(element, banner("bad", failure.message));
  }, () => revision ? "" : String(record()?.modified || storeStamp()));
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
    h("div", {class: "bar"}, h("b", {}, `Revision ${event.revision}`), kindBadge(event.kind, eventWords),
      h("span", {class: "bar push"},
        current ? h("span", {class: "hint"}, "current") : h("a", {href: link({revision: event.readable, history: false})}, "View"),
        !current && changeable && h("button", {"aria-label": `Roll back to revision ${event.revision}`, onclick: () => confirmRollback(event.key, false, event.readable, event.revision)}, "Roll back…"))),
    diffView(lines.length || event.kind !== "change" ? lines : [{op: "\\", parts: ["the same value was written again"]}]));
}

/**
 * @param {string} key
 * @param {number} revision
 */
function showFolder(key, revision) {
  const since = h("input", {id: "since", inputmode: "numeric", pattern: "0*[1-9][0-9]{0,14}", title: "A revision: 1 or more", required: true, autocomplete: "off"});
  const changes = h("div", {id: "changes", class: "stack"}), rights = h("div", {id: "rights", class: "stack"});
  const form = h("form", {class: "bar"}, h("label", {for: "since"}, "Changes since revision"), since, h("button", {id: "compare"}, "Compare"),
    key && !revision && !live.readOnly && h("button", {id: "delete-folder", type: "button", class: "danger push", onclick: () => confirmDeleteFolder(key)}, "Delete the folder…"));
  let from = 0;
  // A comparison reads the whole folder twice, so it runs on request only.
  const compare = new Task(async signal => {
    const result = await call("diff", {key, prefix: true, since: from}, signal), to = from;
    update(changes, h("div", {class: "bar"},
      h("h3", {}, ...result.count ? countsView(result, false) : ["No key changed"], ` between revisions ${from} and ${result.revision}`),
      result.count > 0 && !live.readOnly && h("button", {id: "roll-back", class: "push", onclick: () => confirmRollback(key, true, to)}, `Roll back to revision ${from}…`)),
    ...changesView(result, false));
  }, failure => update(changes, banner("bad", failure.message)), () => "");
  let loaded = false;
  const glance = new Task(async signal => {
    const listing = await call("glance", {key, revision}, signal);
    loaded = true;
    update(changes, ...glanceView(key, listing));
  }, failure => {
    if (!loaded || failure.kind !== "unavailable") update(changes, banner("bad", failure.message));
  });
  form.onsubmit = event => {
    event.preventDefault();
    from = Number(since.value);
    update(changes, h("p", {class: "empty"}, "Comparing…"));
    glance.stop();
    compare.start();
  };
  if (revision) since.value = String(revision);
  const permissions = new Task(async () => update(rights, ...rightsView()), () => {});
  const recent = key || revision ? undefined : recentView();
  panel.append(...key ? [form, changes] : [rights, ...recent ? [recent.element, h("h3", {}, "Keys")] : [], form, changes, shortcuts()]);
  tasks.push(compare, glance, permissions, ...recent ? [recent.task] : []);
  recent?.task.start();
  glance.start();
  permissions.start();
}

/**
 * @param {string} folder
 * @param {import("./api.js").Listing} listing
 */
function glanceView(folder, {entries, next}) {
  if (!entries.length) return [h("p", {class: "empty"}, "No keys.")];
  return [
    table(["Key", "Value", "Revision"], entries.map(entry => ({id: entry.key, cells: [
      [h("a", {class: "key", href: link({key: entry.key, folder: false, history: false})}, entry.key.slice(folder.length) || entry.key)],
      [h("code", {class: "excerpt"}, entry.value)],
      [String(entry.modified)],
    ]}))),
    next && h("p", {class: "hint"}, `The first ${plural(entries.length, "key")}. The tree lists all of them.`),
  ];
}

function rightsView() {
  const access = live.access, list = (/** @type {string[]} */ spans) => spans.length ? h("code", {}, spans.join(", ")) : "no key";
  return [
    access?.restricted && !access.hidden && banner("note", "This user may read ", list(access.read), ", and may change ", list(access.write), "."),
    live.readOnly && banner("note", "The console was started with --read-only, and refuses all changes."),
  ];
}

function shortcuts() {
  const list = {"search": ["/"], "move in the tree": ["↑", "↓", "←", "→"], "open": ["Enter"], "review and save": ["Ctrl", "S"]};
  return h("p", {class: "shortcuts hint"}, ...Object.entries(list).map(([meaning, keys]) =>
    h("span", {}, ...keys.flatMap(name => [h("kbd", {}, name), " "]), meaning)));
}
