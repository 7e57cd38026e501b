"""Keeps child processes from real clusters, as far as their start shows, and refuses interpreters.

Only a fork has the guard. Any other child gets the variables of ``child_environment.py``.
"""

from __future__ import annotations

import _interpreters
import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, nullcontext
from inspect import signature
from multiprocessing import context
from multiprocessing.process import BaseProcess
from pathlib import Path
from shlex import quote
from types import FrameType
from typing import Any

from wavetank.core.interception.built_ins import BuiltInFunction, original_function
from wavetank.core.interception.patches import Patches
from wavetank.core.modules.frames import module_of, outer_frames, package_of
from wavetank.stateful.calls.concurrency.finalizers import is_finalizing
from wavetank.stateful.guard.child_environment import child_environment, is_wavetanks
from wavetank.stateful.guard.child_home import move_new_entries_home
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

_INTERCEPTION = "wavetank.core.interception."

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
        patches.replace(subprocess.Popen, __init__=self._start_popen, wait=self._wait)
        patches.replace(os, **dict.fromkeys(_STARTS_WITH_ENVIRONMENT, self._execute))
        patches.replace(os, execv=self._execute_here, fork=self._fork, forkpty=self._fork)
        patches.redirect(_SYSTEM, self._run_shell)
        patches.replace(BaseProcess, start=self._start_process)
        patches.call_before(_interpreters, "create", self._before_interpreter)
        if hasattr(context, "ForkServerProcess"):
            patches.replace(context.ForkServerProcess, _Popen=self._avoid_fork_server)

    def _start_popen(self, real: Callable[..., None], /, *arguments: Any, **options: Any) -> None:
        __tracebackhide__ = True
        frames = outer_frames(_caller())
        caller = next((each for each in frames if package_of(each) != "subprocess"), None)
        if self._is_exempt(caller):
            return real(*arguments, **options)
        call = signature(real).bind(*arguments, **options)
        named = call.arguments
        if isinstance(named.get("args"), Iterator):
            named["args"] = list(named["args"])
        with self._starting(caller, named.get("args"), named.get("env"), named.get("cwd")) as env:
            named["env"] = env
            return real(*call.args, **call.kwargs)

    def _execute(
        self, real: Callable[..., Any], /, path: Any, argv: Any, env: Any, **options: Any
    ) -> Any:
        __tracebackhide__ = True
        if self._is_exempt(caller := _caller()):
            return real(path, argv, env, **options)
        with self._starting(caller, argv, env) as environment:
            return real(path, argv, environment, **options)

    def _execute_here(self, real: Callable[..., Any], path: Any, argv: Any, /) -> Any:
        __tracebackhide__ = True
        if self._is_exempt(caller := _caller()):
            return real(path, argv)
        with self._starting(caller, argv) as environment:
            return os.execve(path, argv, environment)

    def _run_shell(self, command: Any) -> Any:
        __tracebackhide__ = True
        if self._is_exempt(caller := _caller()):
            return _SYSTEM.real(command)
        with self._starting(caller, command) as environment:  # it must answer before the wait
            command = _with_variables(os.fsdecode(command), environment)
        status = _SYSTEM.real(command)
        move_new_entries_home()
        return status

    def _start_process(self, real: Callable[..., Any], process: BaseProcess, /) -> Any:
        __tracebackhide__ = True
        if self._is_exempt(caller := _caller()):
            return real(process)
        with self._starting(caller) as environment, changed_variables(**_changes_for(environment)):
            return real(process)

    def _fork(self, real: Callable[..., Any], /) -> Any:
        __tracebackhide__ = True
        if self._is_exempt(caller := _caller()):
            return real()
        with self._starting(caller):
            return real()

    def _wait(self, real: Callable[..., Any], /, *arguments: Any, **options: Any) -> Any:
        __tracebackhide__ = True
        code = real(*arguments, **options)
        if not self._guard.is_paused:
            move_new_entries_home()
        return code

    def _avoid_fork_server(self, real: Callable[..., Any], /, *arguments: Any) -> Any:
        """Spawn the process instead, since that server keeps its first environment for good."""
        start = real if self._guard.is_paused else vars(context.SpawnProcess)["_Popen"]
        return start(arguments[-1])

    def _before_interpreter(self, _caller: FrameType, *_: Any, **__: Any) -> None:
        __tracebackhide__ = True
        if not self._guard.is_paused:
            self._guard.refuse(_NEW_INTERPRETER)

    def _is_exempt(self, caller: FrameType | None) -> bool:
        if self._guard.is_paused:
            return True
        # A finalizer can interrupt any frame, so the frames above it say nothing.
        return caller is not None and is_called_by_wavetank(caller) and not is_finalizing(caller)

    @contextmanager
    def _starting(
        self, caller: FrameType | None, command: Any = (), given: Any = None, folder: Any = None
    ) -> Iterator[dict[str, str]]:
        """Check the start of a process in the block, and yield its variables."""
        __tracebackhide__ = True
        environment = child_environment(os.environ if given is None else given, self._guard)
        self._check(caller, Command(command or ()), environment, os.fsdecode(folder or ""))
        is_probe = caller is not None and is_importing(caller)  # a module only probes the platform
        with nullcontext() if is_probe else self._requests.listening():
            yield environment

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


def _caller() -> FrameType | None:
    """In a replacement, return the frame that has called the function. ``atexit`` has none."""
    frames = outer_frames(sys._getframe(1).f_back)
    return next((e for e in frames if not module_of(e).startswith(_INTERCEPTION)), None)


def _changes_for(environment: Mapping[str, str]) -> dict[str, str | None]:
    """Return the variables in which a child differs from this process. None is a missing one."""
    wanted = {name: environment.get(name) for name in (*os.environ, *environment)}
    return {name: value for name, value in wanted.items() if value != os.environ.get(name)}


def _with_variables(command: str, environment: Mapping[str, str]) -> str:
    """Let a shell set its own variables, since other threads share those of this process."""
    if os.name != "posix":
        return command
    changes = _changes_for(environment).items()
    steps = (
        f"unset {e}" if value is None else f"export {e}={quote(value)}" for e, value in changes
    )
    return "; ".join((*steps, command))


def _kubeconfigs_of(command: Command, environment: Mapping[str, str], folder: str) -> list[Path]:
    """Return the kubeconfigs that a process gets by an option, another argument or a variable."""
    named = os.pathsep.join((*command.kubeconfigs(), environment["KUBECONFIG"]))
    others = (Path(folder, each) for each in (*command.possible_files(), *environment.values()))
    return [*files_of(named, folder), *filter(read_if_kubeconfig, others)]
