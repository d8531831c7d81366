"""Connects your Node to the simulator, as SPECIFICATION.md describes. You need not change this file."""

import argparse
import collections
import enum
import functools
import json
import signal
import sys

_encode = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode


class Host:
    """A member's network, disk and state machine. No method blocks.

    Messages and records are copied as JSON, so tuples return as lists, and the keys of a dict as strings.
    """

    def __init__(self):
        self.random = 0.0  # a number in [0, 1) that is new in each call
        self._effects = []
        self._writes = 0
        self._view = {}
        self._log = []

    def send(self, to, message):
        """Sends a dict with a string "type" at once, even if earlier writes are not durable yet."""
        self._effects.append(_encode({"do": "send", "to": to, "message": message}))

    def write(self, record):
        """Appends a record to the disk, and returns the number that Node.synced will report."""
        return self._store("write", record)

    def replace(self, record):
        """Is like write, but the record atomically replaces all earlier records."""
        return self._store("replace", record)

    def apply(self, index, command):
        """Passes a committed command to the state machine."""
        self._effects.append(_encode({"do": "apply", "index": index, "command": command}))

    def restore(self, index, state):
        """Replaces the state machine with a state that any member's Node.snapshot has received."""
        self._effects.append(_encode({"do": "restore", "index": index, "state": state}))

    def serve_read(self, read_id):
        """Responds to a read from the current state of the state machine."""
        self._effects.append(_encode({"do": "serve_read", "id": read_id}))

    def _store(self, kind, record):
        self._effects.append(_encode({"do": kind, "record": record}))
        self._writes += 1
        return self._writes

    def _changes(self, view):
        """Returns the view with only the entries that the simulator lacks, or None if nothing has changed."""
        view = dict(view)
        log = list(view.pop("log", ()))
        if view == self._view and log == self._log:
            return None
        base = view.get("snapshot_index", 0)
        discarded = base - self._view.get("snapshot_index", 0)
        known = self._log[discarded:] if discarded >= 0 else []
        same = min(len(known), len(log))
        if log[:same] != known[:same]:
            same = next(i for i in range(same) if log[i] != known[i])
        self._view, self._log = view, log
        entries = [{"term": e["term"], "command": e["command"]} for e in log[same:]]
        return {**view, "last_index": base + len(log), "entries": entries}


class _Opaque(Exception):
    """A value has state that _dump can't read."""


@functools.cache
def _is_plain(kind):
    """Reports whether the objects of a class keep all their state in __dict__."""
    return not any(c.__new__ is not object.__new__ or getattr(c, "__slots__", ()) for c in kind.__mro__)


def _dump(value, seen):
    """Returns the whole state of a value as text. seen numbers the objects so far, so the text shows shared objects."""
    kind = type(value)
    if value is None or kind in (int, str, bool, float, bytes) or isinstance(value, enum.Enum):
        return repr(value)
    if kind is Host:
        return "host"
    if id(value) in seen:
        return f"@{seen[id(value)]}"
    if not isinstance(value, tuple):
        seen[id(value)] = len(seen)
    if isinstance(value, dict):
        parts = [f"{_dump(key, seen)}:{_dump(item, seen)}" for key, item in value.items()]
    elif isinstance(value, (list, tuple, set, frozenset, collections.deque)):
        parts = [_dump(item, seen) for item in value]
    elif hasattr(value, "__dict__") and _is_plain(kind):
        parts = []
    else:
        raise _Opaque
    parts += [f"{name}={_dump(item, seen)}" for name, item in getattr(value, "__dict__", {}).items()]
    return f"{kind.__name__}({','.join(parts)})"


_ITEMS_SHOWN = 10


