"""A solution of the lab "store" in the manner of Bitcask: values stay on the disk, and memory has only an index.

Records are packed into one endless stream, which lies in preallocated, recycled segments. A root with two slots says
which part of the stream is valid, so a commit takes two syncs, and recovery never sees a torn record. A merge copies the
live records to the end of the stream.
"""

import struct
import zlib
from collections.abc import Iterator
from contextlib import contextmanager

from host import Compacted, Disk, File, Future, StoreError, serve

SEGMENT = 64 << 10
SPARES = 2
SLOT = 512
ROOT = struct.Struct("<QQQQQ")  # sequence, start, end, revision, compacted
HEAD = struct.Struct("<QHi")  # revision, length of the key, length of the value or -1


def seal(body: bytes, position: int) -> bytes:
    return body + struct.pack("<I", zlib.crc32(body, position + 1))


def unseal(data: bytes, position: int) -> bytes:
    if seal(data[:-4], position) != data:
        raise StoreError(f"damage at {position}")
    return data[:-4]


class Store:
    def __init__(self, disk: Disk, random: int) -> None:
        self.disk, self.failed = disk, False
        self.index: dict[bytes, list[tuple[int, int, int, bool]]] = {}  # revision, position, size, deleted
        if "root" not in disk.list():
            self.create()
        self.root = disk.open("root")
        self.read_root()
        disk.sync_dir()
        disk.sync_dir("data")
        self.files: dict[int, File] = {int(name): disk.open("data/" + name) for name in disk.list("data")}
        data, at = self.read(self.start, self.end - self.start), 0
        while at < len(data):
            _, key_size, value_size = HEAD.unpack(data[at : at + HEAD.size].ljust(HEAD.size))
            size = HEAD.size + key_size + max(value_size, 0) + 4
            self.note(unseal(data[at : at + size], self.start + at), self.start + at)
            at += size
        self.prune()

    def create(self) -> None:
        self.disk.mkdir("data")
        with self.disk.open("new") if "new" in self.disk.list() else self.disk.create("new") as f:
            f.write(0, b"".join(seal(ROOT.pack(slot, 0, 0, 0, 0), slot).ljust(SLOT) for slot in (0, 1)))
            f.sync()
        self.disk.rename("new", "root")

    def read_root(self) -> None:
        data, roots = self.root.read(0, 2 * SLOT), []
        for slot in (0, 1):
            try:
                roots.append(ROOT.unpack(unseal(data[slot * SLOT :][: ROOT.size + 4], slot)))
            except StoreError:
                pass
        if not roots:
            raise StoreError("no valid root")
        self.sequence, self.start, self.end, self.last, self.compacted = max(roots)
        self.write_root(0)  # the slot may be only in the page cache

    def write_root(self, step: int = 1) -> None:
        self.sequence += step
        slot = self.sequence % 2
        self.root.write(slot * SLOT, seal(ROOT.pack(self.sequence, self.start, self.end, self.last, self.compacted), slot))
        self.root.sync()

    def read(self, position: int, size: int) -> bytes:
        data = b""
        while len(data) < size:
            number, offset = divmod(position + len(data), SEGMENT)
            part = self.files[number].read(offset, size - len(data)) if number in self.files else b""
            if not part:
                raise StoreError(f"segment {number} is missing")
            data += part
        return data

    def note(self, body: bytes, position: int) -> None:
        revision, key_size, value_size = HEAD.unpack_from(body)
        self.index.setdefault(body[HEAD.size : HEAD.size + key_size], []).append((revision, position, len(body) + 4, value_size < 0))

    def spares(self) -> list[int]:
        return sorted(n for n in self.files if n < self.start // SEGMENT)

    def segment(self, number: int) -> File:
        if number not in self.files:
            if spares := self.spares():
                self.disk.rename(f"data/{spares[0]}", f"data/{number}")
                self.files[number] = self.files.pop(spares[0])
            else:
                self.files[number] = self.disk.create(f"data/{number}")
                self.files[number].allocate(SEGMENT)
            self.disk.sync_dir("data")
        return self.files[number]

    def append(self, bodies: list[bytes]) -> None:
        data = bytearray()
        for body in bodies:
            self.note(body, self.end + len(data))
            data += seal(body, self.end + len(data))
        while data:
            number, offset = divmod(self.end, SEGMENT)
            part = bytes(data[: SEGMENT - offset])
            self.segment(number).write(offset, part)
            self.files[number].sync()
            self.end += len(part)
            del data[: len(part)]

    def prune(self) -> None:
        for key, versions in list(self.index.items()):
            old = sum(v[0] <= self.compacted for v in versions)
            if old:
                del versions[: old if versions[old - 1][3] else old - 1]
            if not versions:
                del self.index[key]

    def merge(self) -> None:
        live = [v for versions in self.index.values() for v in versions]
        if self.end - self.start > SEGMENT + 2 * sum(v[2] for v in live):
            data, start = self.read(self.start, self.end - self.start), self.end
            self.index = {}
            self.append([unseal(data[p - self.start : p - self.start + size], p) for _, p, size, _ in live])
            self.start = start
            self.write_root()
            self.write_root()  # no slot may refer to a recycled segment
        for number in self.spares()[SPARES:]:
            self.files.pop(number).close()
            self.disk.remove(f"data/{number}")

    @contextmanager
    def changing(self) -> Iterator[None]:
        self.revision()
        self.failed = True
        yield
        self.failed = False

    def commit(self, writes: list[list[tuple[bytes, bytes | None]]]) -> None:
        with self.changing():
            self.append([
                HEAD.pack(revision, len(key), -1 if value is None else len(value)) + key + (value or b"")
                for revision, write in enumerate(writes, self.last + 1)
                for key, value in write
            ])
            self.last += len(writes)
            self.write_root()

    def revision(self) -> int:
        if self.failed:
            raise StoreError("an earlier call failed")
        return self.last

    def get(self, key: bytes) -> bytes | None:
        return self.get_at(key, self.last)

    def get_at(self, key: bytes, revision: int) -> bytes | None:
        if revision > self.revision():
            raise Future
        if revision < self.compacted:
            raise Compacted
        for written, position, size, deleted in reversed(self.index.get(key, [])):
            if written <= revision:
                return None if deleted else unseal(self.read(position, size), position)[HEAD.size + len(key) :]
        return None

    def compact(self, revision: int) -> None:
        if revision > self.revision():
            raise Future
        if revision > self.compacted:
            with self.changing():
                self.compacted = revision
                self.write_root()
                self.prune()
                self.merge()


if __name__ == "__main__":
    serve(Store)
