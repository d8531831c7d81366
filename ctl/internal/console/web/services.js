// The view of locks, elections, services and leases.

import {call} from "./api.js";
import {confirmRevoke} from "./dialogs.js";
import {banner, byId, count, duration, gauge, h, inputById, plural, roughDuration, update} from "./dom.js";
import {every, live, Task} from "./live.js";
import {link} from "./route.js";
import {Table} from "./table.js";

/**
 * @typedef {import("./api.js").Lease} Lease
 * @typedef {import("./api.js").LeasedKey} LeasedKey
 * @typedef {import("./api.js").Lock} Lock
 * @typedef {{name: string, instances: LeasedKey[]}} Service
 */

const list = byId("service-list"), prefix = inputById("service-prefix");
let loaded = false;

/** @type {Map<string, {when: number, kind: string}>} when each lock last had a holder; a lock that is often free stays in its place */
const held = new Map();
const rememberFor = 10000; // milliseconds

/** @type {Map<string, Lease>} */
let leaseById = new Map();

/** @type {Table<Lock>} */
const lockTable = new Table({
  id: "locks", title: "Locks and elections", empty: "No lock or election was found.", first: 50, rowId: lock => lock.name, details: lockDetails,
  columns: [
    {head: "Name", value: lock => lock.name, cell: lock => [h("code", {}, lock.name.replace(/(.)\/$/, "$1")),
      lock.kind !== "lock" && h("span", {class: "hint"}, lock.kind === "key" ? "lock, by its name" : "election or service")]},
    {head: "Holder", value: holderOf, cell: lock => [holderOf(lock) || h("span", {class: "hint"}, lock.count || lock.note ? "unknown" : "none")]},
    {head: "Age", value: ({queue: [holder]}) => holder?.started ? (Date.now() - Date.parse(holder.started)) / 1000 : 0, bar: roughDuration},
    {head: "Waiters", value: lock => Math.max(lock.count - 1, 0), bar: count},
  ],
});

/** @type {Table<Service>} */
const serviceTable = new Table({
  id: "registrations", title: "Services and other keys with leases", empty: "No other key with a lease was found.", first: 50,
  rowId: service => service.name, details: service => service.instances.map(instanceView),
  columns: [
    {head: "Name", value: service => service.name, cell: service => [h("code", {}, service.name)]},
    {head: "Instances", value: service => service.instances.length, bar: count},
    {head: "Next expiry", value: service => nextToExpire(service)?.remaining ?? 0, cell: service => [timeLeft(nextToExpire(service))]},
  ],
});

/** @type {Table<Lease>} */
const leaseTable = new Table({
  id: "leases", title: "Leases", empty: "No lease was found.", first: 10, rowId: lease => lease.id,
  columns: [
    {head: "Keys", value: lease => lease.keys[0]?.key ?? "", cell: lease => [...lease.keys.map(k => keyLink(k.key)),
      h("span", {class: "hint"}, lease.more ? lease.keys.length ? "and more" : "too many to list" : !lease.keys.length && "none")]},
    {head: "Remaining", value: lease => lease.remaining, cell: lease => [timeLeft(lease)]},
    {head: "Lease", value: lease => lease.id, cell: lease => [lease.id, " ", revokeButton(lease.id)]},
  ],
});

const task = new Task(async signal => {
  held.forEach(({when}, name) => Date.now() - when > rememberFor && held.delete(name));
  const {leases, locks, notes} = await call("services", {key: prefix.value, locks: [...held.keys()]}, signal);
  for (const lock of locks) {
    const earlier = held.get(lock.name);
    if (lock.count || !earlier) held.set(lock.name, {when: Date.now(), kind: lock.kind});
    else lock.kind = earlier.kind; // only keys reveal the kind
  }
  leaseById = new Map(leases.map(lease => [lease.id, lease]));
  const ofLock = (/** @type {LeasedKey} */ k) =>
    k.owner !== "" || locks.some(lock => k.key === (lock.kind === "key" ? lock.name : lock.name + k.lease));
  const registered = leases.flatMap(lease => lease.keys).filter(k => !ofLock(k)).sort((a, b) => a.key < b.key ? -1 : 1);
  loaded = true;
  update(list,
    notes.length > 0 && h("div", {id: "service-notes", class: "stack"}, ...notes.map(note => banner(note.startsWith("Partial") ? "warn" : "note", note))),
    lockTable.view(locks), serviceTable.view(servicesOf(registered)), leaseTable.view(leases));
}, failure => {
  if (!loaded || failure.kind !== "unavailable") update(list, banner("bad", failure.message));
}, every(1000));