def _brief(value: object, depth: int = 4) -> object:
    """Abbreviates a value for the trace. A long list keeps its length and its last items."""
    if isinstance(value, enum.Enum):
        return value.name
    if value is None or isinstance(value, int):
        return value
    if isinstance(value, (str, bytes, bytearray)) and len(value) > 40:
        return f"{value[:16]!s}... ({len(value)} long)"
    if isinstance(value, (str, bytes, bytearray, float)):
        return str(value)
    if depth == 0 or callable(value):
        return type(value).__name__
    if isinstance(value, dict):
        if len(value) > 2 * _ITEMS_SHOWN:
            return {"length": len(value)}
        return {str(key): _brief(item, depth - 1) for key, item in value.items()}
    if isinstance(value, (list, tuple, set, frozenset, collections.deque)):
        items = [_brief(item, depth - 1) for item in list(value)[-_ITEMS_SHOWN:]]
        omitted = len(value) - len(items)
        return {"length": len(value), **dict(enumerate(items, omitted))} if omitted else items
    # Class attributes are included, because a student may take them for the object's own.
    shared = {name: item for name, item in vars(type(value)).items() if isinstance(item, (list, dict, set)) and name[:2] != "__"}
    slots = {name: getattr(value, name, None) for name in getattr(value, "__slots__", ())}
    return {name: _brief(item, depth - 1) for name, item in {**shared, **slots, **getattr(value, "__dict__", {})}.items()
            if not isinstance(item, Host) and not (isinstance(item, dict) and "tick_us" in item)}


_ARGUMENTS = {
    "tick": (),
    "receive": ("from", "message"),
    "propose": ("command",),
    "synced": ("write",),
    "campaign": (),
    "snapshot": ("index", "state"),
    "read": ("id",),
}


def _perform(request, members, node_class, stop):
    """Performs a call, and returns the fields of its reply after "seq"."""
    call, member = request["call"], request["node"]
    if call == "discard":
        del members[member]
        return ""
    if call == "start":
        members[member] = Host(), None
    host, node = members[member]
    if call == "variables":
        return ',"dump":' + _encode(_brief(node))
    if call == "dump":
        try:
            return ',"dump":' + _encode(_dump(node, {}))
        except (_Opaque, RecursionError):
            return ""
    host.random, fields = request["random"], ""
    if request["seq"] == stop:
        breakpoint()  # step into the call of the node below
    if call == "start":
        node = node_class(host, request["config"], request["records"])
        members[member] = host, node
    else:
        result = getattr(node, call)(*[request[name] for name in _ARGUMENTS[call]])
        if call in ("propose", "read"):
            fields = ',"accepted":' + _encode(result)
    try:
        view = host._changes(node.view())
    except Exception:
        print(f"The error is in Node.view or in its result, after the call {call}.")
        raise
    if view:
        fields += ',"view":' + _encode(view)
    if host._effects:
        fields += f',"effects":[{",".join(host._effects)}]'
        host._effects.clear()
    return fields


def serve(node_class, name="my-raft", **options):
    """Replies to the simulator's calls until stdin ends. options are further fields of the reply to "hello"."""
    parser = argparse.ArgumentParser(allow_abbrev=False)
    parser.add_argument("--replay", type=argparse.FileType("rb"), metavar="FILE", help="read the calls that holdfast lab trace --calls has saved")
    parser.add_argument("--break", type=int, dest="stop", metavar="CALL", help="enter the debugger before the call with this number")
    arguments, _ = parser.parse_known_args()
    # The simulator interrupts a call that hangs, and shows the traceback.
    signal.signal(getattr(signal, "SIGBREAK", signal.SIGINT), signal.default_int_handler)
    replies, sys.stdout = sys.stdout.buffer, sys.stderr  # print writes to the trace
    features = ["view", "dump", "variables"] + [f for f in ("campaign", "snapshot", "read") if hasattr(node_class, f)]
    decode, members = json.JSONDecoder().raw_decode, {}
    for line in arguments.replay or sys.stdin.buffer:
        request, _ = decode(line.decode())
        if request["call"] == "hello":
            reply = _encode({"seq": request["seq"], "name": name, "features": features, **options})
        else:
            try:
                reply = f'{{"seq":{request["seq"]}{_perform(request, members, node_class, arguments.stop)}}}'
            except SystemExit as error:  # Python prints no traceback for an exit
                raise RuntimeError("the code ended the program") from error
        replies.write(reply.encode() + b"\n")
        replies.flush()
