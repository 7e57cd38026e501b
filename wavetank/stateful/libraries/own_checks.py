"""Recognizes a read with which a test checks a result, as in ``assert api.read(...).data``.

Nobody handles an error there, so an injection would only fail the test's own check. An assertion
that calls the code under test, as ``assert launcher.run()`` does, is no such read.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from functools import lru_cache
from itertools import takewhile
from pathlib import PurePath

from wavetank.stateful.calls.concurrency.origins import Origin
from wavetank.stateful.user_code.call_sites import SourceLine, is_users_file
from wavetank.stateful.user_code.statements import is_in_assertion

_CLIENT_PACKAGES = frozenset(
    (
        *("kubernetes", "kubernetes_asyncio", "lightkube", "kr8s", "pykube", "cloudcoil"),
        *("etcd3", "etcd3gw", "aetcd", "grpc"),
        *("requests", "urllib3", "httpx", "httpx2", "aiohttp"),
    )
)
"""Any other installed package may be the code under test."""

_CLIENTS_WITH_OWN_TASKS = frozenset(("kr8s", "grpc"))
"""The request of any other client is on another task only if some code has put it there."""

_WRAPPERS = frozenset(("pydantic", "anyio", "wavetank"))
"""The packages that can stand between a caller and its client, as the standard library can."""

_INSTALLATION_FOLDERS = ("site-packages", "dist-packages")


def cached_own_checks() -> Callable[[Origin, tuple[str, ...]], bool]:
    """Return :func:`is_own_check` for one test. Each call would look for changes of a file."""
    return lru_cache(maxsize=256)(is_own_check)


def is_own_check(origin: Origin, test_files: Collection[str]) -> bool:
    """Return whether an assertion in one of a test's files calls a client library itself."""
    line = origin.lines[-1]
    is_of_test = line.file in test_files or line.file.endswith("conftest.py")
    if not (is_of_test and is_in_assertion(line.file, line.number)):
        return False
    inner = list(takewhile(lambda each: not is_users_file(each.file), reversed(origin.stack)))
    called = _first_package(reversed(inner))
    is_same_task = line in origin.stack
    return not called or called in (_CLIENT_PACKAGES if is_same_task else _CLIENTS_WITH_OWN_TASKS)


def _first_package(lines: Iterable[SourceLine]) -> str:
    packages = (_installed_package(each.file) for each in lines)
    return next((each for each in packages if each and each not in _WRAPPERS), "")


@lru_cache(maxsize=256)
def _installed_package(file: str) -> str:
    """Return the top-level package of an installed file, or "" for any other file."""
    parts = PurePath(file).parts
    folders = [index for index, each in enumerate(parts[:-1]) if each in _INSTALLATION_FOLDERS]
    return parts[folders[-1] + 1] if folders else ""
