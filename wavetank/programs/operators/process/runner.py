"""The :class:`OperatorRunner` for a command. Each run has a new cluster, port and home."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from wavetank.core.errors import BadInput
from wavetank.core.platforms import require_posix
from wavetank.core.processes.watchdog import guarded_temp_folder
from wavetank.programs.operators.interface import OperatorExitError, OperatorRun, OperatorRunner
from wavetank.programs.operators.mock_skeleton import noting_mock_skeleton
from wavetank.programs.operators.process.process_run import ProcessRun, WaitTimeouts
from wavetank.programs.operators.process.simulated_time import SimulatedTimeSimulation
from wavetank.programs.operators.process.simulation import ProcessSimulation
from wavetank.programs.operators.request_text import describe_failed_attempts
from wavetank.programs.operators.user_operations import UserOperation
from wavetank.programs.operators.watch_scope import reject_unwatched_samples
from wavetank.programs.processes.go_clock import UncontrollableError, resolve_go_binary
from wavetank.programs.serve.fault_schedule import FaultSchedule

_TLS_ERROR_PATTERN = re.compile(rb"(?i)protocol|ssl|\btls|https(?!://)|certificate.authority")


class ProcessRunner(OperatorRunner):
    """Runs ``command``, and ``old_command`` before an upgrade. ``waiting`` applies to the next run.

    ``allowed_ports`` are the ports of the host's loopback that the operator may reach.
    ``longest_pause`` is the longest idle time after which the operator wrote in a fault-free run.
    ``why_real_time`` says why the operator's clock is not simulated, or is "" if it is.
    ``on_first_start`` is called with lines that say what the operator gets from its manifests.
    """

    def __init__(
        self,
        command: Sequence[str],
        waiting: WaitTimeouts,
        old_command: Sequence[str] = (),
        allowed_ports: Sequence[int] = (),
    ) -> None:
        require_posix("--operator with a command")
        self.command = tuple(command)
        self.waiting = waiting
        self.old_command = tuple(old_command)
        self.longest_pause = 0.0
        self._has_run = self._needs_tls = False
        self.allowed_ports = allowed_ports
        self.why_real_time = ""
        try:
            for program in (self.command[0], *old_command[:1]):
                resolve_go_binary(program, os.environ)
        except UncontrollableError as error:
            self.why_real_time = str(error)
        self.on_first_start: Callable[[Sequence[str]], None] = lambda taken: None

    def _announce(self, taken: Sequence[str]) -> None:
        announce = self.on_first_start
        self.on_first_start = lambda taken: None
        announce(taken)

    @property
    def name(self) -> str:
        """The program and its script. Other arguments could be secret, and a trace has the name."""
        program, *arguments = self.command
        scripts = [each for each in arguments[:1] if Path(each).is_file()]
        return " ".join(Path(each).name for each in (program, *scripts))

    def run(
        self, config: Any, operations: Sequence[UserOperation], fate: FaultSchedule
    ) -> OperatorRun:
        """Run the operator to the end. Raises ``BadInput``, with its log, if it does not work."""
        simulation = ProcessSimulation if self.why_real_time else SimulatedTimeSimulation
        with guarded_temp_folder("wavetank-operator-") as home, ExitStack() as stack:
            cluster: ProcessRun = simulation(
                config,
                operations,
                fate,
                self.waiting,
                self.name,
                self.command,
                home,
                self.old_command,
            )
            cluster.pod.on_start = self._announce
            cluster.needs_tls = self._needs_tls
            cluster.allowed_ports = self.allowed_ports
            stack.enter_context(noting_mock_skeleton(cluster.refused))
            try:
                cluster.play()
                if not self._has_run:
                    _require_operator_activity(self.name, cluster)
            except UncontrollableError as error:
                if self._has_run or fate.counts:
                    raise BadInput(f"{self.name}: {error}") from None
                self.why_real_time = str(error)
                return self.run(config, operations, fate)
            except BadInput as error:
                if not self._may_need_tls(cluster):
                    if cluster.refused:
                        attempts = describe_failed_attempts([*cluster.refused])
                        error.args = (f"{error}\nthe operator {attempts}",)
                    raise
                self._needs_tls = True
                fate = FaultSchedule(fate.seed, fate.given, without=fate.without)
                return self.run(config, operations, fate)
        self._has_run = True
        if not fate.struck and isinstance(cluster, ProcessSimulation):
            self.longest_pause = max(self.longest_pause, cluster.longest_pause)
        return OperatorRun(
            cluster,
            tuple(operations),
            tuple(fate.struck),
            tuple(cluster.log),
            (),
            tuple(cluster.exits),
        )

    def _may_need_tls(self, simulation: ProcessRun) -> bool:
        """Return whether the first run may have failed because a client refuses plain HTTP."""
        if self._has_run or self._needs_tls or not self.why_real_time:
            return False
        return bool(_TLS_ERROR_PATTERN.search(simulation.process.log_from(0)))


def _require_operator_activity(name: str, simulation: ProcessRun) -> None:
    if simulation.exits and any(simulation.failures.rejected_for_ever(is_disturbed=False)):
        return  # that request is the finding
    if simulation.exits:
        raise OperatorExitError(simulation.exits[0] + simulation.permissions.describe_denials())
    if not simulation.has_connected:
        raise simulation.process.error(
            f"sent no request within {simulation.waiting.limit:g} "
            f"s; it must use $KUBECONFIG, or get "
            "{kubeconfig} as an argument, and a slow start needs a larger --patience"
        )
    if simulation.last_effect is None:
        reject_unwatched_samples(name, simulation)
    if not (simulation.writes or simulation.is_cut_short or simulation.has_rejections):
        raise simulation.process.error("made no API writes in response to any user operation")
