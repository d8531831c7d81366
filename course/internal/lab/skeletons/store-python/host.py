"""Connects your Store to the grader, as SPECIFICATION.md describes. You need not change this file."""

import binascii
import errno
import json
import sys
import traceback
from collections.abc import Callable
from typing import Any


class StoreError(Exception):
    """The engine refuses a call, for example because a file is damaged. An OSError counts as the same."""


class Compacted(StoreError):
    """A revision is below that of a compaction."""


class Future(StoreError):
    """A revision is above the store's revision."""


class Disk:
    """A directory tree whose root is ".". A failed operation of a Disk or a File raises OSError."""

    def create(self, name: str) -> File:
        """Creates and opens an empty file, or raises FileExistsError."""
        return File(_operate("create", name=name)["file"])

    def open(self, name: str) -> File:
        """Opens a file for reading and writing, or raises FileNotFoundError."""
        return File(_operate("open", name=name)["file"])

    def list(self, directory: str = ".") -> list[str]:
        """Returns the sorted names in a directory."""
        return _operate("list", name=directory)["names"]

    def rename(self, old: str, new: str) -> None:
        """Renames a file, and atomically replaces any file with the new name. Open files stay usable.

        Only a file from the same directory may replace an open file.
        """
        _operate("rename", name=old, to=new)

    def remove(self, name: str) -> None:
        """Removes a file, or raises FileNotFoundError."""
        _operate("remove", name=name)

    def mkdir(self, directory: str) -> None:
        """Durably creates a directory and its parents, unless they exist."""
        _operate("mkdir", name=directory)

    def sync_dir(self, directory: str = ".") -> None:
        """Makes the names in a directory durable."""
        _operate("sync_dir", name=directory)


class File:
    """An open file. A with statement closes the file; garbage collection does not."""

    def __init__(self, number: int) -> None:
        self._number, self._engine = number, _engines

    def read(self, offset: int, size: int) -> bytes:
        """Returns size bytes, or fewer at the end of the file."""
        result = _exchange(b',"disk":"read","raw":true,"file":%d,"offset":%d,"size":%d' % (self._number, offset, size))
        return _requests.read(result["size"])

    def write(self, offset: int, data: bytes) -> None:
        """Writes to the page cache. A gap after the end of the file is filled with zeros."""
        for start in range(0, len(data), _WRITE_MAX):
            text = _text(data[start : start + _WRITE_MAX])
            _exchange(b',"disk":"write","file":%d,"offset":%d,"data":"%b"' % (self._number, offset + start, text))

    def size(self) -> int:
        """Returns the size in bytes."""
        return _operate("size", file=self._number)["size"]

    def truncate(self, size: int) -> None:
        """Sets the size."""
        _operate("truncate", file=self._number, size=size)

    def allocate(self, size: int) -> None:
        """Extends a shorter file with zeros."""
        _operate("allocate", file=self._number, size=size)

    def sync(self) -> None:
        """Makes the content and the size durable, but not the name."""
        _exchange(b',"disk":"sync","file":%d' % self._number)

    def close(self) -> None:
        """Closes the file without a sync."""
        if self._engine == _engines:  # garbage collection may end a with statement in a generator of an earlier engine
            _operate("close", file=self._number)

    def __enter__(self) -> File:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


_WRITE_MAX = 8 << 20  # keeps a line below the grader's limit
_replies, sys.stdout = sys.stdout.buffer, sys.stderr  # the grader shows the last printed lines of a failure
_requests = open(sys.stdin.fileno(), "rb", buffering=1 << 16, closefd=False)
_decode = json.JSONDecoder().raw_decode
_encode = json.JSONEncoder(separators=(",", ":")).encode
_bytes = binascii.a2b_base64
_seq = _engines = 0


def _text(data: bytes) -> bytes:
    return binascii.b2a_base64(data, newline=False)


def _receive() -> dict[str, Any]:
    global _seq
    request = _decode(_requests.readline().decode() or sys.exit())[0]
    _seq = request["seq"]
    return request


def _fields(**fields: Any) -> bytes:
    """Encodes the fields that follow "seq". Frequent and long lines are formatted directly, which is faster."""
    return b"," + _encode(fields)[1:-1].encode()


def _send(fields: bytes) -> None:
    _replies.write(b'{"seq":%d%b}\n' % (_seq, fields))
    _replies.flush()


def _operate(operation: str, **fields: Any) -> dict[str, Any]:
    return _exchange(_fields(disk=operation, **fields))


def _exchange(fields: bytes) -> dict[str, Any]:
    _send(fields)
    result = _receive()
    if "error" in result:
        raise OSError(getattr(errno, result["error"]), result["message"])
    return result


def _refusal(error: Exception) -> dict[str, Any]:
    if isinstance(error, (Compacted, Future)):
        return {"error": "compacted" if isinstance(error, Compacted) else "future"}
    # Many errors are expected, so this traceback omits the source lines, which are slow to find.
    frames = [f'  File "{f.f_code.co_filename}", line {line}, in {f.f_code.co_name}' for f, line in traceback.walk_tb(error.__traceback__)]
    return {"error": "\n".join([_summary(error), "Traceback (most recent call last):", *frames])}


def _summary(error: Exception) -> str:
    return f"{type(error).__name__}: {error}".replace("\n", " ")


def _get(store: Any, key: bytes, revision: int) -> bytes:
    try:
        value = store.get_at(key, revision) if revision else store.get(key)
    except (StoreError, OSError) as error:
        return _encode(_refusal(error)).encode()
    return b"{}" if value is None else b'{"value":"%b"}' % _text(value)


def serve(store_class: Callable[[Disk, int], Any]) -> None:
    """Replies to the grader's calls until stdin ends."""
    global _engines
    store: Any = None
    while True:
        request = _receive()
        call = request["call"]
        reply = b""
        try:
            if call == "hello":
                reply = _fields(name="my-store")
            elif call == "open":
                _engines += 1
                store = store_class(Disk(), request["random"])
            elif call == "commit":
                store.commit([[(_bytes(k), None if v is None else _bytes(v)) for k, v in w] for w in request["writes"]])
            elif call == "compact":
                store.compact(request["revision"])
            elif call == "revision":
                reply = _fields(revision=store.revision())
            else:
                reply = b',"results":[%b]' % b",".join([_get(store, _bytes(key), revision) for key, revision in request["reads"]])
        except (StoreError, OSError) as error:
            reply = _fields(**_refusal(error))
        except Exception as error:
            reply = _fields(crash=f"{_summary(error)}\n{traceback.format_exc()}")
        _send(reply)
