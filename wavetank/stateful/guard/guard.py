"""Decides which addresses a test may reach, and keeps a refusal until it has been reported."""

from __future__ import annotations

import os
import threading
from collections.abc import Mapping, Sequence
from errno import ECONNREFUSED
from types import FrameType
from typing import TYPE_CHECKING, Any, NoReturn
from weakref import WeakKeyDictionary

from wavetank.core.interception.host_names import LOOPBACK, format_address, normal_address
from wavetank.core.interception.thread_state import real_thread_id
from wavetank.core.modules.frames import package_of
from wavetank.core.servers.real_programs import served_ports
from wavetank.stateful.calls.concurrency.finalizers import is_finalizing
from wavetank.stateful.calls.concurrency.runtime import STRAY_REQUEST
from wavetank.stateful.calls.user_clock import (
    present_execution,
    present_rule_run,
    rule_run_in_own_code,
)
from wavetank.stateful.guard.addresses import find_address
from wavetank.stateful.guard.opened_kubeconfigs import opened_servers
from wavetank.stateful.guard.origins import present_origin
from wavetank.stateful.guard.refusal_text import at_present_line
from wavetank.stateful.guard.simulated_address import (
    describe_outside_request,
    is_server_address,
    tell_parent,
)
from wavetank.stateful.guard.user_clusters import UserClusters, is_served, present_environment
from wavetank.stateful.runtime.callers import NotSimulated, is_called_by_user
from wavetank.stateful.runtime.run_status import RunPhase
from wavetank.stateful.uses import Use

if TYPE_CHECKING:
    from wavetank.stateful.calls.rule_run import RuleRun
    from wavetank.stateful.execution.execution import Execution

_BEFORE_SERVED_CLUSTER = (
    "this client was configured while the served cluster was not the default one; "
    "create it in the test, or in a fixture that takes tank_cluster"
)

_FORKED_REQUEST = (
    "a child process has sent a request to the simulation, which answers only the test's own "
    "process; run the child's code in a thread, or test it with the fixture tank_cluster"
)

ON_PURPOSE = (
    "to use a real cluster on purpose, do so inside `with wavetank.allow_real_cluster():`, "
    'as in a fixture with scope="module"'
)


class _RepeatedRefusal(BaseException):
    """Ends code that has caught a refusal and tries again, which it might do forever."""


