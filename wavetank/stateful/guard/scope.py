"""Installs the guard for as long as a test lasts. Nested scopes share it."""

from __future__ import annotations

import os
import socket
import threading
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from types import FrameType
from typing import Any

from wavetank.core.interception.patches import Patches
from wavetank.core.interrupts.deadlines import ExternalTimeout
from wavetank.stateful.guard.child_processes import ChildProcesses
from wavetank.stateful.guard.child_requests import ChildRequests
from wavetank.stateful.guard.connections import Connections
from wavetank.stateful.guard.default_cluster import as_default_cluster
from wavetank.stateful.guard.grpc_calls import guard_grpc
from wavetank.stateful.guard.guard import Guard
from wavetank.stateful.guard.loaded_configurations import keeping_configurations, loaded_servers
from wavetank.stateful.guard.opened_kubeconfigs import watching_kubeconfigs
from wavetank.stateful.guard.origins import track_origins
from wavetank.stateful.guard.simulated_address import (
    is_server_address,
    kubeconfig_file,
    request_outside_procedure,
)
from wavetank.stateful.guard.user_clusters import is_served, present_environment
from wavetank.stateful.runtime.callers import NotSimulated
from wavetank.stateful.runtime.kubeconfig_errors import reject_kubeconfig_error

_scopes: list[Guard] = []
"""The guard, once for each open scope. Tests on several threads may end in any order."""

_patches = Patches()

_environments: list[Mapping[str, str]] = []
"""The user's environments, from before each open block that is no test."""


@contextmanager
def guarding(refusals: list[NotSimulated] | None = None) -> Iterator[None]:
    """Run the user's code of the block under the guard, and raise what the guard has refused.

    The blocks of one machine's test share their ``refusals``. After the first, no run begins,
    because a client that was stopped halfway could fail in another way.
    """
    __tracebackhide__ = True
    refusals = [] if refusals is None else refusals
    if refusals:
        raise refusals[0]
    with installed_guard() as guard:
        error = None
        try:
            yield
        except BaseException as raised:
            error = raised
            raise
        finally:
            if (refusal := guard.take_refusal()) is not None:
                refusals.append(refusal)
            raise_in_place_of(error, next(iter(refusals), None))


def raise_in_place_of(error: BaseException | None, refusal: NotSimulated | None) -> None:
    """Raise a refusal, if there was one, since the ``error`` may only follow from it."""
    __tracebackhide__ = True
    if isinstance(error, KeyboardInterrupt | ExternalTimeout):
        return
    if refusal is not None:
        raise refusal from None
    if error is not None:
        reject_kubeconfig_error(error)


@contextmanager
def installed_guard() -> Iterator[Guard]:
    """Install the guard, unless that has been done. The caller must report its refusals."""
    guard = (
        _scopes[-1] if _scopes else Guard((*_environments, present_environment()), loaded_servers())
    )
    _scopes.append(guard)
    try:
        if len(_scopes) == 1:
            _install(guard)
        yield guard
    finally:
        _scopes.pop()
        if not _scopes:
            _patches.close()


def _install(guard: Guard) -> None:
    _patches.enter_context(keeping_configurations())
    _set_default(_patches)
    install_checks(_patches, guard)
    _patches.call_before(threading.Thread, "start", guard.note_thread)


def install_checks(patches: Patches, guard: Guard) -> ChildRequests:
    """Show a guard each connection and each child process. Return the listener for the latter."""
    child_requests = patches.enter_context(closing(ChildRequests(guard)))
    track_origins(patches)
    patches.enter_context(watching_kubeconfigs())
    Connections(guard).patch(patches)
    ChildProcesses(guard, child_requests).patch(patches)
    guard_grpc(patches, guard)
    return child_requests


def _set_default(patches: Patches) -> None:
    if not is_served(os.environ.get("KUBECONFIG", "")):  # as under ``wavetank serve -- pytest``
        patches.enter_context(as_default_cluster(kubeconfig_file()))


@contextmanager
def remembering(environment: Mapping[str, str]) -> Iterator[None]:
    """Let the guards that begin in the block also refuse the clusters of an earlier environment."""
    _environments.append(environment)
    try:
        yield
    finally:
        _environments.remove(environment)


@contextmanager
def simulated_default() -> Iterator[None]:
    """Make the simulation the default cluster during the block, also at import. Refuse no other."""
    with remembering(present_environment()), watching_kubeconfigs(), Patches() as patches:
        _set_default(patches)
        patches.call_before(socket.socket, "connect", _explain_request)
        yield


def _explain_request(caller: FrameType, sock: socket.socket, address: Any) -> None:
    __tracebackhide__ = True
    if is_server_address(address):
        sock.close()
        raise request_outside_procedure(caller)
