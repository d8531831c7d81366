// The page's location is in the URL's fragment, so the browser's back button and reload work.

/**
 * @typedef {object} Route
 * @property {string} view "keys", "services", "clients", "space" or "cluster"
 * @property {string} key the selected key or folder; "" is the top folder
 * @property {boolean} folder
 * @property {number} revision 0 for the current revision
 * @property {boolean} history the key's history is shown instead of its value
 */

/** @returns {Route} */
export function route() {
  const [view, query] = location.hash.slice(1).split("?");
  const fields = new URLSearchParams(query);
  const revision = Number(fields.get("revision"));
  return {
    view: ["services", "clients", "space", "cluster"].includes(view) ? view : "keys",
    key: fields.get("key") || (fields.get("folder") ?? ""),
    folder: !fields.get("key"),
    revision: Number.isSafeInteger(revision) && revision > 0 ? revision : 0,
    history: fields.has("history"),
  };
}

/**
 * Returns the link to the keys view with some fields of the current route changed.
 * @param {Partial<Route>} changes
 */
export function link(changes) {
  const to = {...route(), ...changes}, fields = new URLSearchParams();
  if (to.key) fields.set(to.folder ? "folder" : "key", to.key);
  if (to.revision) fields.set("revision", String(to.revision));
  if (to.history && !to.folder) fields.set("history", "1");
  return "#keys" + (fields.size ? "?" + fields.toString().replaceAll("%2F", "/") : "");
}

/** @param {Partial<Route>} changes */
export function go(changes) {
  location.hash = link(changes);
}

/**
 * Returns the folders that contain a key, from the top: "a/" and "a/b/" for "a/b/c".
 * @param {string} key
 */
export function foldersOf(key) {
  return [...key.matchAll(/\//g)].map(slash => key.slice(0, slash.index + 1));
}
