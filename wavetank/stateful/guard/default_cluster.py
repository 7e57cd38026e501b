"""Leads the default configuration of client libraries and child processes to a kubeconfig."""

from __future__ import annotations

import builtins
import errno
import io
import os
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import lru_cache
from pathlib import Path
from types import FrameType, ModuleType
from typing import Any

from wavetank.core.interception.host_names import LOOPBACK
from wavetank.core.interception.patches import Patches
from wavetank.stateful.guard.user_clusters import PROXY_VARIABLES, URL_VARIABLES

SERVER_VARIABLES = ("KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT", *URL_VARIABLES)
"""These lead to a cluster without a kubeconfig."""

SERVICE_ACCOUNT_FOLDER = "/var/run/secrets/kubernetes.io/serviceaccount"

_DEFAULT_LOCATION = "KUBE_CONFIG_DEFAULT_LOCATION"
"""The official clients and Patroni copy ``KUBECONFIG`` into this variable at their import."""


@contextmanager
def as_default_cluster(kubeconfig: str) -> Iterator[None]:
    """During the block, this is the default kubeconfig, and the process is in no pod."""
    usual = os.environ.get("KUBECONFIG", "~/.kube/config")
    modules = _modules_with_default_location(len(sys.modules))
    earlier = {each: vars(each)[_DEFAULT_LOCATION] for each in modules}
    variables = {"KUBECONFIG": kubeconfig, **dict.fromkeys(SERVER_VARIABLES), **_proxy_exceptions()}
    try:
        for module in modules:
            setattr(module, _DEFAULT_LOCATION, kubeconfig)
        with _variables(**variables), Patches() as patches:
            if Path(SERVICE_ACCOUNT_FOLDER).exists():
                _hide_service_account(patches)
            yield
    finally:
        for module in _modules_with_default_location(len(sys.modules)):  # also the new ones
            setattr(module, _DEFAULT_LOCATION, earlier.get(module, usual))


@lru_cache(maxsize=1)
def _modules_with_default_location(_module_count: int) -> list[ModuleType]:
    modules = (each for each in list(sys.modules.values()) if type(each) is ModuleType)
    return [each for each in modules if _DEFAULT_LOCATION in vars(each)]


def loaded_configurations() -> list[Any]:
    """Return the defaults that ``load_kube_config`` has stored in the official clients."""
    modules = _modules_with_default_location(len(sys.modules))
    classes = (vars(each).get("Configuration") for each in modules)
    return [loaded for each in classes if (loaded := getattr(each, "_default", None)) is not None]


def _hide_service_account(patches: Patches) -> None:
    """Some libraries take the token's file for the sign of a pod, whatever the variables say."""

    def check(_caller: FrameType, path: Any = None, *_others: Any, **_options: Any) -> None:
        name = os.fspath(path) if isinstance(path, os.PathLike) else path
        if isinstance(name, str) and SERVICE_ACCOUNT_FOLDER.removeprefix("/var") in name:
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
    return _variables(**dict.fromkeys(_proxy_variables()))


def _proxy_variables() -> list[str]:
    spellings = (*PROXY_VARIABLES, *map(str.upper, PROXY_VARIABLES))
    return [name for name in spellings if name in os.environ]


@contextmanager
def _variables(**values: str | None) -> Iterator[None]:
    """Set environment variables during the block. None removes one."""
    with ExitStack() as stack:
        for name, value in values.items():
            stack.callback(_set_variable, name, os.environ.get(name))
            _set_variable(name, value)
        yield


def _set_variable(name: str, value: str | None) -> None:
    if value is None:
        os.environ.pop(name, None)
    else:
        os.environ[name] = value
