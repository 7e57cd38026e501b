"""The defaults that ``load_kube_config`` stores in the official clients, for each new client."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from wavetank.core.older_heap import whole_heap
from wavetank.stateful.guard.default_cluster import configuration_modules
from wavetank.stateful.guard.opened_kubeconfigs import note_server
from wavetank.stateful.guard.simulated_address import server_url

_simulated: dict[Any, Any] = {}
"""By class, the simulation's configuration from an earlier test, as from a late import."""


def _loaded() -> dict[Any, Any]:
    """Return the default of each class ``Configuration``, which is None until one is loaded."""
    classes: list[Any] = [vars(each).get("Configuration") for each in configuration_modules()]
    return {each: each._default for each in classes if hasattr(each, "_default")}


def loaded_servers() -> list[str]:
    """Return the URLs of the defaults. One without credentials is that of a mock."""
    return [each.host for each in _loaded().values() if _has_credentials(each)]


def note_configured_clients() -> None:
    """Count the server of each other configuration as opened, since no guard has seen its file."""
    if not (classes := tuple(_loaded())):
        return
    with whole_heap():
        referrers = gc.get_referrers(*classes)
    for each in referrers:
        if type(each) in classes and _has_credentials(each):
            note_server(each.host, "a kubeconfig that was loaded before the tests")


def _has_credentials(configuration: Any) -> bool:
    return configuration is not None and bool(configuration.api_key or configuration.cert_file)


@contextmanager
def keeping_configurations() -> Iterator[None]:
    """Let only later such blocks find what the block loads, and only if they have no default."""
    earlier = _loaded()
    for kind, default in earlier.items():
        kind._default = default or _simulated.get(kind)
    try:
        yield
    finally:
        for kind, default in _loaded().items():
            if default is not None and default.host == server_url():
                _simulated[kind] = default
            kind._default = earlier.get(kind)
