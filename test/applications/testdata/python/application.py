"""The applications of python-etcd3. application.go defines the commands and reports.

The library connects to one member, logs in once, and resumes no watch.
"""

import itertools
import os
import sys
import threading
import time
from collections.abc import Callable

import etcd3
import grpc
from etcd3.exceptions import ConnectionFailedError, ConnectionTimeoutError

TTL, ATTEMPT, WORK_INTERVAL = 30, 5, 1  # seconds
PASSWORD, CERTIFICATES = sys.argv[1:]

finish = threading.Event()
output = threading.Lock()


def repeat[T](request: Callable[[], T]) -> T:
    """Sends an idempotent request until its outcome is known, as the manual's examples do."""
    while True:
        try:
            return request()
        except (ConnectionFailedError, ConnectionTimeoutError):
            pass
        except grpc.RpcError as error:
            if error.code() != grpc.StatusCode.UNAVAILABLE and "deadline exceeded" not in error.details().lower():
                raise
        time.sleep(0.1)


def describe(error: BaseException) -> str:
    if isinstance(error, grpc.RpcError):
        return f"{error.code().name}: {error.details()}"
    return describe(error.__context__) if error.__context__ else repr(error)


class Application:
    def __init__(self, name: str, use: str, role: str, key: str, urls: str) -> None:
        self.id, self.use, self.role, self.key = name, use, role, key
        host, port = urls.split(",")[0].split("//")[1].split(":")
        options = {"user": "app", "password": PASSWORD} if PASSWORD else {}
        if CERTIFICATES:
            for option, file in {"ca_cert": "ca.crt", "cert_cert": "app.crt", "cert_key": "app.key"}.items():
                options[option] = os.path.join(CERTIFICATES, file)
        self.client = repeat(lambda: etcd3.client(host, port, timeout=60, **options))
        self.client.timeout = ATTEMPT
        # gRPC refuses call credentials without TLS. The library also sends the token as metadata.
        self.client.call_credentials = self.client.watcher._credentials = None
        self.ops = self.client.transactions
        self.put: threading.Thread | None = None

    def spawn(self, call: str, work: Callable[[], None]) -> threading.Thread:
        def run() -> None:
            try:
                work()
            except Exception as error:
                self.exit(f"stopped {call}: {describe(error)}")

        thread = threading.Thread(target=run)
        thread.start()
        return thread

    def run(self) -> None:
        if self.use == "lock":
            self.rounds(lambda _: self.take_turn())
        else:
            self.report("watching 1")
            self.client.add_watch_prefix_callback(self.key, self.saw, start_revision=1)
            self.rounds(self.write_version)
            if self.put:
                self.put.join()
        self.report("done")

    def report(self, *words: object) -> None:
        with output:
            print(self.id, *words, flush=True)

    def exit(self, report: str) -> None:
        self.report(report)
        self.client.close()

    def rounds(self, work: Callable[[str], None]) -> None:
        """Calls work at intervals, and a last time after the command finish."""
        for n in itertools.count():
            last = finish.is_set()
            work(f"{self.id}-{n}")
            self.report("ready")
            if last:
                return
            finish.wait(WORK_INTERVAL)

    def commit(self, key: str, created: int, puts: dict[str, str]) -> bool:
        """Writes puts if key was created at this revision."""
        ops = [self.ops.put(*pair) for pair in puts.items()]
        return bool(repeat(lambda: self.client.transaction([self.ops.create(key) == created], ops, []))[0])

    def saw(self, response: etcd3.watch.WatchResponse | Exception) -> None:
        if isinstance(response, Exception):
            self.exit(f"stopped watch: {describe(response)}")
        else:
            self.report("saw", response.header.revision, *(f"{e.mod_revision}={e.value.decode()}" for e in response.events))

    def write_version(self, name: str) -> None:
        version = "config-history/" + name
        self.commit(version, 0, {self.key: name, version: self.id})
        self.report("wrote", version)

    def put_once(self) -> None:
        self.client.put("once/" + self.id, "")
        self.report("wrote", "once/" + self.id)

    def take_turn(self) -> None:
        """Polls, as the manual's example does. An attempt with an unknown outcome may have acquired the lock."""
        lock = self.client.lock(self.key, ttl=TTL)
        lock.key = self.key + "/key"
        while not repeat(lambda: lock.is_acquired() or lock.acquire(timeout=0)):
            self.report("ready")
            time.sleep(WORK_INTERVAL / 2)
        value, own = repeat(lambda: self.client.get(lock.key))
        if value != lock.uuid:
            return self.exit("lost the key")
        self.report("lease", own.lease_id)
        self.report("acquired", own.response_header.revision)

        def write(_: str) -> None:
            repeat(lambda: list(self.client.refresh_lease(own.lease_id)))
            if not self.commit(lock.key, own.create_revision, {"fenced/" + self.key: str(own.create_revision)}):
                self.exit("lost the key")

        write("")
        if self.role == "busy":
            time.sleep(WORK_INTERVAL / 2)
            write("")
        else:
            self.rounds(write)
        repeat(lock.release)


def main() -> None:
    applications: list[Application] = []
    for line in sys.stdin:
        command, *arguments = line.split()
        if command == "start":
            a = Application(*arguments)
            applications.append(a)
            a.spawn("request", a.run)
        elif command == "put":
            for a in applications:
                if a.use == "configuration":
                    a.put = a.spawn("put", a.put_once)
        elif command == "finish":
            finish.set()
    os._exit(0)


if __name__ == "__main__":
    main()
