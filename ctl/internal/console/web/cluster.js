// The view of the members. Every state and diagnosis comes from the code of "holdfast status".

import {call} from "./api.js";
import {banner, byId, bytes, figure, gauge, h, nearQuota, table, update} from "./dom.js";
import {hasNotice, healthOf, showHealth, showUnknownHealth} from "./health.js";
import {every, Task} from "./live.js";

/** @typedef {import("./api.js").Member} Member */

const view = byId("cluster");

const task = new Task(async signal => {
  const overview = await call("cluster", {}, signal);
  const members = (overview.members ?? []).sort((a, b) => nameOf(a).localeCompare(nameOf(b), "en", {numeric: true}));
  const findings = overview.findings ?? [], alarms = overview.alarms ?? [], links = overview.links ?? [];
  const leader = members.filter(m => m.role === "leader").sort((a, b) => (b.term ?? 0) - (a.term ?? 0))[0];
  const responding = members.filter(m => m.responds).length;
  const fullest = members.filter(m => m.db_bytes).sort((a, b) => usage(b) - usage(a))[0];
  const health = healthOf(overview);
  showHealth(health);
  update(view,
    h("div", {id: "health", role: "status"}, overview.verdict ? banner("bad", h("b", {}, "Unhealthy: "), overview.verdict)
      : banner(health.tone || "note", h("b", {}, health.sentence))),
    h("div", {class: "figures"},
      figure("leader", "Leader", leader ? nameOf(leader) : "none", !leader, leader && `term ${leader.term}`),
      figure("responding", "Members responding", `${responding} of ${members.length}`, responding < members.length),
      figure("size", "Size", fullest ? bytes(sizeOf(fullest)) : "unknown", fullest && usage(fullest) >= nearQuota,
        fullest?.quota ? `${(100 * usage(fullest)).toFixed(1)}% of the ${bytes(fullest.quota)} quota` : undefined),
      figure("alarms", "Alarms", alarms.join(", ") || (responding ? "none" : "unknown"), alarms.length > 0)),
    findings.length > 0 && h("div", {id: "findings", class: "stack"}, ...findings.map(findingView)),
    h("div", {id: "members"}, table(["Member", "Role", "State", "Term", "Revision", "Lag", "Size", "Fsync p99", "Commit p99", "Release"], members.map(memberRow))),
    links.length > 0 && h("div", {id: "links", class: "card"}, h("span", {class: "hint"}, "Links"), ...links.map(linkView)),
    overview.events && h("div", {id: "events", class: "card"}, h("p", {class: "hint"}, "Events"), ...overview.events.map(line => h("p", {}, line))),
    h("p", {id: "surveyed", class: "hint"}, `Surveyed at ${new Date().toLocaleTimeString()}. Lag is the number of log entries that a member has yet to apply, compared with the most advanced member.`,
      " Fsync and commit latency cover the last five minutes; a commit is a write of the member's own clients.",
      members.some(m => m.used_bytes !== undefined) && " Size counts against the quota; holdfast status adds 20 KiB, the size of etcd's empty file."));
}, failure => {
  showUnknownHealth(failure);
  update(view, h("div", {id: "health", role: "status"}, banner("note", h("b", {}, "The cluster's health is unknown. "), failure.message)));
}, every(1000));

/** @param {Member} m */
function usage(m) {
  return m.quota ? sizeOf(m) / m.quota : 0;
}

/**
 * Returns the size that counts against the quota, which the view of space shows too. For etcd, that is the file's size.
 * @param {Member} m
 */
function sizeOf(m) {
  return m.used_bytes ?? m.db_bytes ?? 0;
}

/** @param {Member} m */
function nameOf(m) {
  return m.name || m.id || m.endpoint;
}

/** @param {import("./api.js").Finding} finding */
function findingView(finding) {
  return h("div", {class: "finding banner " + (finding.problem ? "bad" : "warn")},
    h("h3", {}, finding.headline), h("p", {}, finding.cause), h("p", {}, h("b", {}, "Next step: "), finding.next));
}

/** @param {import("./api.js").Link} link */
function linkView(link) {
  const tone = link.state === "direct" ? "good" : link.state === "down" ? "bad" : "warn";
  return h("span", {}, link.name, " ", h("b", {class: tone}, link.state),
    link.measurements && h("span", {class: "hint"}, link.measurements));
}

/**
 * @param {Member} m
 * @param {number} _index
 * @param {Member[]} members
 */
function memberRow(m, _index, members) {
  const priority = members.some(other => other.leader_priority) ? [h("span", {class: "hint"}, `leader priority ${m.leader_priority ?? "not reported"}`)] : [];
  return {id: m.endpoint + m.id, cells: [
    [h("b", {}, nameOf(m)), h("span", {class: "hint"}, m.endpoint), h("span", {class: "hint"}, m.id), ...priority],
    [m.role === "leader" ? h("span", {class: "badge accent"}, m.role) : m.role],
    [h("span", {class: m.state === "ok" ? "good" : "bad"}, m.state)],
    [String(m.term ?? "–")],
    [String(m.revision ?? "–")],
    [m.lag === undefined ? "–" : m.lag.toLocaleString("en")],
    m.term ? [bytes(sizeOf(m)), ...m.quota ? [` of ${bytes(m.quota)}`, gauge(usage(m), usage(m) >= nearQuota)] : []] : ["–"],
    latencyCell(m.sync_latency, hasNotice(m, "disk-slow")),
    latencyCell(m.commit_latency, false),
    [m.release || h("span", {title: "Unknown: the member is down, or runs etcd"}, "–")],
  ]};
}

/**
 * @param {import("./api.js").Latency | undefined} latency
 * @param {boolean} slow
 */
function latencyCell(latency, slow) {
  if (!latency) return [h("span", {title: "No recent write, or the member doesn't report its latency"}, "–")];
  return [h("span", {class: slow ? "warn" : ""}, milliseconds(latency.p99_seconds), slow && ", slow disk"),
    h("span", {class: "hint"}, `median ${milliseconds(latency.median_seconds)}`)];
}

/** @param {number} seconds */
function milliseconds(seconds) {
  return `${(1000 * seconds).toFixed(seconds < 0.01 ? 1 : 0)}\u00a0ms`;
}

export function showCluster() {
  update(view, h("p", {class: "empty"}, "Querying the members…"));
  task.start();
}

export function hideCluster() {
  task.stop();
}
