"""Run the components as a kubelet runs static pods: restart them, and probe the API servers.

Only API servers are probed. The thresholds are those of the manifest that kubeadm generates.
A real kubelet (``static_pod.py``) restarts up to 15 s later, when its pod worker next retries.
"""

from __future__ import annotations

import signal
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Mapping

from tools.real_control_plane.api import ApiClient
from tools.real_control_plane.commands import Commands
from tools.real_control_plane.journal import Journal
from tools.real_control_plane.layout import Layout, Process
from tools.real_control_plane.network import enter
from tools.real_nodes.processes import in_background, spawn

GRACE_SECONDS = 30
PROBE_PERIOD_SECONDS = 10
PROBE_TIMEOUT_SECONDS = 15
STARTUP_FAILURES = 24
LIVENESS_FAILURES = 8

Child = subprocess.Popen[bytes]


def restart_delay(exits: int) -> int:
    """The first restart follows at once, and later ones after 10, 20, 40... seconds."""
    if exits == 1:
        return 1
    return min(300, 10 << (exits - 2))


class Kubelet:
    """One object stands for the kubelets of all machines."""

    def __init__(
        self, layout: Layout, commands: Commands, apis: Mapping[int, ApiClient], journal: Journal
    ) -> None:
        self._layout = layout
        self._commands = commands
        self._apis = apis
        self._journal = journal
        self._children: dict[Process, Child] = {}
        self._wanted: set[Process] = set()
        self._exits: Counter[Process] = Counter()
        self._failed_probe: set[Child] = set()
        self._lock = threading.RLock()

    def is_wanted(self, process: Process) -> bool:
        return process in self._wanted

    def is_running(self, process: Process) -> bool:
        return process in self._children and self._children[process].returncode is None

    def start(self, process: Process) -> None:
        """Start a process unless it runs, and restart it whenever it exits."""
        with self._lock:
            self._wanted.add(process)
            if self.is_running(process):
                return
            machine = self._layout.machine_of(process)
            child = spawn(str(process), *enter(machine), *self._commands.of(process))
            self._children[process] = child
        self._journal.note(f"{process} starts")
        in_background(self._restart_after_exit, process, child)
        if process.component == "api":
            self._apis[process.host].forget_connections()
            in_background(self._probe, process, child)

    def expect(self, process: Process) -> None:
        """Count a process as wanted, although a real kubelet runs it."""
        self._wanted.add(process)

    def release(self, process: Process) -> None:
        """Do not restart a process."""
        with self._lock:
            self._wanted.discard(process)

    def crash(self, process: Process) -> None:
        self.release(process)
        self._signal(process, signal.SIGKILL)

    def stop(self, process: Process) -> None:
        self.release(process)
        if self.is_running(process):
            self._signal(process, signal.SIGTERM)
            in_background(_kill_after_grace_period, self._children[process])

    def wait_for_exit(self, process: Process) -> None:
        """Raises ``subprocess.TimeoutExpired`` if nothing has ended the process."""
        if process in self._children:
            self._children[process].wait(GRACE_SECONDS + 10)

    def pause(self, process: Process) -> None:
        self._signal(process, signal.SIGSTOP)

    def resume_all(self) -> None:
        with self._lock:
            for child in self._children.values():
                child.send_signal(signal.SIGCONT)

    def _signal(self, process: Process, number: signal.Signals) -> None:
        if self.is_running(process):
            self._journal.note(f"{process} gets {number.name}")
            self._children[process].send_signal(number)

    def _restart_after_exit(self, process: Process, child: Child) -> None:
        code = child.wait()
        self._journal.note(f"{process} exits with {code}")
        if not self._should_replace(process, child):
            return
        if child not in self._failed_probe:
            self._exits[process] += 1
            time.sleep(restart_delay(self._exits[process]))
        elif self._exits[process]:  # ``doBackOff`` sees only the exit before the kill
            self._exits[process] += 1
        with self._lock:
            if self._should_replace(process, child):
                self.start(process)

    def _should_replace(self, process: Process, child: Child) -> bool:
        return self.is_wanted(process) and self._children[process] is child

    def _probe(self, process: Process, child: Child) -> None:
        api = self._apis[process.host]
        failures_left = STARTUP_FAILURES
        due = time.time()
        while failures_left:
            due = max(due + PROBE_PERIOD_SECONDS, time.time())
            time.sleep(max(0, due - time.time()))
            if child.returncode is not None:
                return
            if api.ask("GET", "/livez", timeout=PROBE_TIMEOUT_SECONDS).is_ok:
                failures_left = LIVENESS_FAILURES
            else:
                failures_left -= 1
        consequence = f"SIGTERM, and SIGKILL after {GRACE_SECONDS} s"
        self._journal.note(f"{process} fails its liveness probe: {consequence}")
        self._failed_probe.add(child)
        child.terminate()
        _kill_after_grace_period(child)


def _kill_after_grace_period(child: Child) -> None:
    time.sleep(GRACE_SECONDS)
    child.kill()
