"""Installs the guard for as long as a test lasts. Nested scopes share it."""

from __future__ import annotations

import os
import socket
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from types import FrameType
from typing import Any

from wavetank.core.interception.patches import Patches
from wavetank.core.interrupts.deadlines import ExternalTimeout
from wavetank.stateful.guard.child_processes import ChildProcesses
from wavetank.stateful.guard.connections import Connections
from wavetank.stateful.guard.default_cluster import as_default_cluster, loaded_configurations
from wavetank.stateful.guard.grpc_calls import guard_grpc
from wavetank.stateful.guard.guard import Guard
from wavetank.stateful.guard.simulated_address import (
    is_server_address,
    kubeconfig_file,
    request_outside_procedure,
)
from wavetank.stateful.guard.user_clusters import is_served
from wavetank.stateful.runtime.callers import NotSimulated
from wavetank.stateful.runtime.home_kubeconfig import reject_home_kubeconfig

_scopes: list[Guard] = []
"""The guard, once for each open scope. Tests on several threads may end in any order."""

_patches = Patches()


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
        reject_home_kubeconfig(error)


@contextmanager
def installed_guard(*earlier_environments: Mapping[str, str]) -> Iterator[Guard]:
    """Install the guard, unless that has been done. The caller must report its refusals."""
    guard = _scopes[-1] if _scopes else _new_guard(earlier_environments)
    _scopes.append(guard)
    try:
        if len(_scopes) == 1:
            _install(guard)
        yield guard
    finally:
        _scopes.pop()
        if not _scopes:
            _patches.close()


def _new_guard(earlier_environments: tuple[Mapping[str, str], ...]) -> Guard:
    """A default configuration without credentials is that of a mock."""
    loaded = [each.host for each in loaded_configurations() if each.api_key or each.cert_file]
    return Guard((*earlier_environments, dict(os.environ)), loaded)


def _install(guard: Guard) -> None:
    for each in loaded_configurations():  # later tests rely on it, whatever this one loads
        _patches.set(type(each), _default=each)
    if not is_served(os.environ.get("KUBECONFIG", "")):  # as under ``wavetank serve -- pytest``
        _patches.enter_context(as_default_cluster(kubeconfig_file()))
    Connections(guard).patch(_patches)
    _patches.enter_context(ChildProcesses(guard)).patch(_patches)
    guard_grpc(_patches, guard)


@contextmanager
def simulated_default() -> Iterator[None]:
    """Make the simulation the default cluster during the block, also at import. Refuse no other."""
    with as_default_cluster(kubeconfig_file()), Patches() as patches:
        patches.call_before(socket.socket, "connect", _explain_request)
        yield


def _explain_request(caller: FrameType, sock: socket.socket, address: Any) -> None:
    __tracebackhide__ = True
    if is_server_address(address):
        sock.close()
        raise request_outside_procedure(caller)
