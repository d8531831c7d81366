// The view of clients, busy keys, and slow and failed requests. The figures are those of "holdfast top".

import {call} from "./api.js";
import {banner, byId, bytes, count, h, inputById, plural, roughDuration, update} from "./dom.js";
import {every, Task} from "./live.js";
import {Table} from "./table.js";

/** @import {BusyKey, Client, Identity, LoggedRequest, ReportedKey} from "./api.js" */

const list = byId("client-list"), grouping = inputById("grouping");
const phases = /** @type {const} */ (["queue", "quorum", "disk", "apply", "response", "reader"]);

/** @type {Table<Client>} */
const clients = new Table({
  id: "client-table", title: "Clients", empty: "No client has sent a request.", first: 10, rowId: idOf, details: clientDetails,
  columns: [
    {head: "Client", value: nameOf, cell: c => [nameOf(c), h("span", {class: "hint"}, c.library)]},
    {head: "~Work/s", value: c => c.per_second.estimated_work_seconds, bar: time},
    {head: "Errors/s", value: c => c.per_second.errors, bar: count, bad: true},
    {head: "Requests/s", value: c => c.per_second.requests, bar: count},
    {head: "In/s", value: c => c.per_second.bytes_in, bar: bytes},
    {head: "Out/s", value: c => c.per_second.bytes_out, bar: bytes},
    {head: "Wait/s", value: c => c.per_second.wait_seconds, bar: time},
    {head: "Connections", value: c => c.connections, bar: count},
    {head: "Watchers", value: c => c.watchers, bar: count},
    {head: "Lag", value: c => c.watch_lag_revisions, bar: count},
    {head: "Leases granted", value: c => c.total.leases_granted, bar: count},
  ],
});

/** @type {Table<BusyKey>} */
const keys = new Table({
  id: "busy-keys", title: "Busiest keys (estimated)", empty: "No request for a key was observed.", first: 10, rowId: k => k.method + k.is_prefix + k.key,
  columns: [
    {head: "Key or prefix*", value: k => k.key, cell: k => [keyView(k), k.is_prefix && "*"]},
    {head: "Method", value: k => k.method},
    {head: "~Work/s", value: k => k.work_seconds_per_second, bar: time},
    {head: "~Requests/s", value: k => k.requests_per_second, bar: count},
    {head: "~Bytes/s", value: k => k.bytes_per_second, bar: bytes},
    {head: "Recent client", value: k => nameOf(k.recent_client)},
  ],
});

const slow = requestTable("slow", [
  {head: "Time", value: r => phases.reduce((sum, phase) => sum + r[`${phase}_ns`] / 1e9, 0), bar: time},
  {head: "Mostly", value: r => phases.reduce((a, b) => r[`${b}_ns`] > r[`${a}_ns`] ? b : a)},
]);
const failed = requestTable("failed", [{head: "Error", value: r => r.error ?? "", cell: r => [h("span", {class: "bad"}, r.error)]}]);

const task = new Task(async signal => {
  const top = await call("top", {by: grouping.value}, signal);
  update(list,
    h("p", {class: "hint"}, `Observed at ${top.members.join(", ")} for ${top.interval_seconds} s, at ${new Date().toLocaleTimeString()}. ~ marks estimates. The lists of keys and failures omit the console's own probes.`),
    ...top.unavailable.map(m => banner("warn", `The clients of ${m.member} are unavailable: ${m.error}`)),
    ...(top.notices ?? []).map(notice => banner("warn", notice)),
    top.more_clients > 0 && banner("warn", `Partial: the table omits ${plural(top.more_clients, "less active client")}. Group by user or host.`),
    clients.view(top.clients), keys.view(top.estimated_keys), slow.view(top.slow), failed.view(top.failed));
}, failure => {
  update(list, banner(failure.kind === "unavailable" ? "bad" : "note", failure.message));
  if (failure.kind !== "unavailable") hideClients(); // each further attempt would be a failed request in a member's log
}, every(1000));

/**
 * @param {string} kind
 * @param {import("./table.js").Column<LoggedRequest>[]} columns after the client
 * @returns {Table<LoggedRequest>}
 */
function requestTable(kind, columns) {
  return new Table({
    id: kind + "-requests", title: `Latest ${kind} requests`, empty: `No member reports a ${kind} request.`, first: 10,
    rowId: r => r.member + idOf(r.client) + r.method + r.error,
    details: r => [r.client.library, phases.map(phase => `${phase} ${time(r[`${phase}_ns`] / 1e9)}`).join(", "), r.error].map(text => text && h("p", {}, text)),
    columns: [
      {head: "Client", value: r => nameOf(r.client)},
      ...columns,
      {head: "Age", value: r => r.age_ns, cell: r => [roughDuration(r.age_ns / 1e9)]},
      {head: "Member", value: r => r.member},
      {head: "Method", value: r => r.method},
      {head: "Key", value: r => r.key, cell: r => [keyView(r)]},
      {head: "Count", value: r => r.count, bar: count},
    ],
  });
}

/** @param {Client} c */
function clientDetails({per_second: rate, total, recent_method: method, watched}) {
  return [
    h("p", {}, `Per second: ${count(rate.connects)} new connections, ${count(rate.leases_granted)} leases granted, ${count(rate.leases_renewed)} renewed.`),
    h("p", {}, `Since the members started: ${plural(total.requests, "request")}, ${plural(total.errors, "error")}, ${bytes(total.bytes_in)} in, ${bytes(total.bytes_out)} out.`),
    method && h("p", {}, "Recent method: ", method), watched && h("p", {}, "Latest watch: ", keyView(watched)),
  ];
}

/** @param {Identity} client */
function idOf(client) {
  return JSON.stringify([client.host, client.port, client.user, client.library]);
}

/** @param {Identity} client */
function nameOf({user, host, port}) {
  const address = !port ? host : host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
  return [user, address].filter(Boolean).join("@") || "(no user)";
}

/** @param {ReportedKey} k */
function keyView(k) {
  return h("code", {}, k.key, k.key_truncated && "…");
}

/** @param {number} seconds */
function time(seconds) {
  return seconds < 1 ? `${count(seconds * 1000)} ms` : `${count(seconds)} s`;
}

export function showClients() {
  update(list, h("p", {class: "empty"}, "Observing the clients…"));
  task.start();
}

export function hideClients() {
  task.stop();
}

grouping.addEventListener("change", showClients);
