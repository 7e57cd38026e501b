"""Finds the API servers that the user can reach, and the proxies that lead to them."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import lru_cache
from io import FileIO
from os import stat
from pathlib import Path
from stat import S_ISREG
from typing import NamedTuple

import yaml

from wavetank.core.interception.host_names import normal_address
from wavetank.core.servers.kubeconfigs import SERVED_EXTENSION
from wavetank.stateful.guard.addresses import address_of_url

PROXY_VARIABLES = ("http_proxy", "https_proxy", "all_proxy")

URL_VARIABLES = ("KUBERNETES_MASTER", "HELM_KUBEAPISERVER")
"""For kubectl and Helm, these name a server without a kubeconfig."""

_FILES_IN_HOME = (".kube/*", ".kube/config*/*")
"""Beside ``config``, people keep a file for each cluster, also in a folder such as ``configs``."""

_MAX_FILE_BYTES = 10**7

_HEAD_BYTES = 2**14

_LIST_OF_KUBECONFIG = re.compile(rb"""(?:clusters|contexts|users)["']?\s*:""")
"""Only these keys have long values, so one of them is in the head of every kubeconfig."""

_CLUSTER_KEY = re.compile(rb"""cluster["']?\s*:\s*[{&*#\n]""")
"""Matches the key of a cluster's settings, whose value is a mapping."""


class ClusterEntry(NamedTuple):
    """A cluster of a kubeconfig. ``is_served`` says that ``wavetank serve`` has written it."""

    url: str
    server: tuple[str, int]
    proxy: tuple[str, int] | None
    is_served: bool


def clusters_in(files: Iterable[Path]) -> Iterator[ClusterEntry]:
    """Yield the clusters of these files. One that no client could read as a kubeconfig has none."""
    for file in files:
        with suppress(OSError):
            if file.is_file() and file.stat().st_size < _MAX_FILE_BYTES:
                yield from parse_clusters(file.read_bytes())


def read_if_kubeconfig(file: str | Path) -> bytes:
    """Return the content of a file that may be a kubeconfig. This is quick for any other file.

    It calls neither ``open``, which is watched, nor a function that a test may have mocked.
    """
    with suppress(OSError, ValueError):
        status = stat(file)  # noqa: PTH116
        if S_ISREG(status.st_mode) and 0 < status.st_size < _MAX_FILE_BYTES:
            with FileIO(file) as stream:
                head = stream.read(_HEAD_BYTES)
                if _LIST_OF_KUBECONFIG.search(head.replace(b"\0", b"")):  # also in UTF-16
                    return head + stream.readall()
    return b""


def files_in_home(home: Path) -> list[Path]:
    """Return the files in which people keep their kubeconfigs."""
    return [*sorted(home.glob(pattern)) for pattern in _FILES_IN_HOME]


def home_of(environment: Mapping[str, str]) -> Path:
    """Return the home folder of a process with this environment."""
    return Path(environment.get("HOME") or os.path.expanduser("~"))  # noqa: PTH111


@lru_cache(maxsize=64)
def parse_clusters(content: bytes) -> list[ClusterEntry]:
    """Return the clusters in the content of a kubeconfig."""
    if not _CLUSTER_KEY.search(content.replace(b"\0", b"")):  # parsing is slow
        return []
    try:
        # kubectl reads JSON that is indented with tabs, which YAML forbids.
        document, *_ = yaml.safe_load_all(content.replace(b"\t", b" "))
        entries = list(document["clusters"])
    except yaml.YAMLError, LookupError, TypeError, ValueError, RecursionError:
        return []
    clusters = []
    for entry in entries:
        with suppress(AttributeError, LookupError, TypeError):
            cluster = entry["cluster"]
            extensions = [each.get("name") for each in cluster.get("extensions") or ()]
            proxy = address_of_url(cluster.get("proxy-url") or "")
            if server := address_of_url(cluster["server"], "https"):
                is_served = SERVED_EXTENSION in extensions
                clusters.append(ClusterEntry(cluster["server"], server, proxy, is_served))
    return clusters


def present_environment() -> dict[str, str]:
    """Return a copy of the variables, in which ``PWD`` is true, for the relative paths in them."""
    environment = dict(os.environ)
    with suppress(OSError):  # the folder has been deleted
        environment["PWD"] = str(Path.cwd())
    return environment


def files_of(kubeconfig: str, folder: str = "") -> list[Path]:
    """Return the files of a value of ``KUBECONFIG``, for a process in this folder."""
    names = filter(None, kubeconfig.split(os.pathsep))
    return [Path(folder, os.path.expanduser(each)) for each in names]  # noqa: PTH111


def is_served(kubeconfig: str) -> bool:
    """Return whether a value of ``KUBECONFIG`` names only clusters that wavetank serves."""
    files = files_of(kubeconfig)
    with suppress(OSError):  # parsing a large file of the user's would slow down every test
        if files and files[0].is_file() and SERVED_EXTENSION.encode() in files[0].read_bytes():
            return all(each.is_served for each in clusters_in(files))
    return False


def in_cluster_server(environment: Mapping[str, str]) -> tuple[str, int] | None:
    """Return the API server of a pod with this environment."""
    host = environment.get("KUBERNETES_SERVICE_HOST")
    port = environment.get("KUBERNETES_SERVICE_PORT", "")
    return (host, int(port) if port.isdecimal() else 443) if host else None


class UserClusters:
    """What these ``environments`` lead to, and the URLs that libraries have ``loaded``.

    - ``servers``: for the address of each real cluster, what names it.
    - ``served``: the addresses of ``wavetank serve``, which are not among those.
    """

    def __init__(self, environments: Iterable[Mapping[str, str]], loaded: Iterable[str]) -> None:
        self.servers: dict[str, str] = {}
        self.served: set[str] = set()
        self.proxies: set[str] = set()
        for environment in environments:
            self._add_environment(environment)
        for url in loaded:
            self._add_server(address_of_url(url), "a kubeconfig that was loaded before the test")
        for each in self.served:
            self.servers.pop(each, None)

    def has_host(self, name: str) -> bool:
        """Return whether a real cluster is on this host, at any port."""
        return any(each.startswith(normal_address((name, ""))) for each in self.servers)

    def _add_environment(self, environment: Mapping[str, str]) -> None:
        home = home_of(environment)
        for file in files_of(environment.get("KUBECONFIG", ""), environment.get("PWD", "")):
            self._add_file(file, "KUBECONFIG")
        for file in files_in_home(home):
            self._add_file(file, f"~/{file.relative_to(home).as_posix()}")
        self._add_server(in_cluster_server(environment), "KUBERNETES_SERVICE_HOST")
        for name, value in environment.items():
            if name in URL_VARIABLES:
                self._add_server(address_of_url(value, "https"), name)
            elif name.lower() in PROXY_VARIABLES:
                self._add_proxy(address_of_url(value, "http"))

    def _add_file(self, file: Path, source: str) -> None:
        for cluster in clusters_in([file]):
            self._add_server(cluster.server, source)
            self._add_proxy(cluster.proxy)
            if cluster.is_served:
                self.served.add(normal_address(cluster.server))

    def _add_server(self, address: tuple[str, int] | None, source: str) -> None:
        if address is not None:
            self.servers.setdefault(normal_address(address), source)

    def _add_proxy(self, address: tuple[str, int] | None) -> None:
        if address is not None:
            self.proxies.add(normal_address(address))
