// The tree of keys and the search results. Each open folder shows one page, so the page's size is bounded.

import {call, failureOf} from "./api.js";
import {byId, h, inputById, plural, update} from "./dom.js";
import {drafts} from "./drafts.js";
import {live, Task} from "./live.js";
import {foldersOf, go, route} from "./route.js";

/**
 * @typedef {object} Pages an open folder, or a search
 * @property {string[]} starts of the pages up to the current one
 * @property {import("./api.js").Listing} [listing]
 * @property {number} [before] the revision of the previous listing, to highlight changes
 * @property {string} [error]
 *
 * @typedef {object} Row
 * @property {string} id
 * @property {number} level
 * @property {import("./api.js").Entry} [entry]
 * @property {string} text
 * @property {boolean} [changed]
 * @property {() => void} [turn] shows another page
 */

const tree = byId("tree"), searchBox = inputById("search"), inValues = inputById("in-values");

/** @type {Map<string, Pages>} */
const open = new Map([["", {starts: [""]}]]);
/** @type {Pages | undefined} */
let found;
/** @type {Row[]} */
let rows = [];
let cursor = ""; // the row that Tab leads to
let shownRevision = 0;
let revealing = false; // the selected key has yet to be brought into view

const task = new Task(signal => found ? loadSearch(found, signal) : loadTree(signal), render);

/** @param {Pages} search */
function partial(search) {
  return Boolean(search.listing?.next) || search.starts.length > 1;
}

/**
 * @param {Pages} pages
 * @param {() => Promise<import("./api.js").Listing>} read
 * @param {AbortSignal} signal
 */
async function fill(pages, read, signal) {
  try {
    const listing = await read();
    Object.assign(pages, {before: pages.listing?.revision, listing, error: undefined});
  } catch (error) {
    const failure = failureOf(error);
    if (signal.aborted || failure.kind === "unavailable") throw failure;
    Object.assign(pages, {listing: undefined, error: failure.message});
  }
  render();
}

/**
 * @param {Pages} search
 * @param {AbortSignal} signal
 */
function loadSearch(search, signal) {
  const request = {key: searchBox.value, values: inValues.checked, from: search.starts.at(-1), revision: shownRevision};
  return fill(search, () => call("search", request, signal), signal);
}

/** @param {AbortSignal} signal */
async function loadTree(signal) {
  await loadFolder("", signal);
  if (revealing) tree.querySelector("[aria-selected=true]")?.scrollIntoView({block: "nearest"});
  revealing = false;
}

/**
 * @param {string} prefix
 * @param {AbortSignal} signal
 */
async function loadFolder(prefix, signal) {
  const pages = open.get(prefix);
  if (!pages) return;
  const first = !pages.listing;
  const read = () => call("list", {key: prefix, from: pages.starts.at(-1), revision: shownRevision}, signal);
  await fill(pages, read, signal);
  const {key} = route(), child = foldersOf(key).find(folder => folder.length > prefix.length) ?? key;
  const elsewhere = pages.listing && partial(pages) && !pages.listing.entries.some(entry => entry.key === child);
  if (revealing && elsewhere && key.startsWith(prefix) && key !== prefix) {
    pages.starts = ["", child];
    await fill(pages, read, signal);
  }
  const entries = pages.listing?.entries ?? [];
  // Neither a folder's only entry nor a folder named "/" tells the user anything while it is closed.
  const lone = entries.find(entry => entry.folder && (entries.length === 1 || entry.key === "/"));
  if (first && lone && !open.has(lone.key)) open.set(lone.key, {starts: [""]});
  await Promise.all(entries.filter(entry => entry.folder).map(entry => loadFolder(entry.key, signal)));
}

/**
 * @param {Pages} pages
 * @param {string} prefix
 * @param {number} level
 * @returns {Row[]}
 */
function rowsOf(pages, prefix, level) {
  const {listing, starts} = pages, searching = pages === found;
  const turn = (/** @type {string[]} */ to) => async () => {
    Object.assign(pages, {starts: to, listing: undefined});
    cursor = (to.length > starts.length || to.length > 1 ? "previous " : "folder ") + prefix;
    revealing = false;
    render();
    await task.start();
    const {top} = tree.getBoundingClientRect();
    tree.scrollTop += (cursorElement()?.getBoundingClientRect().top ?? top) - top; // the new page fills the view
  };
  /** @type {Row[]} */
  const list = starts.length > 1 ? [{id: "previous " + prefix, level, text: "↑ Previous page", turn: turn(starts.slice(0, -1))}] : [];
  if (!listing?.entries.length && !listing?.next) {
    const empty = searching ? "No match." : shownRevision ? "No keys at this revision." : "No keys.";
    list.push({id: "message " + prefix, level, text: pages.error ?? (listing ? empty : task.trouble || "Loading…")});
  }
  for (const entry of listing?.entries ?? []) {
    const changed = (entry.modified ?? 0) > (pages.before ?? Infinity);
    list.push({id: (entry.folder ? "folder " : "key ") + entry.key, level, entry, changed, text: entry.key.slice(prefix.length)});
    const inner = entry.folder && open.get(entry.key);
    if (inner) list.push(...rowsOf(inner, entry.key, level + 1));
  }
  if (listing?.next) list.push({id: "next " + prefix, level, text: searching ? "↓ Continue the search" : "↓ Next page", turn: turn([...starts, listing.next])});
  return list;
}

