// A solution of the lab "raft" for the JavaScript skeleton. It has the same messages as ../pythonraft/raft.py.

import {serve} from "./host.mjs";

const maxEntries = 64;

class Node {
  // Persistent state. log[0] has the index base + 1.
  term = 0; vote = 0; base = 0; baseTerm = 0; state = ""; log = [];

  role = "follower"; commitIndex = 0; votes = new Set(); nextIndex = new Map(); matchIndex = new Map();
  written = 0; durable = 0; held = []; round = 0; confirmed = new Map(); reads = [];

  constructor(host, config, records) {
    Object.assign(this, {host, config, id: config.id, quorum: Math.floor(config.members.length / 2) + 1});
    this.peers = config.members.filter(member => member !== this.id);
    for (const record of records) {
      if (record.entries) this.replaceFrom(record.index, record.entries);
      else Object.assign(this, record);
    }
    if (this.base > 0) this.restore();
    this.resetElectionTimer();
  }

  view() {
    return {role: this.role, term: this.term, vote: this.vote, commit: this.commitIndex, snapshot_index: this.base, log: this.log};
  }

  tick() {
    if (--this.timer > 0) return;
    if (this.role === "leader") this.broadcastEntries();
    else this.campaign();
  }

  receive(from, m) {
    if (m.term > this.term) {
      if (this.role === "leader") this.resetElectionTimer();
      [this.role, this.reads] = ["follower", []];
      this.storeVote(m.term, 0);
    }
    this["on_" + m.type](from, m);
    if (this.reads.length > 0 && this.termAt(this.commitIndex) === this.term) {
      while (this.reads.length > 0 && this.reads[0].round <= this.reachedByQuorum(this.confirmed)) this.host.serveRead(this.reads.shift().id);
    }
  }

  // Elections

  resetElectionTimer() { this.timer = this.config.election_ticks + Math.floor(this.host.random * this.config.election_spread_ticks); }

  campaign() {
    if (this.role === "leader") return;
    [this.role, this.votes] = ["candidate", new Set()];
    this.storeVote(this.term + 1, this.id);
    this.resetElectionTimer();
    this.sendAfterSync(this.id, "vote", {granted: true});
    for (const peer of this.peers) this.sendAfterSync(peer, "request_vote", {last_index: this.lastIndex, last_term: this.termAt(this.lastIndex)});
  }

  on_request_vote(candidate, m) {
    const upToDate = (m.last_term - this.termAt(this.lastIndex) || m.last_index - this.lastIndex) >= 0;
    const granted = m.term === this.term && [0, candidate].includes(this.vote) && upToDate;
    if (granted) {
      this.storeVote(this.term, candidate);
      this.resetElectionTimer();
    }
    this.sendAfterSync(candidate, "vote", {granted});
  }

  on_vote(voter, m) {
    if (this.role !== "candidate" || m.term !== this.term || !m.granted || this.votes.add(voter).size < this.quorum) return;
    const each = value => new Map(this.config.members.map(member => [member, value]));
    [this.role, this.nextIndex, this.matchIndex, this.confirmed] = ["leader", each(this.lastIndex + 1), each(0), each(0)];
    this.propose("");
  }

  // Replication

  get lastIndex() { return this.base + this.log.length; }
  termAt(index) { return index === this.base ? this.baseTerm : this.log[index - this.base - 1].term; }
  hasEntry(index, term) { return index < this.base || index <= this.lastIndex && this.termAt(index) === term; }
  leads(m) { return this.role === "leader" && m.term === this.term; }
  reachedByQuorum(progress) { return [...progress.values()].sort((a, b) => a - b).at(-this.quorum); }

  propose(command) {
    if (this.role !== "leader") return false;
    this.storeEntries(this.lastIndex + 1, [{term: this.term, command}]);
    this.sendAfterSync(this.id, "appended", {match: this.lastIndex});
    this.broadcastEntries();
    return true;
  }

  broadcastEntries() {
    this.timer = this.config.heartbeat_ticks;
    this.peers.forEach(peer => this.sendEntries(peer));
  }

  sendEntries(follower) {
    const prev = Math.max(this.nextIndex.get(follower) - 1, this.base);
    const entries = this.log.slice(prev - this.base, prev - this.base + maxEntries);
    this.send(follower, "append", {prev_index: prev, prev_term: this.termAt(prev), entries, commit: this.commitIndex});
    this.nextIndex.set(follower, prev + entries.length + 1);
  }

