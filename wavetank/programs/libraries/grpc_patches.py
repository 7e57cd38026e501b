"""Leads the channels of grpcio to the simulated etcd, and applies the guard to all others.

``insecure_channel`` looks its class up at each call, so this reaches a name that was bound earlier.
"""

from __future__ import annotations

import sys
from importlib import import_module
from typing import Any

from wavetank.core.interception.patches import Patches
from wavetank.programs.libraries.addresses import is_server_address
from wavetank.stateful.execution.user_clock import present_execution
from wavetank.stateful.runtime.callers import NotSimulated, users_line

_DEFAULT_PORT = 443


def patch_grpc(patches: Patches) -> None:
    """Replace both classes of channel, unless that has been done."""
    for module in map(import_module, ("grpc._channel", "grpc.aio._channel")):
        if module.Channel.__module__ != __name__:
            patches.set(module, Channel=_intercepting(module.Channel))


def _intercepting(real_class: type[Any]) -> type[Any]:
    class Channel(real_class):  # type: ignore[misc]
        def __new__(cls, target: str, _options: Any, credentials: Any, *others: Any) -> Any:
            __tracebackhide__ = True
            addresses = _addresses_in(target)
            if not all(is_server_address(*each) for each in addresses):
                _apply_guard(addresses)
                return object.__new__(cls)
            if credentials is not None:
                _refuse("TLS", "connect without certificates")
            if any(others[1:]):
                _refuse("an interceptor of grpc.aio", "create the channel without one")
            return _simulated_channel(is_async=".aio." in real_class.__module__)

    return Channel


def _addresses_in(target: str) -> list[tuple[str, int]]:
    """Parse a target such as ``dns:///host:2379`` or ``ipv4:10.0.0.1:2379,10.0.0.2:2379``."""
    addresses = []
    for each in target.removeprefix("ipv4:").removeprefix("dns:").rpartition("/")[2].split(","):
        host, _, port = each.rpartition(":")
        if port.isdecimal():
            addresses.append((host.strip("[]"), int(port)))
        else:
            addresses.append((each, _DEFAULT_PORT))
    return addresses


def _apply_guard(addresses: list[tuple[str, int]]) -> None:
    __tracebackhide__ = True
    execution = present_execution()
    runtime = execution and execution.rule_run and execution.rule_run.runtime
    if runtime and runtime.current_thread() is not None:
        for each in addresses:
            runtime.connect(each)


def _simulated_channel(*, is_async: bool) -> Any:
    from wavetank.programs.libraries.grpc_aio_channels import AsyncChannel
    from wavetank.programs.libraries.grpc_channels import Channel

    return AsyncChannel() if is_async else Channel()


def _refuse(feature: str, advice: str) -> None:
    __tracebackhide__ = True
    error = NotSimulated(f"{users_line(sys._getframe())}{feature} is not simulated; {advice}")
    execution = present_execution()
    if execution is not None and execution.rule_run is not None:
        execution.rule_run.stop(error)
    raise error
