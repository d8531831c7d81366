// Connects your Node to the simulator, as SPECIFICATION.md describes. You need not change this file.

import {Console} from "node:console";
import {createReadStream} from "node:fs";
import process from "node:process";
import {createInterface} from "node:readline";

/**
 * @typedef {{id: number, members: number[], election_ticks: number, election_spread_ticks: number, heartbeat_ticks: number,
 *   tick_us: number, pre_vote: boolean, check_quorum: boolean, params: Record<string, number>}} Config
 * @typedef {{type: string, [field: string]: any}} Message
 * @typedef {{term: number, command: string}} Entry
 * @typedef {{role: "follower" | "candidate" | "leader", term: number, vote: number, commit: number, leader?: number,
 *   snapshot_index?: number, log?: Entry[]}} View The vote is 0 without a vote. The log has the entries after snapshot_index.
 */

/** A member's network, disk and state machine. No method blocks. Messages and records are copied as JSON. */
export class Host {
  /** A number in [0, 1) that is new in each call. */
  random = 0;
  /** @type {string[]} */
  #effects = [];
  #writes = 0;
  #snapshotIndex = 0;
  #view = "";
  /** @type {Entry[]} */
  #log = [];

  /**
   * Sends a message at once, even if earlier writes are not durable yet.
   * @param {number} to
   * @param {Message} message
   */
  send(to, message) {
    this.#effects.push(JSON.stringify({do: "send", to, message}));
  }

  /**
   * Appends a record to the disk, and returns the number that Node.synced will report.
   * @param {any} record
   */
  write(record) {
    this.#effects.push(JSON.stringify({do: "write", record}));
    return ++this.#writes;
  }

  /**
   * Is like write, but the record atomically replaces all earlier records.
   * @param {any} record
   */
  replace(record) {
    this.#effects.push(JSON.stringify({do: "replace", record}));
    return ++this.#writes;
  }

  /**
   * Passes a committed command to the state machine.
   * @param {number} index
   * @param {string} command
   */
  apply(index, command) {
    this.#effects.push(JSON.stringify({do: "apply", index, command}));
  }

  /**
   * Replaces the state machine with a state that any member's Node.snapshot has received.
   * @param {number} index
   * @param {string} state
   */
  restore(index, state) {
    this.#effects.push(JSON.stringify({do: "restore", index, state}));
  }

  /**
   * Responds to a read from the current state of the state machine.
   * @param {number} id
   */
  serveRead(id) {
    this.#effects.push(JSON.stringify({do: "serve_read", id}));
  }

