"""Shows the guard the real channels and calls of grpcio, whose sockets are not Python's."""

from __future__ import annotations

import os
from functools import partial
from importlib import import_module
from types import FrameType
from typing import Any

from wavetank.core.interception.patches import Patches
from wavetank.stateful.guard.guard import Guard
from wavetank.stateful.guard.simulated_address import is_server_address

CHANNEL_MODULES = ("grpc._channel", "grpc.aio._channel")

_DEFAULT_PORT = 443


def guard_grpc(patches: Patches, guard: Guard) -> None:
    """Patch grpcio now, or when the test imports it. Most tests would not wait for that import."""
    patches.once_imported("grpc", lambda grpc: _patch_channels(patches, guard))


def _patch_channels(patches: Patches, guard: Guard) -> None:
    for module in map(import_module, CHANNEL_MODULES):
        patches.call_before(module.Channel, "__init__", partial(_before_channel, guard))
        for name, each in vars(module).items():
            if name.endswith("MultiCallable") and each.__module__ == module.__name__:
                for method in vars(each).keys() & {"__call__", "with_call", "future"}:
                    patches.call_before(each, method, partial(_before_call, guard))


def _before_channel(guard: Guard, caller: FrameType, _channel: Any, target: str, *_: Any) -> None:
    # A client may wait for its channel before any call. One to the simulation is harmless.
    __tracebackhide__ = True
    for address in addresses_in(target):
        if not is_server_address(address):
            guard.check_connection(address, caller)


def _before_call(guard: Guard, caller: FrameType, method: Any, *_: Any, **__: Any) -> None:
    # Each call is checked too, since its channel may be older than the test.
    __tracebackhide__ = True
    target = getattr(method, "_target", None) or getattr(method._channel, "target", b"")
    for address in addresses_in(os.fsdecode(target() if callable(target) else target)):
        guard.check_connection(address, caller)


def addresses_in(target: str) -> list[Any]:
    """Parse a target such as ``dns:///host:2379`` or ``ipv4:10.0.0.1:2379,10.0.0.2:2379``."""
    if target.startswith("unix:"):
        return [target.removeprefix("unix:").removeprefix("//")]
    addresses = []
    for each in target.removeprefix("ipv4:").removeprefix("dns:").rpartition("/")[2].split(","):
        host, _, port = each.rpartition(":")
        if port.isdecimal():
            addresses.append((host.strip("[]"), int(port)))
        else:
            addresses.append((each, _DEFAULT_PORT))
    return addresses
