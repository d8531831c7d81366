"""A solution of the lab "raft" for the Python skeleton, with the design of package shortraft."""

from host import serve

MAX_ENTRIES = 64


class Node:
    def __init__(self, host, config, records):
        self.host, self.config, self.id = host, config, config["id"]
        self.members = config["members"]
        self.peers = [member for member in self.members if member != self.id]
        self.quorum = len(self.members) // 2 + 1

        # Persistent state. log[0] has the index base + 1.
        self.term, self.vote = 0, 0
        self.base, self.base_term, self.state, self.log = 0, 0, "", []

        self.role, self.commit_index, self.timer = "follower", 0, 0
        self.votes, self.next_index, self.match_index = set(), {}, {}
        self.written, self.durable, self.held = 0, 0, []
        self.round, self.confirmed, self.reads = 0, {}, []
        for record in records:
            self.replay(record)
        if self.base > 0:
            self.restore()
        self.reset_election_timer()

    def view(self):
        return {"role": self.role, "term": self.term, "vote": self.vote, "commit": self.commit_index,
                "snapshot_index": self.base, "log": self.log}

    def tick(self):
        self.timer -= 1
        if self.timer > 0:
            return
        if self.role == "leader":
            self.broadcast_entries()
        else:
            self.campaign()

    def receive(self, sender, message):
        if message["term"] > self.term:
            if self.role == "leader":
                self.reset_election_timer()
            self.role, self.reads = "follower", []
            self.store_vote(message["term"], 0)
        getattr(self, "on_" + message["type"])(sender, message)
        self.serve_reads()

    # Elections

    def reset_election_timer(self):
        self.timer = self.config["election_ticks"] + int(self.host.random * self.config["election_spread_ticks"])

    def campaign(self):
        if self.role == "leader":
            return
        self.role, self.votes = "candidate", set()
        self.store_vote(self.term + 1, self.id)
        self.reset_election_timer()
        self.send_after_sync(self.id, "vote", granted=True)
        for peer in self.peers:
            self.send_after_sync(peer, "request_vote", last_index=self.last_index(), last_term=self.term_at(self.last_index()))

    def on_request_vote(self, candidate, m):
        up_to_date = (m["last_term"], m["last_index"]) >= (self.term_at(self.last_index()), self.last_index())
        granted = m["term"] == self.term and self.vote in (0, candidate) and up_to_date
        if granted:
            self.store_vote(self.term, candidate)
            self.reset_election_timer()
        self.send_after_sync(candidate, "vote", granted=granted)

    def on_vote(self, voter, m):
        if self.role != "candidate" or m["term"] != self.term or not m["granted"]:
            return
        self.votes.add(voter)
        if len(self.votes) >= self.quorum:
            self.role = "leader"
            self.next_index = dict.fromkeys(self.members, self.last_index() + 1)
            self.match_index = dict.fromkeys(self.members, 0)
            self.confirmed = dict.fromkeys(self.members, 0)
            self.propose("")

    # Replication

    def last_index(self):
        return self.base + len(self.log)

    def term_at(self, index):
        return self.base_term if index == self.base else self.log[index - self.base - 1]["term"]

    def has_entry(self, index, term):
        return index < self.base or index <= self.last_index() and self.term_at(index) == term

    def propose(self, command):
        if self.role != "leader":
            return False
        self.store_entries(self.last_index() + 1, [{"term": self.term, "command": command}])
        self.send_after_sync(self.id, "appended", match=self.last_index())
        self.broadcast_entries()
        return True

    def broadcast_entries(self):
        self.timer = self.config["heartbeat_ticks"]
        for peer in self.peers:
            self.send_entries(peer)

    def send_entries(self, follower):
        prev = max(self.next_index[follower] - 1, self.base)
        entries = self.log[prev - self.base:prev - self.base + MAX_ENTRIES]
        self.send(follower, "append", prev_index=prev, prev_term=self.term_at(prev), entries=entries, commit=self.commit_index)
        self.next_index[follower] = prev + len(entries) + 1

    def follow(self, leader, m):
        if m["term"] < self.term:
            self.send_after_sync(leader, "rejected", retry=0)
            return False
        self.role = "follower"
        self.reset_election_timer()
        return True

    def on_append(self, leader, m):
        if not self.follow(leader, m):
            return
        prev, entries = m["prev_index"], m["entries"]
        if not self.has_entry(prev, m["prev_term"]):
            self.send_after_sync(leader, "rejected", retry=self.retry_index(prev))
            return
        for i, entry in enumerate(entries):
            if not self.has_entry(prev + 1 + i, entry["term"]):
                self.store_entries(prev + 1 + i, entries[i:])
                break
        self.commit(min(m["commit"], prev + len(entries)))
        self.send_after_sync(leader, "appended", match=prev + len(entries))

    def retry_index(self, rejected):
        if rejected > self.last_index():
            return self.last_index() + 1
        index = rejected
        while index > self.commit_index + 1 and self.term_at(index - 1) == self.term_at(rejected):
            index -= 1
        return index

    def leads(self, m):
        return self.role == "leader" and m["term"] == self.term

    def on_appended(self, member, m):
        if not self.leads(m):
            return
        self.match_index[member] = max(self.match_index[member], m["match"])
        index = self.reached_by_quorum(self.match_index)
        if index > self.commit_index and self.term_at(index) == self.term:
            self.commit(index)
        self.continue_at(member, self.next_index[member])

    def on_rejected(self, follower, m):
        if not self.leads(m):
            return
        if 0 < m["retry"] <= self.base and self.match_index[follower] < self.base:
            self.send(follower, "install", index=self.base, last_term=self.base_term, state=self.state)
            self.next_index[follower] = self.base + 1
        else:
            self.continue_at(follower, min(self.next_index[follower], m["retry"]))

    def continue_at(self, member, index):
        self.next_index[member] = max(index, self.match_index[member] + 1)
        if member != self.id and self.next_index[member] <= self.last_index():
            self.send_entries(member)

    def reached_by_quorum(self, progress):
        return sorted(progress.values())[-self.quorum]

    def commit(self, index):
        while self.commit_index < index:
            self.commit_index += 1
            self.host.apply(self.commit_index, self.log[self.commit_index - self.base - 1]["command"])

    # Persistence

    def store_vote(self, term, vote):
        self.term, self.vote = term, vote
        self.written = self.host.write({"term": term, "vote": vote})

    def store_entries(self, index, entries):
        self.log[index - self.base - 1:] = entries
        self.written = self.host.write({"index": index, "entries": entries})

    def replay(self, record):
        if "term" in record:
            self.term, self.vote = record["term"], record["vote"]
        if "base" in record:
            self.base, self.base_term, self.state, self.log = record["base"], record["base_term"], record["state"], record["log"]
        if "entries" in record:
            self.log[record["index"] - self.base - 1:] = record["entries"]

    def send(self, to, kind, **fields):
        self.host.send(to, {"type": kind, "term": self.term, **fields})

    def send_after_sync(self, to, kind, **fields):
        if self.durable == self.written:
            self.send(to, kind, **fields)
        else:
            self.held.append((self.written, to, {"type": kind, "term": self.term, **fields}))

    def synced(self, write):
        self.durable = write
        while self.held and self.held[0][0] <= write:
            self.host.send(*self.held.pop(0)[1:])

    # Snapshots

    def snapshot(self, index, state):
        self.store_snapshot(index, self.term_at(index), state, self.log[index - self.base:])

    def on_install(self, leader, m):
        if not self.follow(leader, m):
            return
        if not self.has_entry(m["index"], m["last_term"]):
            self.store_snapshot(m["index"], m["last_term"], m["state"], [])
            self.restore()
        self.send_after_sync(leader, "appended", match=m["index"])

    def store_snapshot(self, base, base_term, state, log):
        self.base, self.base_term, self.state, self.log = base, base_term, state, log
        self.written = self.host.replace(
            {"term": self.term, "vote": self.vote, "base": base, "base_term": base_term, "state": state, "log": log})

    def restore(self):
        self.host.restore(self.base, self.state)
        self.commit_index = self.base

    # Reads

    def read(self, read_id):
        if self.role != "leader":
            return False
        self.round += 1
        self.reads.append((self.round, read_id))
        for member in self.members:
            self.send(member, "confirm", round=self.round)
        return True

    def on_confirm(self, leader, m):
        if m["term"] == self.term:
            self.send(leader, "confirmed", round=m["round"])

    def on_confirmed(self, member, m):
        if self.leads(m):
            self.confirmed[member] = max(self.confirmed[member], m["round"])

    def serve_reads(self):
        if not self.reads or self.term_at(self.commit_index) != self.term:
            return
        while self.reads and self.reads[0][0] <= self.reached_by_quorum(self.confirmed):
            self.host.serve_read(self.reads.pop(0)[1])


if __name__ == "__main__":
    serve(Node, majorities=True)
