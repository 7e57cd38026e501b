"""Keeps child processes from real clusters, as far as their start shows, and refuses interpreters.

Only a fork has the guard. Any other child gets the variables of ``child_environment.py``.
"""

from __future__ import annotations

import _interpreters
import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, nullcontext
from inspect import signature
from multiprocessing import context
from multiprocessing.process import BaseProcess
from pathlib import Path
from types import FrameType
from typing import Any

from wavetank.core.interception.built_ins import BuiltInFunction, original_function
from wavetank.core.interception.patches import Patches, calling_frame
from wavetank.core.modules.frames import outer_frames, package_of
from wavetank.stateful.guard.child_environment import child_environment, is_wavetanks
from wavetank.stateful.guard.child_requests import ChildRequests
from wavetank.stateful.guard.commands import Command
from wavetank.stateful.guard.default_cluster import changed_variables
from wavetank.stateful.guard.guard import ON_PURPOSE, Guard
from wavetank.stateful.guard.opened_kubeconfigs import note_kubeconfig
from wavetank.stateful.guard.simulated_address import is_server_address
from wavetank.stateful.guard.user_clusters import clusters_in, files_of, read_if_kubeconfig
from wavetank.stateful.runtime.callers import is_called_by_wavetank, is_importing
from wavetank.stateful.runtime.kubeconfig_errors import OTHER_CONFIGURATION

_STARTS_WITH_ENVIRONMENT = ("execve", "posix_spawn", "posix_spawnp")

_SYSTEM = BuiltInFunction(original_function(sys.modules[os.name], "system"))

_NEW_INTERPRETER = (
    "a new interpreter could reach your real cluster, because the guard does not see its "
    "connections; use a thread, such as one of ThreadPoolExecutor"
)


class ChildProcesses:
    """The processes that the user's code starts while one ``guard`` lasts."""

    def __init__(self, guard: Guard, requests: ChildRequests) -> None:
        self._guard = guard
        self._requests = requests

    def patch(self, patches: Patches) -> None:
        """Notice each start."""
        patches.replace(subprocess.Popen, __init__=self._start_popen)
        patches.replace(os, **dict.fromkeys(_STARTS_WITH_ENVIRONMENT, self._execute))
        patches.replace(os, execv=self._execute_here, fork=self._fork, forkpty=self._fork)
        patches.redirect(_SYSTEM, self._run_shell)
        patches.replace(BaseProcess, start=self._start_process)
        patches.call_before(_interpreters, "create", self._before_interpreter)
        if hasattr(context, "ForkServerProcess"):
            patches.replace(context.ForkServerProcess, _Popen=self._avoid_fork_server)

    def _start_popen(self, real: Callable[..., None], /, *arguments: Any, **options: Any) -> None:
        __tracebackhide__ = True
        frames = outer_frames(calling_frame())
        caller = next((each for each in frames if package_of(each) != "subprocess"), None)
        if self._is_exempt(caller):
            return real(*arguments, **options)
        call = signature(real).bind(*arguments, **options)
        named = call.arguments
        if isinstance(named.get("args"), Iterator):
            named["args"] = list(named["args"])
        named["env"] = self._prepare(caller, named.get("args"), named.get("env"), named.get("cwd"))
        return real(*call.args, **call.kwargs)

    def _execute(
        self, real: Callable[..., Any], /, path: Any, argv: Any, env: Any, **options: Any
    ) -> Any:
        __tracebackhide__ = True
        caller = calling_frame()
        environment = env if self._is_exempt(caller) else self._prepare(caller, argv, env)
        return real(path, argv, environment, **options)

    def _execute_here(self, real: Callable[..., Any], path: Any, argv: Any, /) -> Any:
        __tracebackhide__ = True
        with self._inheriting(calling_frame(), argv):
            return real(path, argv)

    def _run_shell(self, command: Any) -> Any:
        __tracebackhide__ = True
        with self._inheriting(calling_frame(), command):
            return _SYSTEM.real(command)

    def _start_process(self, real: Callable[..., Any], process: BaseProcess, /) -> Any:
        __tracebackhide__ = True
        with self._inheriting(calling_frame()):
            return real(process)

    def _fork(self, real: Callable[..., Any], /) -> Any:
        __tracebackhide__ = True
        if not self._is_exempt(caller := calling_frame()):
            self._prepare(caller)
        return real()

    def _avoid_fork_server(self, real: Callable[..., Any], /, *arguments: Any) -> Any:
        """Spawn the process instead, since that server keeps its first environment for good."""
        start = real if self._guard.is_paused else vars(context.SpawnProcess)["_Popen"]
        return start(arguments[-1])

    def _before_interpreter(self, _caller: FrameType, *_: Any, **__: Any) -> None:
        __tracebackhide__ = True
        if not self._guard.is_paused:
            self._guard.refuse(_NEW_INTERPRETER)

    def _is_exempt(self, caller: FrameType | None) -> bool:
        return self._guard.is_paused or is_called_by_wavetank(caller)

    def _inheriting(self, caller: FrameType, command: Any = ()) -> AbstractContextManager[None]:
        """Check a start that takes no variables, and set those of the child during the block."""
        __tracebackhide__ = True
        if self._is_exempt(caller):
            return nullcontext()
        return changed_variables(**dict.fromkeys(os.environ) | self._prepare(caller, command))

    def _prepare(
        self, caller: FrameType | None, command: Any = (), given: Any = None, folder: Any = None
    ) -> dict[str, str]:
        """Check the start of a process, and return its variables."""
        __tracebackhide__ = True
        environment = child_environment(os.environ if given is None else given, self._guard)
        self._check(caller, Command(command or ()), environment, os.fsdecode(folder or ""))
        if caller is None or not is_importing(caller):  # a module only probes the platform
            self._requests.listen()
        return environment

    def _check(
        self,
        caller: FrameType | None,
        command: Command,
        environment: Mapping[str, str],
        folder: str,
    ) -> None:
        """Refuse a process whose command or variables name a server that the caller cannot use."""
        __tracebackhide__ = True
        guard = self._guard
        action = "starts a process for"
        for address in command.addresses():
            guard.check_cluster(address, action)
        files = _kubeconfigs_of(command, environment, folder)
        for file in files:
            note_kubeconfig(file)
        clusters = list(clusters_in(files))
        execution = caller and guard.rule_of(caller)
        for cluster in clusters:
            guard.check_cluster(cluster.server, action)
            if execution is not None and not is_server_address(cluster.server):
                guard.check_in_rule(cluster.server, execution, action)
        others = [each for each in command.contexts() if each != "wavetank" and "$" not in each]
        if all(map(is_wavetanks, clusters)) and others:
            problem = f"a command names the context {others[0]}"
            guard.refuse(f"{problem}\n  {OTHER_CONFIGURATION}\n  {ON_PURPOSE}")


def _kubeconfigs_of(command: Command, environment: Mapping[str, str], folder: str) -> list[Path]:
    """Return those that a process is given, by an option, another argument or a variable."""
    named = os.pathsep.join((*command.kubeconfigs(), environment["KUBECONFIG"]))
    others = (Path(folder, each) for each in (*command.possible_files(), *environment.values()))
    return [*files_of(named, folder), *filter(read_if_kubeconfig, others)]