/**
 * Groups keys by their folder. An instance may be named by a URL, and a key outside any folder is its own group.
 * @param {LeasedKey[]} keys
 * @returns {Service[]}
 */
function servicesOf(keys) {
  /** @type {Map<string, Service>} */
  const services = new Map();
  for (const k of keys) {
    const name = /^(.+?\/)(\w+:\/\/.*|[^/]*)$/.exec(k.key)?.[1] ?? k.key;
    const service = services.get(name) ?? {name, instances: []};
    service.instances.push(k);
    services.set(name, service);
  }
  return [...services.values()];
}

/** @param {Service} service */
function nextToExpire(service) {
  return service.instances.flatMap(k => leaseById.get(k.lease) ?? []).sort((a, b) => a.remaining - b.remaining).at(0);
}

/** @param {LeasedKey} k */
function instanceView(k) {
  return h("div", {class: "instance", "data-id": k.key, title: `${k.value}\nsince revision ${k.created}, lease ${k.lease}`},
    h("span", {class: "excerpt"}, k.address || k.value), keyLink(k.key), timeLeft(leaseById.get(k.lease)));
}

/** @param {string} key */
function keyLink(key) {
  return h("a", {class: "key", href: link({key, folder: false, revision: 0, history: false})}, key);
}

/** @param {Lease | undefined} lease */
function timeLeft(lease) {
  return lease && h("span", {class: "time", title: "Remaining time of the lease"},
    h("span", {}, roughDuration(lease.remaining)), " ", h("span", {}, `of ${duration(lease.granted)}`),
    gauge(lease.remaining / lease.granted, lease.remaining < lease.granted / 4));
}

/**
 * Returns the holder's host, or the oldest candidate's value. Other libraries' locks store nothing, or a random ID.
 * @param {Lock} lock
 */
function holderOf({kind, queue: [holder]}) {
  return holder?.host || kind === "election" && holder?.value || "";
}

/** @param {LeasedKey} k */
function keyDetails(k) {
  return h("div", {}, k.owner || k.value, keyLink(k.key),
    h("span", {class: "hint"}, `since revision ${k.created}`, k.lease && `, lease ${k.lease}, `, timeLeft(leaseById.get(k.lease)), " ", revokeButton(k.lease)));
}

/** @param {string} lease */
function revokeButton(lease) {
  return lease && !live.readOnly && !leaseById.get(lease)?.protected && h("button", {class: "revoke", "aria-label": `Revoke the lease ${lease}`, onclick: () => confirmRevoke(lease)}, "Revoke…");
}

/** @param {Lock} lock */
function lockDetails(lock) {
  const election = lock.kind === "election";
  const place = (/** @type {number} */ i) => election ? i ? "" : "oldest" : i ? `waiter ${i}` : "holder";
  return [
    ...lock.queue.map((k, i) => h("div", {class: "contender", "data-id": k.key}, h("b", {}, place(i)), keyDetails(k))),
    !lock.count && !lock.note && h("p", {class: "hint"}, election ? "No keys." : "No holder."),
    lock.count > lock.queue.length && h("p", {class: "hint"}, `and ${plural(lock.count - lock.queue.length, election ? "more key" : "more waiter")}`),
    lock.count > 0 && !holderOf(lock) && h("p", {class: "hint"}, "Only holdfast lock records a host and a start time."),
    lock.kind === "key" && h("p", {class: "hint"}, "A single key in the folder locks/. Such a lock does not record its waiters."),
    election && h("p", {class: "hint"}, "In an election, the oldest key is the leader. Services that register under their lease IDs have the same keys."),
    lock.note && banner("note", lock.note),
  ];
}

export function showServices() {
  loaded = false;
  held.clear();
  update(list, h("p", {class: "empty"}, "Loading…"));
  task.start();
}

export function hideServices() {
  task.stop();
}

prefix.addEventListener("input", showServices);
byId("narrow").addEventListener("submit", event => event.preventDefault());
