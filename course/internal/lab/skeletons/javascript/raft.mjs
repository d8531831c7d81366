// Your Raft. HANDOUT.md describes the stages, and host.mjs has the methods of the host. console.log writes to the trace.

import {serve} from "./host.mjs";

/** @import {Config, Host, Message, View} from "./host.mjs" */

/** One member of a cluster, from a start until the next crash. Keep all state in this object. */
class Node {
  // Stage 1: election

  /**
   * Starts the member. An election timeout is config.election_ticks + Math.floor(host.random * config.election_spread_ticks).
   * @param {Host} host
   * @param {Config} config
   * @param {any[]} records the member's durable records, oldest first
   */
  constructor(host, config, records) {
    throw new Error("not written yet: constructor");
  }

  /** Reports that one tick has passed. */
  tick() {
    throw new Error("not written yet: tick");
  }

  /**
   * Delivers an object that a member has passed to host.send.
   * @param {number} from
   * @param {Message} message
   */
  receive(from, message) {
    throw new Error("not written yet: receive");
  }

  /** Starts an election at once, unless the member is the leader. */
  campaign() {
    throw new Error("not written yet: campaign");
  }

  /**
   * Shows the member's state to the grader and the explorer, after every call. For example:
   * {role: "follower", term: 2, vote: 3, commit: 1, snapshot_index: 0, log: [{term: 1, command: ""}]}
   * @returns {View}
   */
  view() {
    throw new Error("not written yet: view");
  }

  // Stage 2: replication

  /**
   * Offers a client's command.
   * @param {string} command
   * @returns {boolean} whether the member accepts the command
   */
  propose(command) {
    throw new Error("not written yet: propose");
  }

  // Stage 3: persistence

  /**
   * Reports that the write with this number and all earlier writes are durable.
   * @param {number} write
   */
  synced(write) {
    throw new Error("not written yet: synced");
  }

  // Stage 4: snapshots

  /**
   * Provides the state machine's state after the entry at index, the last entry that the member has applied.
   * @param {number} index
   * @param {string} state
   */
  snapshot(index, state) {
    throw new Error("not written yet: snapshot");
  }

  // Stage 5: reads

  /**
   * Offers a client's read.
   * @param {number} id
   * @returns {boolean} whether the member accepts the read
   */
  read(id) {
    throw new Error("not written yet: read");
  }
}

serve(Node, {majorities: true});