  follow(leader, m) {
    if (m.term < this.term) {
      this.sendAfterSync(leader, "rejected", {retry: 0});
      return false;
    }
    this.role = "follower";
    this.resetElectionTimer();
    return true;
  }

  on_append(leader, m) {
    if (!this.follow(leader, m)) return;
    const prev = m.prev_index;
    if (!this.hasEntry(prev, m.prev_term)) {
      let retry = Math.min(prev, this.lastIndex + 1);
      while (prev <= this.lastIndex && retry > this.commitIndex + 1 && this.termAt(retry - 1) === this.termAt(prev)) retry--;
      this.sendAfterSync(leader, "rejected", {retry});
      return;
    }
    const first = m.entries.findIndex((entry, i) => !this.hasEntry(prev + 1 + i, entry.term));
    if (first >= 0) this.storeEntries(prev + 1 + first, m.entries.slice(first));
    this.commit(Math.min(m.commit, prev + m.entries.length));
    this.sendAfterSync(leader, "appended", {match: prev + m.entries.length});
  }

  on_appended(member, m) {
    if (!this.leads(m)) return;
    this.matchIndex.set(member, Math.max(this.matchIndex.get(member), m.match));
    const index = this.reachedByQuorum(this.matchIndex);
    if (index > this.commitIndex && this.termAt(index) === this.term) this.commit(index);
    this.continueAt(member, this.nextIndex.get(member));
  }

  on_rejected(follower, m) {
    if (!this.leads(m)) return;
    if (m.retry > 0 && m.retry <= this.base && this.matchIndex.get(follower) < this.base) {
      this.send(follower, "install", {index: this.base, last_term: this.baseTerm, state: this.state});
      this.nextIndex.set(follower, this.base + 1);
    } else {
      this.continueAt(follower, Math.min(this.nextIndex.get(follower), m.retry));
    }
  }

  continueAt(member, index) {
    this.nextIndex.set(member, Math.max(index, this.matchIndex.get(member) + 1));
    if (member !== this.id && this.nextIndex.get(member) <= this.lastIndex) this.sendEntries(member);
  }

  commit(index) {
    while (this.commitIndex < index) this.host.apply(++this.commitIndex, this.log[this.commitIndex - this.base - 1].command);
  }

  // Persistence

  storeVote(term, vote) {
    Object.assign(this, {term, vote, written: this.host.write({term, vote})});
  }

  replaceFrom(index, entries) { this.log.splice(index - this.base - 1, Infinity, ...entries); }

  storeEntries(index, entries) {
    this.replaceFrom(index, entries);
    this.written = this.host.write({index, entries});
  }

  send(to, type, fields) { this.host.send(to, {type, term: this.term, ...fields}); }

  sendAfterSync(to, type, fields) {
    if (this.durable === this.written) this.send(to, type, fields);
    else this.held.push({write: this.written, to, message: {type, term: this.term, ...fields}});
  }

  synced(write) {
    for (this.durable = write; this.held.length > 0 && this.held[0].write <= write; this.held.shift()) this.host.send(this.held[0].to, this.held[0].message);
  }

  // Snapshots

  snapshot(index, state) { this.storeSnapshot({base: index, baseTerm: this.termAt(index), state, log: this.log.slice(index - this.base)}); }

  on_install(leader, m) {
    if (!this.follow(leader, m)) return;
    if (!this.hasEntry(m.index, m.last_term)) {
      this.storeSnapshot({base: m.index, baseTerm: m.last_term, state: m.state, log: []});
      this.restore();
    }
    this.sendAfterSync(leader, "appended", {match: m.index});
  }

  storeSnapshot(fields) {
    Object.assign(this, fields, {written: this.host.replace({term: this.term, vote: this.vote, ...fields})});
  }

  restore() {
    this.host.restore(this.base, this.state);
    this.commitIndex = this.base;
  }

  // Reads

  read(id) {
    if (this.role !== "leader") return false;
    this.reads.push({round: ++this.round, id});
    this.config.members.forEach(member => this.send(member, "confirm", {round: this.round}));
    return true;
  }

  on_confirm(leader, m) { if (m.term === this.term) this.send(leader, "confirmed", {round: m.round}); }
  on_confirmed(member, m) { if (this.leads(m)) this.confirmed.set(member, Math.max(this.confirmed.get(member), m.round)); }
}

serve(Node, {majorities: true});
