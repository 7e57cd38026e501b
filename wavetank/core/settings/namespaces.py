"""The namespace of objects whose manifest names none, as set by ``--namespace``.

As with ``helm install -n``, an object that names a namespace keeps it.
"""

from __future__ import annotations

import re
from contextlib import AbstractContextManager
from contextvars import ContextVar

from wavetank.core.context_variables import setting
from wavetank.core.errors import BadInput, truncate_name

_DNS_LABEL = re.compile(r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?")

_current = ContextVar("namespace", default="")


def current_namespace() -> str:
    """Return the namespace that readers give to objects without one."""
    return _current.get() or "default"


def is_namespace_given() -> bool:
    """Return whether the user chose the current namespace, even if it is ``default``."""
    return bool(_current.get())


def check_namespace(name: str | None, origin: str) -> None:
    """Raise ``BadInput`` for an invalid name. ``origin`` says where the user gave it."""
    if name and not _DNS_LABEL.fullmatch(name):
        raise BadInput(
            f"{origin} {truncate_name(name)!r}: expected at most 63 lowercase letters, digits "
            "and hyphens, starting and ending with a letter or digit"
        )


def use_default_namespace(name: str | None) -> AbstractContextManager[None]:
    """Within the block, read objects without a namespace into ``name``. None changes nothing."""
    check_namespace(name, "--namespace")
    return setting(_current, name or _current.get())
