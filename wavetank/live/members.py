"""Three real members of an etcd cluster, each a process that can be killed and paused."""

from __future__ import annotations

import signal
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from wavetank.live.links import Links
from wavetank.real_etcd.server import START_MOST
from wavetank.support.processes import Process, free_ports

NAMES = ("m1", "m2", "m3")


class Member:
    """One member.

    ``address``: where clients reach it, through the links. ``starts``: how often it was started.
    """

    def __init__(self, name: str, command: list[str], address: str, log: Path) -> None:
        self.name = name
        self.address = address
        self.log = log
        self.starts = 0
        self._process = Process(f"etcd member {name}", command, log)

    def start(self) -> None:
        """Start it, unless it runs."""
        if self._process.pid is None:
            self.starts += 1
            self._process.start()

    def wait_until_ready(self) -> None:
        """Wait until the member responds to a status request. Raises ``BadInput`` otherwise."""
        from wavetank.live.asking import status_of

        self._process.wait_until(lambda: status_of(self.address) is not None, START_MOST, 0.05)

    def kill(self) -> None:
        """It ends at once, wherever it is (SIGKILL); its files stay."""
        self._process.kill()

    def pause(self) -> None:
        """It stands still, and does not know it (SIGSTOP)."""
        self._process.send_signal(signal.SIGSTOP)

    def go_on(self) -> None:
        """It goes on (SIGCONT)."""
        self._process.send_signal(signal.SIGCONT)

    @property
    def has_ended(self) -> bool:
        """Whether it has ended by itself."""
        return self._process.exit_code is not None


@contextmanager
def three_members(binary: Path, links: Links) -> Iterator[tuple[Member, ...]]:
    """Three members that know each other through the ``links``; none is left after the block."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="wavetank-live-")))
        ports = free_ports(4 * len(NAMES))
        rows = [tuple(ports[at : at + 4]) for at in range(0, len(ports), 4)]
        urls = {name: f"http://127.0.0.1:{row[1]}" for name, row in zip(NAMES, rows, strict=True)}
        everybody = ",".join(f"{name}={url}" for name, url in urls.items())
        carried: dict[int, tuple[str, int]] = {}
        members = []
        for name, (peer, peer_link, client, client_link) in zip(NAMES, rows, strict=True):
            carried[peer_link], carried[client_link] = (name, peer), (name, client)
            command = [
                str(binary),
                f"--name={name}",
                f"--data-dir={folder}/{name}",
                f"--listen-peer-urls=http://127.0.0.1:{peer}",
                f"--initial-advertise-peer-urls={urls[name]}",
                f"--listen-client-urls=http://127.0.0.1:{client}",
                f"--advertise-client-urls=http://127.0.0.1:{client_link}",
                f"--initial-cluster={everybody}",
                "--heartbeat-interval=50",
                "--election-timeout=500",
                "--snapshot-count=500",
                "--experimental-watch-progress-notify-interval=1s",
                "--log-level=warn",
            ]
            member = Member(name, command, f"127.0.0.1:{client_link}", folder / f"{name}.log")
            members.append(member)
        stack.enter_context(links.open(carried))
        for member in members:
            stack.callback(member.kill)
            member.start()
        for member in members:
            member.wait_until_ready()
        yield tuple(members)
