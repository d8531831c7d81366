"""Your service. HANDOUT.md describes the stages, and host.py has the methods of a client's host.

Requests and responses are strings, for example from json.dumps. Remember that JSON turns a dict's keys into strings.
"""

from host import Entry, Host, Operation, serve


class Client:
    """Performs the operations of one application. Keep all state in this object."""

    # Stage 1: requests

    def __init__(self, host: Host, client_id: int, members: int) -> None:
        """Creates a client. No other client ever has this client_id. The members are numbered from 1 to members."""
        raise NotImplementedError("not written yet: Client.__init__")

    def begin(self, op: Operation) -> None:
        """Starts an operation, which ends with host.finish. op has kind ("get", "put" or "append"), key and value."""
        raise NotImplementedError("not written yet: begin")

    def receive(self, member: int, response: str) -> None:
        """Delivers a machine's response."""
        raise NotImplementedError("not written yet: receive")

    def refused(self, member: int, request: str) -> None:
        """Reports that a member was not the leader when a copy of the request arrived."""
        raise NotImplementedError("not written yet: refused")

    # Stage 2: retries

    def timeout(self) -> None:
        """Reports that the time of host.set_timer has passed."""
        raise NotImplementedError("not written yet: timeout")


class Machine:
    """One member's state machine, from a start until the next crash. Keep all state in this object."""

    # Stage 1: requests

    def __init__(self) -> None:
        """Creates an empty store."""
        raise NotImplementedError("not written yet: Machine.__init__")

    def apply(self, entry: Entry) -> str:
        """Performs a committed request, and returns the response. entry has index, time and request."""
        raise NotImplementedError("not written yet: apply")

    # Stage 3: snapshots

    def snapshot(self) -> bytes:
        """Returns the whole state. Equal states must give equal bytes."""
        raise NotImplementedError("not written yet: snapshot")

    def restore(self, snapshot: bytes) -> None:
        """Replaces the whole state with any member's snapshot."""
        raise NotImplementedError("not written yet: restore")

    # Stage 4, expiry, needs no further method.

    # Stage 5: reads

    def query(self, request: str) -> str:
        """Returns the response to a request of host.query, and changes nothing."""
        raise NotImplementedError("not written yet: query")


if __name__ == "__main__":
    serve(Client, Machine)
