"""Leads the default configuration of client libraries and child processes to a kubeconfig."""

from __future__ import annotations

import builtins
import errno
import io
import os
import sys
from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from functools import lru_cache
from pathlib import Path
from types import FrameType, ModuleType
from typing import Any, NamedTuple

from wavetank.core.interception.host_names import LOOPBACK
from wavetank.core.interception.patches import Patches
from wavetank.stateful.guard.simulated_address import spare_kubeconfig_file
from wavetank.stateful.guard.user_clusters import PROXY_VARIABLES, URL_VARIABLES, is_served
from wavetank.stateful.runtime.kubeconfig_errors import HOME_KUBECONFIG

POD_VARIABLES = ("KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT")

SERVER_VARIABLES = (*POD_VARIABLES, *URL_VARIABLES)
"""The variables that lead to a cluster without a kubeconfig."""

SERVICE_ACCOUNT_FOLDER = "/var/run/secrets/kubernetes.io/serviceaccount"

_DEFAULT_LOCATION = "KUBE_CONFIG_DEFAULT_LOCATION"
"""The official clients and Patroni copy ``KUBECONFIG`` into this variable at their import."""


class _Default(NamedTuple):
    """The ``kubeconfig`` of a block, and the variables that it has ``replaced``."""

    kubeconfig: str
    replaced: Mapping[str, str | None]


_defaults: list[_Default] = []
"""The open blocks of :func:`as_default_cluster`."""


@contextmanager
def as_default_cluster(kubeconfig: str) -> Iterator[None]:
    """During the block, make a kubeconfig the default, and hide that the process is in a pod."""
    variables = {"KUBECONFIG": kubeconfig, **dict.fromkeys(SERVER_VARIABLES), **_proxy_exceptions()}
    replaced = {name: os.environ.get(name) for name in ("KUBECONFIG", *SERVER_VARIABLES)}
    default = _Default(kubeconfig, replaced)
    with ExitStack() as stack:
        _defaults.append(default)
        stack.callback(_defaults.remove, default)
        stack.enter_context(_configured_by(variables))
        if Path(SERVICE_ACCOUNT_FOLDER).exists():
            _hide_service_account(stack.enter_context(Patches()))
        yield


def as_users_default() -> AbstractContextManager[None]:
    """During the block, the default cluster is the last one that wavetank has not set."""
    variables: Mapping[str, str | None] = os.environ
    for each in reversed(_defaults):
        if variables.get("KUBECONFIG") == each.kubeconfig:
            variables = each.replaced
    return nullcontext() if variables is os.environ else _configured_by(variables)


def wavetanks_kubeconfig() -> str:
    """Return the test's default kubeconfig, even if the test has changed ``KUBECONFIG``."""
    present = os.environ.get("KUBECONFIG", "")
    if is_served(present):
        return present
    return _defaults[-1].kubeconfig if _defaults else spare_kubeconfig_file()


@contextmanager
def _configured_by(variables: Mapping[str, str | None]) -> Iterator[None]:
    usual = os.environ.get("KUBECONFIG", HOME_KUBECONFIG)
    modules = configuration_modules()
    earlier = {each: vars(each)[_DEFAULT_LOCATION] for each in modules}
    try:
        for module in modules:
            setattr(module, _DEFAULT_LOCATION, variables["KUBECONFIG"] or HOME_KUBECONFIG)
        with changed_variables(**variables):
            yield
    finally:
        for module in configuration_modules():  # also the new ones
            setattr(module, _DEFAULT_LOCATION, earlier.get(module, usual))


def configuration_modules() -> list[ModuleType]:
    """Return the modules that have copied ``KUBECONFIG`` at their import."""
    return _modules_with_default_location(len(sys.modules))


@lru_cache(maxsize=1)
def _modules_with_default_location(_module_count: int) -> list[ModuleType]:
    modules = (each for each in list(sys.modules.values()) if type(each) is ModuleType)
    return [each for each in modules if _DEFAULT_LOCATION in vars(each)]


def _hide_service_account(patches: Patches) -> None:
    # Some libraries take the token's file for the sign of a pod, whatever the variables say.

    def check(_caller: FrameType, path: Any = None, *_others: Any, **_options: Any) -> None:
        name = os.fspath(path) if isinstance(path, os.PathLike) else path
        is_inside = isinstance(name, str) and SERVICE_ACCOUNT_FOLDER.removeprefix("/var") in name
        if is_inside and "KUBERNETES_SERVICE_HOST" not in os.environ:
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), name)

    for owner, name in ((builtins, "open"), (io, "open"), (os, "stat")):
        patches.call_before(owner, name, check)


def _proxy_exceptions() -> dict[str, str]:
    """Return the variables that keep a proxy from taking the requests to wavetank's servers."""
    if not _proxy_variables():
        return {}
    hosts = os.environ.get("no_proxy") or os.environ.get("NO_PROXY", "")
    if hosts == "*" or LOOPBACK in hosts.split(","):
        return {}
    return dict.fromkeys(("no_proxy", "NO_PROXY"), f"{hosts},{LOOPBACK}".removeprefix(","))


def without_proxies() -> AbstractContextManager[None]:
    """During the block, keep a proxy of the environment from taking any request."""
    return changed_variables(**dict.fromkeys(_proxy_variables()))


def _proxy_variables() -> list[str]:
    spellings = (*PROXY_VARIABLES, *map(str.upper, PROXY_VARIABLES))
    return [name for name in spellings if name in os.environ]


@contextmanager
def changed_variables(**values: str | None) -> Iterator[None]:
    """Set environment variables during the block. None removes one."""
    with ExitStack() as stack:
        for name, value in values.items():
            earlier = os.environ.get(name)
            if earlier != value:
                stack.callback(_restore_variable, name, value, earlier)
                _set_variable(name, value)
        yield


def _restore_variable(name: str, own: str | None, earlier: str | None) -> None:
    # The test's `monkeypatch` may have restored a value that is older than the block.
    if os.environ.get(name) == own:
        _set_variable(name, earlier)


def _set_variable(name: str, value: str | None) -> None:
    if value is None:
        os.environ.pop(name, None)
    else:
        os.environ[name] = value