  /**
   * Ends a call, and returns the fields "effects" and "view" of its reply. Only this file calls this method.
   * @param {View} view
   */
  endCall({log = [], snapshot_index = 0, ...rest}) {
    const effects = this.#effects.length > 0 ? `,"effects":[${this.#effects.splice(0)}]` : "";
    const discarded = snapshot_index - this.#snapshotIndex;
    const known = discarded === 0 ? this.#log : discarded > 0 ? this.#log.slice(discarded) : [];
    let same = 0;
    while (same < Math.min(known.length, log.length) && known[same].term === log[same].term && known[same].command === log[same].command) {
      same++;
    }
    const entries = log.slice(same).map(({term, command}) => ({term, command}));
    known.length = same;
    entries.forEach(entry => known.push(entry));
    const view = {...rest, snapshot_index, last_index: snapshot_index + log.length};
    const previous = this.#view;
    [this.#view, this.#log, this.#snapshotIndex] = [JSON.stringify(view), known, snapshot_index];
    return previous === this.#view && entries.length === 0 ? effects : `${effects},"view":${JSON.stringify({...view, entries})}`;
  }
}

/** Opaque is thrown for a value with state that dump can't read. */
class Opaque extends Error {}

/**
 * Returns the whole state of a value as text.
 * @param {any} value
 * @param {Map<object, number>} seen numbers the objects so far, so that the text shows shared objects
 * @returns {string}
 */
function dump(value, seen) {
  if (typeof value === "function" || typeof value === "symbol") throw new Opaque();
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value !== "object" || value === null) return String(value);
  if (value instanceof Host) return "host";
  if (seen.has(value)) return `@${seen.get(value)}`;
  seen.set(value, seen.size);
  for (let p = Object.getPrototypeOf(value); p !== null; p = Object.getPrototypeOf(p)) {
    // Private fields and most built-in classes hide their state.
    if (![Object, Array, Map, Set].includes(p.constructor) && /\.#|\[native code]/.test(String(p.constructor))) throw new Opaque();
  }
  const items = value instanceof Map ? [...value] : value instanceof Set ? [...value].entries() : [];
  const parts = [...items, ...Object.entries(value)].map(([key, item]) => `${dump(key, seen)}:${dump(item, seen)}`);
  return `${value.constructor?.name}(${parts})`;
}

const itemsShown = 10;

/**
 * Abbreviates a value for the trace. A long list keeps its length and its last items.
 * @param {any} value
 * @returns {unknown}
 */
function brief(value, depth = 4) {
  if (typeof value === "string") return value.length > 40 ? `${value.slice(0, 16)}... (${value.length} long)` : value;
  if (value === null || typeof value === "boolean" || Number.isFinite(value)) return value;
  if (typeof value !== "object") return typeof value === "function" ? "function" : String(value);
  if (value instanceof Host || "tick_us" in value && depth < 4) return undefined;
  if (depth === 0) return "object";
  if (ArrayBuffer.isView(value)) return {length: value.byteLength};
  if (Array.isArray(value) || value instanceof Set) {
    const all = [...value], items = all.slice(-itemsShown).map(item => brief(item, depth - 1)), omitted = all.length - items.length;
    return omitted ? {length: all.length, ...Object.fromEntries(items.map((item, i) => [omitted + i, item]))} : items;
  }
  const fields = value instanceof Map ? [...value] : Object.entries(value);
  if (fields.length > 2 * itemsShown && depth < 4) return {length: fields.length};
  return Object.fromEntries(fields.map(([name, item]) => [name, brief(item, depth - 1)]));
}

/** Returns the argument that follows a flag, if the command line has that flag. @param {string} name */
const flag = name => process.argv.includes(name) ? process.argv[process.argv.indexOf(name) + 1] : undefined;

/** The file that holdfast lab trace --calls has saved, and the number of the call before which a debugger stops. */
const replay = flag("--replay"), stop = Number(flag("--break"));

/** @type {Record<string, string[]>} */
const argumentsOf = {
  tick: [], receive: ["from", "message"], propose: ["command"], synced: ["write"], campaign: [], snapshot: ["index", "state"], read: ["id"],
};

/** @typedef {new (host: Host, config: Config, records: any[]) => {view(): View}} NodeClass */

/**
 * Performs a call, and returns the fields of its reply after "seq".
 * @param {any} request
 * @param {Map<number, any>} members
 * @param {NodeClass} Node
 */
function perform(request, members, Node) {
  const {call} = request;
  // eslint-disable-next-line no-debugger
  if (request.seq === stop) debugger; // step into the call of the node below
  if (call === "start") {
    const host = Object.assign(new Host(), {random: request.random});
    const node = new Node(host, request.config, request.records);
    members.set(request.node, {host, node});
    return host.endCall(node.view());
  }
  if (call === "discard") {
    members.delete(request.node);
    return "";
  }
  const {host, node} = members.get(request.node);
  if (call === "variables") return `,"dump":${JSON.stringify(brief(node))}`;
  if (call === "dump") {
    try {
      return `,"dump":${JSON.stringify(dump(node, new Map()))}`;
    } catch (error) {
      if (error instanceof Opaque || error instanceof RangeError) return "";
      throw error;
    }
  }
  host.random = request.random;
  const result = node[call](...argumentsOf[call].map(name => request[name]));
  const accepted = call === "propose" || call === "read" ? `,"accepted":${JSON.stringify(result ?? null)}` : "";
  return accepted + host.endCall(node.view());
}

/**
 * Replies to the simulator's calls until stdin ends.
 * @param {NodeClass} Node
 * @param {object} options further fields of the reply to "hello"
 */
export function serve(Node, options = {}) {
  globalThis.console = new Console(process.stderr); // console.log writes to the trace
  const features = ["view", "dump", "variables", ...["campaign", "snapshot", "read"].filter(feature => feature in Node.prototype)];
  const members = new Map();
  createInterface({input: replay ? createReadStream(replay) : process.stdin}).on("line", (/** @type {string} */ line) => {
    const request = JSON.parse(line);
    const reply = request.call === "hello"
      ? JSON.stringify({seq: request.seq, name: "my-raft", features, ...options})
      : `{"seq":${request.seq}${perform(request, members, Node)}}`;
    process.stdout.write(reply + "\n");
  });
}
