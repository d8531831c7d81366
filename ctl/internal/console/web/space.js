// The view of the keys that fill the quota. The figures are those of "holdfast du". A scan visits every key under the
// prefix, so only the user starts a scan, even after a failure. Every text therefore describes the time of the scan.

import {call, failureOf} from "./api.js";
import {banner, byId, bytes, count, figure, h, nearQuota, plural, update} from "./dom.js";
import {live as store} from "./live.js";
import {Problem} from "./problem.js";
import {foldersOf, link, route} from "./route.js";
import {Table} from "./table.js";

/** @import {Usage, UsageRow} from "./api.js" */

const report = new Problem(byId("space-report"));
let scan = new AbortController();

/** @type {Record<string, import("./table.js").Column<UsageRow>>} */
const {name, size, live, history, keys, versions} = {
  name: {head: "Name", value: row => row.key, cell: row => [rowLink(row)]},
  size: {head: "Size", value: row => row.live_bytes + row.history_bytes, bar: bytes},
  live: {head: "Live", value: row => row.live_bytes, bar: bytes},
  history: {head: "History", value: row => row.history_bytes, bar: bytes},
  keys: {head: "Keys", value: row => row.keys, bar: count},
  versions: {head: "Versions", value: row => row.versions, bar: count},
};
const common = {empty: "No key has this prefix.", first: 10, rowId: (/** @type {UsageRow} */ row) => row.key};
const children = new Table({...common, id: "children", title: "Prefixes and keys", columns: [name, size, live, history, keys, versions]});
const largest = new Table({...common, id: "largest", title: "Largest keys", columns: [name, live]});
const mostVersions = new Table({...common, id: "most-versions", title: "Most versions", empty: "No key has several versions.", columns: [name, versions, history]});

/**
 * @param {string} folder
 * @param {string} text
 */
function prefixLink(folder, text = folder) {
  return h("a", {class: "key", href: "#space?" + new URLSearchParams({folder})}, text);
}

/** @param {UsageRow} row */
function rowLink({key, key_truncated: truncated, is_prefix: isPrefix}) {
  if (truncated) return h("code", {}, key, "…");
  return isPrefix ? prefixLink(key) : h("a", {class: "key", href: link({key, folder: false})}, key);
}

/** @param {Usage} u */
function usageView(u) {
  const part = u.quota_bytes ? u.used_bytes / u.quota_bytes : 0, time = new Date().toLocaleTimeString();
  return [
    !u.has_leader && banner("warn", `${u.member} had no leader during the scan at ${time}, so these figures may be outdated. Press Refresh to scan again.`),
    h("div", {class: "figures"},
      figure("space-used", "Size", bytes(u.used_bytes), part >= nearQuota, u.quota_bytes ? `${(100 * part).toFixed(1)}% of the ${bytes(u.quota_bytes)} quota` : "no quota"),
      figure("space-live", "Live", bytes(u.total.live_bytes), false, plural(u.total.keys, "key")),
      figure("space-history", "History", bytes(u.total.history_bytes), false, "which a compaction would free"),
      u.outside_bytes > 0 && figure("space-outside", "Outside the prefix", bytes(u.outside_bytes), false),
      figure("space-leases", "Leases", bytes(u.lease_bytes), false, plural(u.leases, "lease"))),
    children.view(u.children),
    u.other_children > 0 && banner("note", `Partial: the table omits ${plural(u.other_children, "smaller row")} with ${bytes(u.others.live_bytes + u.others.history_bytes)}.`),
    h("div", {class: "pair"}, largest.view(u.largest_keys), mostVersions.view(u.most_versions)),
    h("p", {class: "hint"}, `${u.member} scanned revision ${u.revision} at ${time}. This command would discard the history of all keys: `,
      h("code", {id: "compact"}, store.commands.compact)),
  ];
}

export async function showSpace() {
  scan.abort();
  const {signal} = scan = new AbortController(), {key} = route();
  update(byId("space-path"), prefixLink("", "All keys"),
    ...foldersOf(key).flatMap((folder, i, all) => [" › ", prefixLink(folder, folder.slice(all[i - 1]?.length))]));
  report.replace(h("p", {class: "empty"}, "Scanning…"));
  try {
    report.replace(...usageView(await call("du", {key}, signal)));
  } catch (error) {
    const failure = failureOf(error);
    if (signal.aborted) return;
    if (["denied", "unsupported"].includes(failure.kind)) report.replace(banner("note", failure.message));
    else report.show(`The scan at ${new Date().toLocaleTimeString()} failed.`, failure);
  }
}

export function hideSpace() {
  report.replace();
  scan.abort();
}

byId("rescan").onclick = showSpace;
