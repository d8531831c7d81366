// The panel of a folder: its first keys, or its changes since a revision or a time. The top folder is also the first screen.

import {call} from "./api.js";
import {confirmDeleteFolder, confirmRollback} from "./dialogs.js";
import {changesView, countsView} from "./diff.js";
import {banner, h, plural, table, update} from "./dom.js";
import {live, storeStamp, Task, viewStamp} from "./live.js";
import {recentView} from "./recent.js";
import {link} from "./route.js";
import {attributionView, describeField, isCertain, momentOf, momentView} from "./time.js";

/** @import {Rights} from "./api.js" */

/**
 * Returns the panel's elements and its running tasks. `offer` shows the buttons that the user's rights permit.
 * @param {string} key
 * @param {number} revision
 * @returns {{elements: HTMLElement[], tasks: Task[], offer: (rights: Rights) => void}}
 */
export function folderView(key, revision) {
  const changes = h("div", {id: "changes", class: "stack"}), notes = h("div", {id: "rights", class: "stack"});
  const deletion = h("span", {class: "push"});
  /** @type {Rights} */
  let rights = {};
  let loaded = false, empty = false;
  const showNotes = () => update(notes, ...rightsView(), empty && beginView(rights));
  const glance = new Task(async signal => {
    const listing = await call("glance", {key, revision}, signal);
    loaded = true;
    glance.oldest = revision;
    empty = !revision && !listing.entries.length && !listing.next;
    showNotes();
    update(changes, ...glanceView(key, listing));
  }, failure => {
    if (!loaded || failure.kind !== "unavailable") update(changes, banner("bad", failure.message));
  });
  const comparison = comparisonView(key, revision, changes, () => rights, () => {
    glance.stop();
    empty = false;
    showNotes();
  });
  comparison.form.append(deletion);
  const permissions = new Task(async () => showNotes(), () => {});
  const recent = key || revision ? undefined : recentView();
  const running = [glance, permissions, comparison.labeling, ...recent ? [recent.task] : []];
  running.forEach(task => task.start());
  return {
    elements: key ? [comparison.form, changes] : [notes, ...recent ? [recent.element, h("h3", {}, "Keys")] : [], comparison.form, changes, shortcuts()],
    tasks: [comparison.task, ...running],
    offer: latest => {
      rights = latest;
      update(deletion, key && !revision && rights.change_all && h("button", {id: "delete-folder", type: "button", class: "danger", onclick: () => confirmDeleteFolder(key)}, "Delete the folder…"));
      showNotes();
      comparison.render();
    },
  };
}

/**
 * Returns the form that compares a folder with an earlier revision or time.
 * @param {string} key
 * @param {number} revision the form's first value, or 0
 * @param {HTMLElement} changes shows the result
 * @param {() => Rights} rights
 * @param {() => void} submitted
 */
function comparisonView(key, revision, changes, rights, submitted) {
  const since = h("input", {id: "since", required: true, autocomplete: "off", spellcheck: "false"});
  const form = h("form", {class: "bar"}, h("label", {for: "since"}, "Changes since revision"), since, h("button", {id: "compare"}, "Compare"));
  /** @type {import("./api.js").Comparison | undefined} */
  let result;
  /** @type {import("./api.js").Moment | undefined} */
  let moment;
  let point = "", from = 0, rejected = false;
  const render = () => result && update(changes, moment && momentView(moment, since), h("div", {class: "bar"},
    h("h3", {}, ...result.count ? countsView(result, false) : ["No key changed"], ` between revisions ${from} and ${result.revision}`),
    result.count > 0 && rights().change_all && h("button", {id: "roll-back", class: "push", onclick: () => confirmRollback(key, true, from)}, `Roll back to revision ${from}…`)),
  ...changesView(result, false));
  // A comparison reads the whole folder twice, so it runs on request only. A rejection is cheap, and is checked again.
  const task = new Task(async signal => {
    moment ??= await momentOf(point, key, true, signal);
    from = moment.earliest;
    result = isCertain(moment) ? await call("diff", {key, prefix: true, since: from}, signal) : undefined;
    rejected = false;
    if (!result) update(changes, momentView(moment, since));
    render();
  }, failure => {
    rejected = ["revision", "denied", "login"].includes(failure.kind);
    result = undefined;
    update(changes, banner("bad", failure.message));
  }, () => rejected ? storeStamp() : "");
  form.onsubmit = event => {
    event.preventDefault();
    point = since.value;
    result = moment = undefined;
    submitted();
    update(changes, h("p", {class: "empty"}, "Comparing…"));
    task.start();
  };
  if (revision) since.value = String(revision);
  return {form, task, render, labeling: new Task(async () => describeField(since, "Changes since", ""), () => {}, viewStamp)};
}

/**
 * Says how to get the first key into an empty store.
 * @param {Rights} rights
 */
function beginView(rights) {
  const readsAll = !live.access?.hidden && live.access?.read[0] === "all keys";
  return h("section", {id: "begin", class: "stack"},
    h("h3", {}, readsAll ? "The store is empty" : "The store has no key that this user may read"),
    rights.change_some && h("p", {}, "Press ", h("b", {}, "New key…"), " to write the first key, or ", h("b", {}, "Import…"), " to load a JSON, YAML, TOML, .properties or .env file."),
    live.access?.restricted === false && h("p", {}, "To write a key from a terminal, run:"),
    live.access?.restricted === false && h("code", {}, live.commands.put),
    h("p", {class: "hint"}, "Keys appear here as soon as any client writes them. A slash in a key's name separates folders."));
}

/**
 * @param {string} folder
 * @param {import("./api.js").Listing} listing
 */
function glanceView(folder, {entries, next}) {
  if (!entries.length) return [h("p", {class: "empty"}, "No keys.")];
  const timed = entries.some(entry => entry.by);
  return [
    table(["Key", "Value", ...timed ? ["Last change"] : [], "Revision"], entries.map(entry => ({id: entry.key, cells: [
      [h("a", {class: "key", href: link({key: entry.key, folder: false, history: false})}, entry.key.slice(folder.length) || entry.key)],
      [h("code", {class: "excerpt"}, entry.value)],
      ...timed ? [[attributionView(entry.by, false)]] : [],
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