class Guard:
    """The checks of one test. Create the guard on the thread that runs the test.

    - ``environments``: the user's, as they were before wavetank changed any variable.
    - ``loaded``: the URLs of the configurations that libraries had loaded by then.
    """

    CHILD_REQUEST = (
        "a child process has sent a request to the simulated server, which only the test's own "
        "Python code can reach; use the attribute kubectl or a client library there, or test the "
        "program with the fixture tank_cluster"
    )
    """What the error says if a child process sends a request to the simulated server."""

    HARMLESS_REQUESTS: tuple[bytes, ...] = ()
    """The beginnings of a child process's requests that are rejected without an error."""

    def __init__(self, environments: Sequence[Mapping[str, str]], loaded: Sequence[str]) -> None:
        self.environments = environments
        self._loaded = loaded
        self._process = os.getpid()
        self._thread = real_thread_id()
        self._clusters: dict[str, UserClusters] = {}
        self._rule_threads: WeakKeyDictionary[threading.Thread, int] = WeakKeyDictionary()
        self._refusal: NotSimulated | None = None

    @property
    def clusters(self) -> UserClusters:
        """The user's clusters. The test itself may have set ``KUBECONFIG`` to a further one."""
        present = os.environ.get("KUBECONFIG", "")
        known = self._clusters
        if present not in known:
            known[present] = UserClusters((*self.environments, present_environment()), self._loaded)
        return known[present]

    @property
    def is_paused(self) -> bool:
        """Whether the caller may use a real cluster, so that nothing is checked."""
        return present_origin().is_allowed

    def is_inherited(self, name: str, value: str) -> bool:
        """Return whether a variable has the user's value, and not one that the test has chosen."""
        return any(each.get(name) == value for each in self.environments)

    # Checks. Each returns only if the caller may go on.

    def check_connection(self, address: Any, caller: FrameType) -> None:
        """Check a real connection that the caller is about to open."""
        __tracebackhide__ = True
        if is_server_address(address):
            if is_finalizing(caller):  # a library frees an object of a run that has ended
                raise ConnectionRefusedError(ECONNREFUSED, os.strerror(ECONNREFUSED))
            self._refuse_real_request()
        self.check_cluster(address)
        if (execution := self.rule_of(caller)) is not None:
            self.check_in_rule(address, execution)

    def check_cluster(self, address: Any, action: str = "connects to") -> None:
        """Refuse the server of a real cluster."""
        __tracebackhide__ = True
        if self.is_paused or not isinstance(address, tuple):
            return
        if is_server_address(address) or _is_served_here(address):
            return
        address = _as_named(address)
        listed = self.clusters.servers
        if (found := find_address(address, listed)) is not None:
            self.refuse_cluster(f"{action} {found}, your real cluster from {listed[found]}")
        opened = opened_servers()
        found = find_address(address, opened)
        if found is not None and found not in self.clusters.served:
            self.refuse_cluster(
                f"{action} {found}, your real cluster from {opened[found]}", possible_mock=found
            )

    def check_in_rule(
        self, address: Any, execution: Execution[Any], action: str = "connects to"
    ) -> None:
        """Refuse an address that a rule has not allowed."""
        __tracebackhide__ = True
        address = _as_named(address)
        if find_address(address, execution.calls.allowed_addresses) is not None:
            return
        rule_run = execution.rule_run
        runtime = rule_run and rule_run.runtime
        is_wavetanks = _is_served_here(address) or normal_address(address) in self.clusters.served
        if is_wavetanks and not (runtime and runtime.needs_schedule):
            return
        name = format_address(address)
        self._refuse_action(
            f"{action} {name}, where no schedule controls its requests; use the attribute "
            f'api_url, kubeconfig or etcd_url, or for a mock allow_connections("{name}")'
        )

    def _refuse_real_request(self) -> NoReturn:
        """Refuse a request that has reached the simulated address over a real connection."""
        __tracebackhide__ = True
        execution = present_execution() or present_execution(self._thread)
        rule_run = execution and execution.rule_run
        if not (execution and rule_run and rule_run.is_procedure):
            has_served = is_served(os.environ.get("KUBECONFIG", ""))
            self.refuse(_BEFORE_SERVED_CLUSTER if has_served else describe_outside_request())
        refuse_request_of_fork(rule_run)
        if execution.setup.has_address or rule_run_in_own_code() is None:
            self.refuse(STRAY_REQUEST)
        if execution.options.model == "raft":
            self.refuse("Raft has no server for libraries; use EtcdMachine or RunbookMachine")
        execution.uses.require(Use.ADDRESS)  # the test then starts again, with a server
        rule_run.stop(
            self.error_here(
                "this test cannot start again with a server for libraries; "
                "read self.kubeconfig in a method of the machine"
            )
        )

    # Whose code runs.

    def rule_of(self, caller: FrameType) -> Execution[Any] | None:
        """Return the run whose rule or procedure has led to this frame, if one has."""
        execution = running_rule(self._starter())
        if execution is None:
            return None
        if package_of(caller) == "multiprocessing":  # it connects to its own processes
            return None
        return execution if self._starter() or is_called_by_user(caller) else None

    def _starter(self) -> int | None:
        """Return the thread of the rule that has started this real thread, if one has."""
        return self._rule_threads.get(threading.current_thread()) if self._rule_threads else None

    def note_thread(self, caller: FrameType, thread: threading.Thread) -> None:
        """Let a real thread that a rule starts count as a part of the rules."""
        if self.rule_of(caller) is not None:
            self._rule_threads[thread] = self._starter() or real_thread_id()

    # Refusals.

    def error_here(self, problem: str) -> NotSimulated:
        """Return the error for what the user's present line does."""
        return NotSimulated(at_present_line(problem, self._thread))

    def refuse_cluster(self, action: str, possible_mock: str = "") -> NoReturn:
        """Refuse a way to a real cluster, and say how the code gets the test's cluster instead."""
        __tracebackhide__ = True
        if is_served(os.environ.get("KUBECONFIG", "")):
            at_import = "create it in the test, or in a fixture that takes tank_cluster"
            kubeconfig = "tank_cluster.kubeconfig"
        else:
            at_import = "set tank_default_cluster = true in pytest's configuration"
            kubeconfig = "the attribute kubeconfig"
        lines = [
            f"{action}; the request was not sent",
            f"for a client that is configured at import, {at_import}",
            f"in place of a path such as ~/.kube/config, pass {kubeconfig}, or no path",
            ON_PURPOSE,
        ]
        if possible_mock and present_execution(self._thread) is not None:
            lines.append(f'if that server is a mock, call allow_connections("{possible_mock}")')
        self._refuse_action("\n  ".join(lines))

    def _refuse_action(self, action: str) -> NoReturn:
        __tracebackhide__ = True
        rule_run = present_rule_run()
        clients = rule_run and rule_run.running_clients
        name = clients.present.principal.name if clients else "the test"
        self.refuse(f"{name} {action}")

    def refuse(self, problem: str) -> NoReturn:
        """End the test with an error for the user's present line, even if that code catches it."""
        __tracebackhide__ = True
        is_repeated = self._refusal is not None
        error = self.error_here(problem)
        self.note_refusal(error)
        if os.getpid() != self._process:
            tell_parent(str(error))
        if (rule_run := rule_run_in_own_code()) is not None:
            rule_run.stop(error)
        if is_repeated and real_thread_id() == self._thread:
            self.end_retries(error)
        raise error

    def end_retries(self, error: NotSimulated) -> NoReturn:
        """Raise a repeated refusal as an exception that ``except Exception`` does not catch."""
        __tracebackhide__ = True
        raise _RepeatedRefusal(str(error))

    def note_refusal(self, error: NotSimulated) -> None:
        """Keep the first error for :meth:`take_refusal`. Any thread may call this."""
        self._refusal = self._refusal or error

    def take_refusal(self) -> NotSimulated | None:
        """Return the first refusal, which the caller must report, and forget it."""
        refusal = self._refusal
        self._refusal = None
        return refusal


def refuse_request_of_fork(rule_run: RuleRun) -> None:
    """End the test if the caller is a fork, whose request would reach a copy of the cluster."""
    __tracebackhide__ = True
    if (runtime := rule_run.runtime) is not None and runtime.is_in_fork:
        problem = runtime.users_line() + _FORKED_REQUEST
        tell_parent(problem)
        rule_run.stop(NotSimulated(problem))


def running_rule(thread: int | None = None) -> Execution[Any] | None:
    """Return the run whose rule or procedure a thread is executing, by default the caller's."""
    execution = present_execution(thread)
    if execution is None or execution.checks.is_checking:
        return None
    is_procedure = execution.rule_run is not None and execution.rule_run.is_procedure
    return execution if is_procedure or execution.phase is RunPhase.IN_RULE else None


def _is_served_here(address: Any) -> bool:
    return normal_address(address) in [format_address((LOOPBACK, each)) for each in served_ports()]


def _as_named(address: Any) -> Any:
    """Undo the invention of an address by a procedure's resolver."""
    rule_run = present_rule_run()
    runtime = rule_run and rule_run.runtime
    if runtime and isinstance(address, tuple):
        return runtime.network.names.name_of(address[0]), address[1]
    return address
