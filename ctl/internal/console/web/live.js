// Keeps the visible data current, and reports when it is not. See the package comment for why the page polls.

import {call, failureOf} from "./api.js";
import {byId} from "./dom.js";
import {route} from "./route.js";

const pollEvery = 500; // milliseconds
const staleAfter = 3000;

export const live = {
  revision: 0,
  /** @type {import("./api.js").Access | undefined} */
  access: undefined,
  timed: false, // the cluster records times and authors
  readOnly: true, // until the process has said otherwise
  silence: "The console's process does not respond.", // the text for a poll without a response
  commands: {put: "", compact: ""}, // to paste, with the console's connection flags
  servedAt: 0, // when the last successful poll began
  alarmFreeAt: 0, // when the last survey began that found no alarm
};

/** Counts the events that change the results of reads, but not the revision: compactions, and the ends of outages. */
let upheavals = 0;

/** @type {Set<Task>} */
const tasks = new Set();

/** Returns a string that changes whenever a read of unchanged keys could have a different result. */
export function viewStamp() {
  return JSON.stringify([upheavals, live.access, live.timed]);
}

/** Returns a string that changes whenever a read could have a different result. */
export function storeStamp() {
  return live.revision + viewStamp();
}

/**
 * Returns a stamp that changes at an interval.
 * @param {number} milliseconds
 */
export function every(milliseconds) {
  return () => String(Math.floor(Date.now() / milliseconds));
}

/** Loads a part of the page, and loads it again when its stamp has changed or the cluster did not respond. */
export class Task {
  /** @type {AbortController | undefined} */
  #running;
  #stamp = "";
  #restUntil = 0;
  /** Why the last load got no response, or "". */
  trouble = "";
  /** The oldest revision that the last load has shown, or 0. The poll watches for the compaction of that revision. */
  oldest = 0;

  /**
   * @param {(signal: AbortSignal) => Promise<void>} load
   * @param {(failure: import("./api.js").Failure) => void} fail shows a failure
   * @param {() => string} stamp returns "" for data that is not kept current
   */
  constructor(load, fail, stamp = storeStamp) {
    this.load = load;
    this.fail = fail;
    this.stamp = stamp;
  }

  /** Loads now, in place of a load in progress, and keeps the data current from then on. */
  async start() {
    this.#running?.abort();
    const running = this.#running = new AbortController(), began = Date.now();
    this.#stamp = this.stamp();
    tasks.add(this);
    try {
      await this.load(running.signal);
      if (!running.signal.aborted) this.trouble = "";
    } catch (error) {
      const failure = failureOf(error);
      if (running.signal.aborted) return;
      this.trouble = failure.kind === "unavailable" ? failure.message : "";
      if (["refused", "alarm"].includes(failure.kind)) this.#stamp = ""; // the cause may pass at any time
      this.fail(failure);
    }
    if (running.signal.aborted) return;
    this.#running = undefined;
    // An expensive load must not keep a busy cluster busier.
    this.#restUntil = this.trouble ? 0 : Date.now() + Math.min(3 * (Date.now() - began), staleAfter);
  }

  stop() {
    this.#running?.abort();
    tasks.delete(this);
  }

  tick() {
    const stamp = this.stamp(), outdated = stamp && stamp !== this.#stamp;
    if (!this.#running && Date.now() >= this.#restUntil && (this.trouble || outdated)) this.start();
  }
}

let confirmed = 0; // when a quorum last confirmed the revision
let trouble = "";
let shown = Date.now(); // when the page last became visible; a hidden page doesn't poll

async function readPulse() {
  const began = Date.now(), past = [...tasks].filter(task => task.oldest).sort((a, b) => a.oldest - b.oldest).at(0);
  const {revision, access, compacted, timed} = await call("revision", {selected: route().key, revision: past?.oldest});
  Object.assign(live, {revision, access, timed, servedAt: began});
  if (past && compacted) past.oldest = 0;
  if (compacted || trouble) upheavals++;
}

async function poll() {
  if (!document.hidden) {
    try {
      await readPulse();
      confirmed = Date.now();
      trouble = "";
    } catch (error) {
      trouble = failureOf(error).message;
    }
    tick();
  }
  setTimeout(poll, pollEvery);
}

function tick() {
  if (document.hidden) return;
  tasks.forEach(task => task.tick());
  const late = Date.now() - Math.max(confirmed, shown) > staleAfter && live.silence;
  const why = trouble || late || [...tasks].find(task => task.trouble)?.trouble;
  const current = Date.now() - confirmed <= staleAfter;
  const fresh = byId("fresh"), stale = byId("stale");
  fresh.className = why ? "bad" : current ? "live" : "";
  fresh.textContent = why ? "Stale" : current ? `Live · revision ${live.revision}` : "Connecting…";
  const since = confirmed && (trouble || late) ? `Stale since ${new Date(confirmed).toLocaleTimeString()} (revision ${live.revision}). ` : "Stale. ";
  const text = why ? since + why : "";
  stale.hidden = !why;
  if (stale.textContent !== text) stale.textContent = text; // a screen reader announces each assignment
}

/** Forgets the failures from before the page was hidden, because their causes may have passed. */
function resume() {
  if (document.hidden) return;
  shown = Date.now();
  if (trouble) upheavals++;
  trouble = "";
  for (const task of [...tasks].filter(task => task.trouble)) {
    task.trouble = "";
    task.start();
  }
  tick();
}

export function startPolling() {
  poll();
  setInterval(tick, pollEvery);
  document.addEventListener("visibilitychange", resume);
}

/** Reloads everything visible, after a change by this page. */
export function reloadAll() {
  tasks.forEach(task => task.start());
}
