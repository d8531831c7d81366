"""Connects your Client and Machine to the grader, as SPECIFICATION.md describes. You need not change this file."""

import base64
import collections
import json
import signal
import sys
import traceback
import types
from typing import Any, NamedTuple


class Operation(NamedTuple):
    """One call of the application. Its result is the value that the key had before the operation."""

    kind: str  # "get", "put" or "append"
    key: str
    value: str  # "" in a get


class Entry(NamedTuple):
    """A committed request. Every member gets the same entries in the same order."""

    index: int  # the position in the log; Raft's own entries leave gaps
    time: int  # the leader's clock in milliseconds; it can go back by 1,000 after a change of the leader
    request: str


class Host:
    """A client's network, timer and application. No method blocks or calls the client."""

    def __init__(self) -> None:
        self._now = 0

    def send(self, member: int, request: str) -> None:
        """Asks a member to add a request to the log. The member responds with the result of Machine.apply."""
        _effects.append({"do": "send", "to": _need(member, int, "the member"), "request": _need(request, str, "the request")})

    def query(self, member: int, request: str) -> None:
        """Asks a member to confirm that it is the leader, and then to respond with the result of Machine.query."""
        _effects.append({"do": "query", "to": _need(member, int, "the member"), "request": _need(request, str, "the request")})

    def set_timer(self, ms: float) -> None:
        """Replaces the client's only timer. Client.timeout is called once, after ms milliseconds; 0 stops the timer."""
        if 0 < ms < 1:
            raise ValueError(f"the time is {ms}; give the time in milliseconds")
        _effects.append({"do": "set_timer", "ms": int(min(ms, 2**53))})

    def now(self) -> int:
        """Returns the milliseconds since the client's creation."""
        return self._now

    def finish(self, result: str) -> None:
        """Ends the current operation with its result."""
        _effects.append({"do": "finish", "result": _need(result, str, "the result")})

    def finish_unknown(self) -> None:
        """Ends the current write without a result. The write may take effect once, or never."""
        _effects.append({"do": "finish_unknown"})


_replies, sys.stdout = sys.stdout.buffer, sys.stderr  # the grader shows the last printed lines of a failure
_effects: list[dict[str, Any]] = []
_clients: dict[int, tuple[Any, Host]] = {}
_machines: dict[int, Any] = {}


def _need(value: Any, kind: type, name: str) -> Any:
    if not isinstance(value, kind):
        raise TypeError(f"{name} is of type {type(value).__name__}, but must be of type {kind.__name__}")
    return value


def _call(target: Any, method: str, *arguments: Any) -> Any:
    """Takes the method from the class, so that an attribute such as self.timeout doesn't hide the method."""
    return getattr(type(target), method)(target, *arguments)


def _size(machine: Any) -> int:
    """Counts the numbers and characters that a machine refers to."""
    size, seen, waiting = 0, set(), [machine]
    while waiting:
        value = waiting.pop()
        if isinstance(value, (str, bytes, bytearray)):
            size += len(value)
        elif value is None or isinstance(value, (int, float)):
            size += 1
        elif id(value) not in seen and not callable(value) and not isinstance(value, types.ModuleType):
            seen.add(id(value))
            if isinstance(value, dict):
                waiting += [*value.keys(), *value.values()]
            elif isinstance(value, (list, tuple, set, frozenset, collections.deque)):
                waiting += value
            waiting += getattr(value, "__dict__", {}).values()
            waiting += [getattr(value, name, None) for name in getattr(value, "__slots__", ())]
    return size


def _serve_client(client_class: type, call: str, line: dict[str, Any]) -> dict[str, Any]:
    _effects.clear()
    if call == "new_client":
        host = Host()
        _clients[line["client"]] = client_class(host, line["id"], line["members"]), host
        return {"effects": _effects}
    client, host = _clients[line["client"]]
    host._now = line["now"]
    if call == "begin":
        _call(client, call, Operation(line["kind"], line["key"], line["value"]))
    elif call == "timeout":
        _call(client, call)
    else:
        _call(client, call, line["from"], line["response" if call == "receive" else "request"])
    return {"effects": _effects}


def _serve_machine(machine_class: type, call: str, line: dict[str, Any]) -> dict[str, Any]:
    if call == "new_machine":
        _machines[line["machine"]] = machine_class()
        return {}
    machine = _machines[line["machine"]]
    if call == "size":
        return {"size": _size(machine)}
    if call == "snapshot":
        return {"snapshot": base64.b64encode(_need(_call(machine, call), bytes, "the result")).decode()}
    if call == "restore":
        _call(machine, call, base64.b64decode(line["snapshot"]))
        return {}
    argument = Entry(line["index"], line["time"], line["request"]) if call == "apply" else line["request"]
    return {"response": _need(_call(machine, call, argument), str, "the result")}


def _crash(error: BaseException) -> str:
    """Returns the error's message, and its traceback without the leading frames of this file."""
    frames = error.__traceback__
    while frames and frames.tb_frame.f_code.co_filename == __file__:
        frames = frames.tb_next
    summary = f"{type(error).__name__}: {error}".splitlines()[0]
    return summary + "\n" + ("".join(traceback.format_exception(type(error), error, frames)) if frames else "")


def serve(client_class: type, machine_class: type) -> None:
    """Replies to the grader's calls until stdin ends."""
    # The grader interrupts a call that hangs, and shows the traceback.
    signal.signal(getattr(signal, "SIGBREAK", signal.SIGINT), signal.default_int_handler)
    decode, encode = json.JSONDecoder().raw_decode, json.JSONEncoder(separators=(",", ":")).encode
    for text in sys.stdin.buffer:
        line, _ = decode(text.decode())
        try:
            if line["call"] == "hello":
                reply = {"name": "my-service"}
            elif "client" in line:
                reply = _serve_client(client_class, line["call"], line)
            else:
                reply = _serve_machine(machine_class, line["call"], line)
        except (Exception, SystemExit) as error:
            reply = {"crash": _crash(error)}
        _replies.write(encode({"seq": line["seq"], **reply}).encode() + b"\n")
        _replies.flush()