export function render() {
  const {key, folder} = route(), selected = (folder ? "folder " : "key ") + key;
  const focused = tree.contains(document.activeElement), place = rows.findIndex(row => row.id === cursor);
  rows = rowsOf(found ?? /** @type {Pages} */ (open.get("")), "", 1);
  if (!rows.some(row => row.id === cursor)) cursor = (rows.find(row => row.id === selected) ?? rows[Math.max(0, Math.min(place, rows.length - 1))]).id;
  update(tree, ...rows.map(row => element(row, row.id === selected)));
  if (focused && document.activeElement !== cursorElement()) cursorElement()?.focus();
  update(byId("tree-note"), found?.listing && searchNote(found, found.listing));
  const limits = byId("limits");
  limits.hidden = !live.access?.restricted || live.access.read[0] === "all keys" && !live.access.hidden;
  update(limits, live.access?.hidden ? "This user may not read all keys, and the server does not say which. Search for a prefix to list its keys."
    : live.access?.read.length ? `This user may read only ${live.access.read.join(", ")}. Other keys are not shown or counted.` : "This user may not read any key.");
}

/**
 * @param {Pages} search
 * @param {import("./api.js").Listing} listing
 */
function searchNote(search, listing) {
  const further = search.starts.length > 1 ? "further key" : "key";
  const text = `${listing.entries.length} of ${plural(listing.searched ?? 0, further)} searched ${listing.entries.length === 1 ? "matches" : "match"}`;
  if (listing.next) return h("span", {class: "warn"}, `Partial: ${text}, at revision ${shownRevision || listing.revision}. More keys remain.`);
  return live.access?.hidden ? `${text}. Only keys with this prefix were searched.` : `${text}. The search is complete.`;
}

/**
 * @param {Row} row
 * @param {boolean} selected
 */
function element(row, selected) {
  const {entry} = row;
  return h("li", {
    role: "treeitem", "data-id": row.id, "aria-level": row.level, "--level": row.level, tabindex: row.id === cursor ? 0 : -1,
    "aria-selected": entry && String(selected), "aria-expanded": entry?.folder && String(open.has(entry.key)),
    class: row.turn ? "step" : !entry ? "message" : row.changed && "changed", onclick: () => activate(row),
  },
  !entry ? row.text : row.text ? h("span", {class: "key"}, row.text) : h("i", {class: "hint"}, "(the folder's own key)"),
  entry?.folder && h("span", {class: "count", title: plural(entry.count ?? 0, "key")}, (entry.count ?? 0).toLocaleString("en")),
  entry && !entry.folder && drafts.has(entry.key) && h("span", {class: "count warn"}, "unsaved"));
}

function cursorElement() {
  return /** @type {HTMLElement | null} */ (tree.querySelector('[tabindex="0"]'));
}

/** @param {Row | undefined} row */
function moveTo(row) {
  if (!row) return;
  cursor = row.id;
  render();
  cursorElement()?.focus();
}

/** @param {string} folder */
function toggle(folder) {
  if (!open.delete(folder)) open.set(folder, {starts: [""]});
  render();
  task.start();
}

/** @param {Row} row */
function activate(row) {
  moveTo(row);
  row.turn?.();
  if (!row.entry) return;
  const {key, folder = false} = row.entry, now = route();
  if (folder && (!open.has(key) || now.folder && now.key === key)) toggle(key);
  go({key, folder});
  if (!folder) byId("detail").scrollIntoView({block: "nearest"}); // on a narrow screen, the panel is below the tree
}

tree.addEventListener("keydown", event => {
  const i = rows.findIndex(row => row.id === cursor), row = rows[i];
  if (!row || event.altKey || event.ctrlKey || event.metaKey) return;
  const folder = row.entry?.folder ? row.entry.key : undefined, expanded = folder !== undefined && open.has(folder);
  /** @type {Record<string, () => void>} */
  const actions = {
    ArrowDown: () => moveTo(rows[i + 1]),
    ArrowUp: () => moveTo(rows[i - 1]),
    Home: () => moveTo(rows[0]),
    End: () => moveTo(rows.at(-1)),
    ArrowRight: () => expanded ? moveTo(rows[i + 1]) : folder !== undefined && toggle(folder),
    ArrowLeft: () => expanded ? toggle(folder) : moveTo(rows.slice(0, i).findLast(above => above.level < row.level)),
    Enter: () => activate(row),
    " ": () => activate(row),
  };
  if (!actions[event.key]) return;
  event.preventDefault();
  actions[event.key]();
});

let typing = 0;

function startSearch() {
  clearTimeout(typing);
  found = searchBox.value ? {starts: [""]} : undefined;
  revealing = !found;
  render();
  if (route().view === "keys") task.start();
}

searchBox.addEventListener("input", () => {
  clearTimeout(typing);
  typing = setTimeout(startSearch, 200);
});
searchBox.addEventListener("keydown", event => {
  if (event.key !== "ArrowDown") return;
  event.preventDefault();
  moveTo(rows[0]);
});
inValues.addEventListener("change", startSearch);
byId("find").addEventListener("submit", event => {
  event.preventDefault();
  startSearch();
});

/** Shows the tree at the route's revision, with the route's key in view. */
export function showTree() {
  const {key, folder, revision} = route(), id = (folder ? "folder " : "key ") + key;
  if (revision !== shownRevision) {
    shownRevision = revision;
    for (const pages of [...open.values(), found]) if (pages) pages.listing = pages.error = undefined;
  }
  for (const parent of foldersOf(key)) {
    if (!open.has(parent) && !(folder && parent === key && cursor === id)) open.set(parent, {starts: [""]});
  }
  revealing = Boolean(key) && !found && !rows.some(row => row.id === id);
  render();
  task.start();
}

export function hideTree() {
  task.stop();
}
