"""Your storage engine. HANDOUT.md describes the stages, and host.py has the methods of Disk and File."""

from host import Compacted, Disk, Future, StoreError, serve


class Store:
    """The engine, from a start until the next crash. Keep all state in this object and on the disk.

    To return an error, raise StoreError, or let an OSError of the disk pass. Any other exception is a crash.
    """

    # Stage 1: log. Stages 2, 3 and 5 add no method.

    def __init__(self, disk: Disk, random: int) -> None:
        """Open: recovers the store, or creates a store with revision 0. random has 53 new random bits in each call."""
        raise NotImplementedError("not written yet: __init__")

    def commit(self, writes: list[list[tuple[bytes, bytes | None]]]) -> None:
        """Applies the writes in order, and returns once they are durable.

        A write is an atomic list of changes (key, value). The value None deletes the key.
        """
        raise NotImplementedError("not written yet: commit")

    def revision(self) -> int:
        """Returns the number of writes that the store has applied since its creation."""
        raise NotImplementedError("not written yet: revision")

    def get(self, key: bytes) -> bytes | None:
        """Returns the key's current value, or None."""
        raise NotImplementedError("not written yet: get")

    # Stage 4: versions

    def get_at(self, key: bytes, revision: int) -> bytes | None:
        """Returns the key's value after the write with this revision, or None, or raises Compacted or Future."""
        raise NotImplementedError("not written yet: get_at")

    def compact(self, revision: int) -> None:
        """Durably gives up the reads below a revision, or raises Future. Before stage 4, it may do nothing."""


if __name__ == "__main__":
    serve(Store)
