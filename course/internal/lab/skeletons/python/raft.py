"""Your Raft. HANDOUT.md describes the stages, and host.py has the methods of the host. print writes to the trace."""

from host import serve


class Node:
    """One member of a cluster, from a start until the next crash. Keep all state in this object."""

    # Stage 1: election

    def __init__(self, host, config, records):
        """Starts the member. records holds its durable records, oldest first.

        config has "id", "members", "election_ticks", "election_spread_ticks" and "heartbeat_ticks". An election
        timeout is config["election_ticks"] + int(host.random * config["election_spread_ticks"]).
        """
        raise NotImplementedError("not written yet: __init__")

    def tick(self):
        """Reports that one tick has passed."""
        raise NotImplementedError("not written yet: tick")

    def receive(self, sender, message):
        """Delivers a dict that a member has passed to host.send."""
        raise NotImplementedError("not written yet: receive")

    def campaign(self):
        """Starts an election at once, unless the member is the leader."""
        raise NotImplementedError("not written yet: campaign")

    def view(self):
        """Shows the member's state to the grader and the explorer, after every call. Returns a dict such as

            {"role": "follower", "term": 2, "vote": 3, "commit": 1, "snapshot_index": 0,
             "log": [{"term": 1, "command": ""}]}

        "vote" is 0 without a vote. "log" has the entries after "snapshot_index". Replace an entry instead of changing
        its fields, because host.py finds changes by comparing the log with a shallow copy.
        """
        raise NotImplementedError("not written yet: view")

    # Stage 2: replication

    def propose(self, command):
        """Offers a client's command, which is a string. Returns True if the member accepts the command, or else False."""
        raise NotImplementedError("not written yet: propose")

    # Stage 3: persistence

    def synced(self, write):
        """Reports that the write with this number and all earlier writes are durable."""
        raise NotImplementedError("not written yet: synced")

    # Stage 4: snapshots

    def snapshot(self, index, state):
        """Provides the state machine's state after the entry at index, the last entry that the member has applied."""
        raise NotImplementedError("not written yet: snapshot")

    # Stage 5: reads

    def read(self, read_id):
        """Offers a client's read. Returns True if the member accepts the read, or else False."""
        raise NotImplementedError("not written yet: read")


if __name__ == "__main__":
    serve(Node, majorities=True)
