"""A container that is played: no process, only what a kubelet can notice of one.

Rules of this file: it does what its :class:`Behaviour` says, by the wall clock; nothing of the
model's machines is asked. Its ports are real sockets, on its pod's own address in 127.0.0.0/8.
"""

from __future__ import annotations

import socket
import time
from contextlib import suppress
from threading import Event, Thread
from typing import Any

from attrs import Factory, define

from wavetank.model.machines.behaviour import Behaviour

PORT = 8080
"""What it listens on unless its behaviour names ports."""


@define
class Played:
    """A container with the ``config`` that the kubelet has given it, which ``does`` this.

    ``status``: as the Container Runtime Interface tells it; ``address``: of its pod.
    """

    config: Any
    does: Behaviour
    address: str
    status: dict[str, Any]
    _over: Event = Factory(Event)
    _sockets: list[socket.socket] = Factory(list)

    @property
    def runs(self) -> bool:
        """Whether it was started and has not ended."""
        return bool(self.status["state"] == "CONTAINER_RUNNING")

    @property
    def age(self) -> float:
        """For how many seconds it runs, or did."""
        until = self.status.get("finished_at", time.time_ns())
        return float(until - self.status.get("started_at", until)) / 1e9

    @property
    def answers(self) -> bool:
        """Whether a probe gets an answer now."""
        hangs = self.does.hangs_after is not None and self.age >= self.does.hangs_after
        return self.runs and self.age >= self.does.opens_after and not hangs

    @property
    def memory(self) -> int:
        """Bytes that it uses."""
        return self.does.memory + self.does.leaks * int(self.age) if self.runs else 0

    @property
    def disk(self) -> int:
        """Bytes that it has written."""
        return self.does.disk + self.does.writes * int(self.age)

    def start(self) -> None:
        """From now on it runs."""
        self.status = self.status | {"state": "CONTAINER_RUNNING", "started_at": time.time_ns()}

    def end(self, code: int, reason: str = "") -> None:
        """If it runs, it ends with this exit code."""
        if self.runs:
            self.status = self.status | {
                "state": "CONTAINER_EXITED",
                "finished_at": time.time_ns(),
                "exit_code": code,
                "reason": reason or ("Error" if code else "Completed"),
            }
            self._over.set()

    def stop(self, seconds: int) -> None:
        """SIGTERM, and SIGKILL after so many seconds. Returns when it has ended."""
        takes = self.does.stops_in
        if self.runs and takes is not None and takes < seconds:
            self._over.wait(takes)
            self.end(0)
        elif self.runs:
            self._over.wait(seconds)
            self.end(137)

    def execute(self, command: list[str], timeout: int) -> int:
        """The exit code of ``probe``, of ``sleep N`` or of a hook. Raises ``TimeoutError``."""
        match " ".join(command).split():
            case ["probe"]:
                takes, is_good = self.does.answers_in, self.answers
            case [*_, "sleep", seconds]:
                takes, is_good = int(seconds), True
            case _:
                takes, is_good = self.does.hook_takes, True
        self._over.wait(min(takes, timeout or takes))
        if 0 < timeout <= takes:
            raise TimeoutError
        return 0 if is_good else 1

    def live(self) -> None:
        """Do what is due by now: end, open its ports, close them."""
        limit = int(self.config["linux"]["resources"].get("memory_limit_in_bytes", 0))
        if 0 < limit < self.memory:
            self.end(137, "OOMKilled")
        if self.does.ends_after is not None and self.age >= self.does.ends_after:
            self.end(self.does.exit_code)
        while self._sockets and not self.answers:
            self._sockets.pop().shutdown(socket.SHUT_RDWR)
        if self.answers and not self._sockets:
            for port in self.does.ports or (PORT,):
                listening = socket.create_server((self.address, port), reuse_port=True)
                self._sockets.append(listening)
                Thread(target=self._listen, args=(listening,), daemon=True).start()

    def _listen(self, listening: socket.socket) -> None:
        with listening, suppress(OSError):
            while True:
                Thread(target=self._answer, args=listening.accept()[:1], daemon=True).start()

    def _answer(self, connection: socket.socket) -> None:
        with connection, suppress(OSError):
            is_hook = connection.recv(4096).startswith(b"GET /hook")
            time.sleep(self.does.hook_takes if is_hook else self.does.answers_in)
            connection.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
