"""Explains the failure of code that names ``~/.kube/config`` on a computer without a cluster."""

from __future__ import annotations

from os.path import expanduser
from pathlib import PurePath
from traceback import walk_tb

from wavetank.core.errors import BadInput
from wavetank.stateful.runtime.callers import NotSimulated, is_program_module
from wavetank.stateful.user_code.call_sites import is_users_file

_HOME_KUBECONFIG = "~/.kube/config"


def reject_home_kubeconfig(error: BaseException) -> None:
    """Raise ``NotSimulated`` if the error comes from ``open`` or a library that has that path."""
    __tracebackhide__ = True
    if isinstance(error, BaseExceptionGroup):
        for member in error.exceptions:
            reject_home_kubeconfig(member)
    if isinstance(error, AssertionError | BadInput) or not isinstance(error, Exception):
        return
    values = [error.filename] if isinstance(error, OSError) else []
    position = ""
    for frame, line in walk_tb(error.__traceback__):
        if is_users_file(frame.f_code.co_filename):
            position = f"{PurePath(frame.f_code.co_filename).name}:{line}: "
        elif is_program_module(str(frame.f_globals.get("__name__"))):
            values += frame.f_locals.values()
    spellings = (_HOME_KUBECONFIG, expanduser(_HOME_KUBECONFIG))  # noqa: PTH111
    if any(str(each) in spellings for each in values if issubclass(type(each), str | PurePath)):
        raise NotSimulated(
            f"{position}the test loads {_HOME_KUBECONFIG}, which is not the test's kubeconfig; "
            "pass self.kubeconfig (with tank_cluster, tank_cluster.kubeconfig), or no path"
        ) from error
