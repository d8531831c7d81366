"""Solves the lab "service" with the sessions of Ongaro's dissertation, §6.3."""

import json

from host import serve

RETRY_MS = 200
SESSION_MS = 20_000


class Client:
    def __init__(self, host, client_id, members):
        self.host, self.members = host, members
        self.member = 1
        self.session = self.op = self.pending = None
        self.number = 0  # grows with each new request, also across sessions

    def begin(self, op):
        self.op = op
        self.number += 1
        if self.session is None and op.kind != "get":
            self.pending = {"number": self.number, "kind": "register"}
        else:
            self.pending = {"number": self.number, "session": self.session, **op._asdict()}
        self.transmit()

    def transmit(self):
        send = self.host.query if self.pending["kind"] == "get" else self.host.send
        send(self.member, json.dumps(self.pending))
        self.host.set_timer(RETRY_MS)

    def timeout(self):
        self.member = self.member % self.members + 1
        self.transmit()

    def refused(self, member, request):
        if member == self.member and json.loads(request) == self.pending:
            self.timeout()

    def receive(self, member, response):
        r = json.loads(response)
        if self.pending is None or r["number"] != self.number:
            return
        self.pending = None
        self.host.set_timer(0)
        if "session" in r:
            self.session = r["session"]
            self.begin(self.op)
        elif "value" in r:
            self.host.finish(r["value"])
        else:
            self.session = None
            self.host.finish_unknown()


class Machine:
    def __init__(self):
        self.values = {}
        self.sessions = {}

    def apply(self, entry):
        self.sessions = {name: s for name, s in self.sessions.items() if entry.time - s["active"] <= SESSION_MS}
        r = json.loads(entry.request)
        if r["kind"] == "register":
            name = str(entry.index)
            self.sessions[name] = {"number": 0, "value": "", "active": entry.time}
            return json.dumps({"number": r["number"], "session": name})
        s = self.sessions.get(r["session"])
        if s is None:
            return json.dumps({"number": r["number"]})
        s["active"] = entry.time
        if r["number"] > s["number"]:
            s["number"] = r["number"]
            s["value"] = self.values.get(r["key"], "")
            self.values[r["key"]] = r["value"] if r["kind"] == "put" else s["value"] + r["value"]
        return json.dumps({"number": s["number"], "value": s["value"]})

    def query(self, request):
        r = json.loads(request)
        return json.dumps({"number": r["number"], "value": self.values.get(r["key"], "")})

    def snapshot(self):
        return json.dumps([self.values, self.sessions], sort_keys=True).encode()

    def restore(self, snapshot):
        self.values, self.sessions = json.loads(snapshot)


if __name__ == "__main__":
    serve(Client, Machine)
