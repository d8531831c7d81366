// The view of locks, elections, services and leases.

import {call} from "./api.js";
import {banner, byId, gauge, h, inputById, plural, table, update} from "./dom.js";
import {every, Task} from "./live.js";
import {foldersOf, link} from "./route.js";

/**
 * @typedef {import("./api.js").Lease} Lease
 * @typedef {import("./api.js").LeasedKey} LeasedKey
 */

const list = byId("service-list"), prefix = inputById("service-prefix");
let loaded = false;

/** @type {Map<string, {when: number, kind: string}>} when each lock last had a holder; a lock that is often free stays in its place */
const held = new Map();
const rememberFor = 10000; // milliseconds

const task = new Task(async signal => {
  held.forEach(({when}, name) => Date.now() - when > rememberFor && held.delete(name));
  const {leases, locks, notes} = await call("services", {key: prefix.value, locks: [...held.keys()]}, signal);
  for (const lock of locks) {
    const earlier = held.get(lock.name);
    if (lock.count || !earlier) held.set(lock.name, {when: Date.now(), kind: lock.kind});
    else lock.kind = earlier.kind; // only keys reveal the kind
  }
  const leaseById = new Map(leases.map(lease => [lease.id, lease]));
  const ofLock = (/** @type {LeasedKey} */ k) =>
    k.owner !== "" || locks.some(lock => k.key === (lock.kind === "key" ? lock.name : lock.name + k.lease));
  const registered = leases.flatMap(lease => lease.keys).filter(k => !ofLock(k)).sort((a, b) => a.key < b.key ? -1 : 1);
  const services = [...Map.groupBy(registered, k => foldersOf(k.key).at(-1) ?? "")];
  loaded = true;
  update(list,
    notes.length > 0 && h("div", {id: "service-notes", class: "stack"}, ...notes.map(note => banner(note.startsWith("Partial") ? "warn" : "note", note))),
    section("locks", "Locks and elections", "No lock or election was found.",
      locks.length > 0 && h("div", {class: "cards"}, ...locks.map(lock => lockCard(lock, leaseById)))),
    section("registrations", "Services and other keys with leases", "No other key with a lease was found.",
      services.length > 0 && h("div", {class: "cards"}, ...services.map(([folder, keys]) => serviceCard(folder, keys, leaseById)))),
    section("leases", "Leases", "No lease was found.", leases.length > 0 && leaseTable(leases)));
}, failure => {
  if (!loaded || failure.kind !== "unavailable") update(list, banner("bad", failure.message));
}, every(1000));

/**
 * @param {string} id
 * @param {string} title
 * @param {string} empty
 * @param {HTMLElement | false} content
 */
function section(id, title, empty, content) {
  return h("section", {id, class: "stack"}, h("h2", {}, title), content || h("p", {class: "empty"}, empty));
}

/**
 * @param {string} key
 * @param {string} text
 * @param {boolean} folder
 */
function keyLink(key, text = key, folder = false) {
  return h("a", {class: "key", href: link({key, folder, revision: 0, history: false})}, text);
}

/** @param {number} seconds */
function duration(seconds) {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
}

/** @param {Lease | undefined} lease */
function timeLeft(lease) {
  return lease && h("span", {class: "time", title: "Remaining time of the lease"},
    `${duration(lease.remaining)} of ${duration(lease.granted)}`, gauge(lease.remaining / lease.granted, lease.remaining < lease.granted / 4));
}

/**
 * @param {import("./api.js").Lock} lock
 * @param {Map<string, Lease>} leases
 */
function lockCard(lock, leases) {
  const single = lock.kind === "key", election = lock.kind === "election";
  const contender = (/** @type {LeasedKey} */ k, /** @type {number} */ i) => h("li", {"data-id": k.key},
    election ? h("span", {class: "place hint"}, i ? "" : "oldest") :
    h("span", {class: i ? "place hint" : "place good"}, i ? `waiter ${i}` : h("b", {}, "holder")),
    h("span", {class: "who"}, keyLink(k.key, (k.owner ? k.key.slice(lock.name.length) : k.value) || k.lease || k.key), h("span", {class: "hint"}, `since revision ${k.created}`)),
    timeLeft(leases.get(k.lease)), k.owner !== "" && h("span", {class: "owner"}, k.owner));
  return h("article", {class: "card stack", "data-id": lock.name},
    h("div", {class: "bar"}, h("h3", {}, single ? keyLink(lock.name) : keyLink(lock.name, lock.name.slice(0, -1) || "/", true)),
      h("span", {class: "badge accent push"}, election ? "election or service" : single ? "lock, by its name" : "lock")),
    h("ol", {}, ...lock.queue.map(contender)),
    !lock.count && !lock.note && h("p", {class: "empty"}, election ? "No keys." : "No holder."),
    lock.count > lock.queue.length && h("p", {class: "hint"}, `and ${plural(lock.count - lock.queue.length, election ? "more key" : "more waiter")}`),
    single && h("p", {class: "hint"}, "A single key in the folder locks/. Such a lock does not record its waiters."),
    election && h("p", {class: "hint"}, "In an election, the oldest key is the leader. Services that register under their lease IDs have the same keys."),
    lock.note && banner("note", lock.note));
}

/**
 * @param {string} folder
 * @param {LeasedKey[]} keys
 * @param {Map<string, Lease>} leases
 */
function serviceCard(folder, keys, leases) {
  return h("article", {class: "card stack", "data-id": folder},
    h("div", {class: "bar"}, h("h3", {}, folder ? keyLink(folder, folder, true) : "Top level"), h("span", {class: "hint push"}, plural(keys.length, "key"))),
    h("ul", {}, ...keys.map(k => h("li", {class: "service", "data-id": k.key},
      h("span", {class: "who"}, keyLink(k.key, k.key.slice(folder.length) || k.key), h("span", {class: "hint"}, k.value)),
      timeLeft(leases.get(k.lease))))));
}

/** @param {Lease[]} leases */
function leaseTable(leases) {
  return table(["Lease", "Remaining", "Keys"], leases.map(lease => ({id: lease.id, cells: [
    [h("code", {}, lease.id)],
    [timeLeft(lease)],
    [...lease.keys.map(k => keyLink(k.key)),
      h("span", {class: "hint"}, lease.more ? lease.keys.length ? "and more" : "too many to list" : !lease.keys.length && "none")],
  ]})));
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
