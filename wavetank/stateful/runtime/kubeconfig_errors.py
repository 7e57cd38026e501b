"""Explains the failure of code that asks for another configuration than the test's.

That is a mistake in the test's set-up, and no counterexample.
"""

from __future__ import annotations

from os.path import expanduser
from pathlib import PurePath
from traceback import walk_tb

from wavetank.core.errors import BadInput
from wavetank.core.modules.frames import module_of
from wavetank.core.modules.imported_files import file_of_module
from wavetank.core.modules.static_values import is_instance
from wavetank.stateful.runtime.callers import NotSimulated, is_program_module
from wavetank.stateful.user_code.call_sites import is_users_file

HOME_KUBECONFIG = "~/.kube/config"

OTHER_CONFIGURATION = (
    'the test has one kubeconfig, with the context "wavetank", and no in-cluster configuration; '
    "pass the attribute kubeconfig (in a plain test, tank_cluster.kubeconfig), "
    "or no path and no context"
)

_ERROR_CLASSES = ("ConfigException", "ConfigError")
"""Kubernetes' client libraries give their errors of configuration these names."""


def reject_kubeconfig_error(error: BaseException) -> None:
    """Raise ``NotSimulated`` if an error says that a client's configuration was not found."""
    __tracebackhide__ = True
    if isinstance(error, BaseExceptionGroup):
        for member in error.exceptions:
            reject_kubeconfig_error(member)
    if isinstance(error, AssertionError | BadInput) or not isinstance(error, Exception):
        return
    if _involves_home_kubeconfig(error):
        problem = f"the code loads {HOME_KUBECONFIG}"
    elif _is_error_of_library(type(error)):
        problem = f"the library raises {type(error).__name__}: {error}"
    else:
        return
    position = ""
    for frame, line in walk_tb(error.__traceback__):
        if is_users_file(frame.f_code.co_filename):
            position = f"{PurePath(frame.f_code.co_filename).name}:{line}: "
    raise NotSimulated(f"{position}{problem}\n  {OTHER_CONFIGURATION}") from error


def _is_error_of_library(kind: type) -> bool:
    package = kind.__module__.partition(".")[0]
    file = file_of_module(package)
    return kind.__name__ in _ERROR_CLASSES and "kube" in package and not is_users_file(file)


def _involves_home_kubeconfig(error: Exception) -> bool:
    """Return whether the error comes from ``open``, or from a library, with that path."""
    values = [error.filename] if isinstance(error, OSError) else []
    for frame, _ in walk_tb(error.__traceback__):
        module = module_of(frame)
        if is_program_module(module) and not is_users_file(frame.f_code.co_filename):
            values += frame.f_locals.values()
    spellings = (HOME_KUBECONFIG, expanduser(HOME_KUBECONFIG))  # noqa: PTH111
    return any(str(each) in spellings for each in values if is_instance(each, str | PurePath))
