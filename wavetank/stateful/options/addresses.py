"""The set-up of a test that reads ``api_url``, ``kubeconfig`` or ``etcd_url``."""

from __future__ import annotations

import ast
from typing import TYPE_CHECKING

from wavetank.core.errors import BadInput
from wavetank.stateful.options.machine_options import MachineOptions
from wavetank.stateful.user_code.user_source import (
    class_definition,
    files_of,
    is_library_class,
    last_name,
    parse_file,
)

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass

ADDRESSES = ("api_url", "kubeconfig", "etcd_url")

_MODELS_WITH_CLIENTS = {"kube": "served", "full": "served-full"}


def reads_address(machine: MachineClass) -> bool:
    """Return whether a class plainly reads one of its addresses. Only a run shows other reads."""
    if machine._wavetank_has_address:
        return True
    classes = [each for each in machine.__mro__ if not is_library_class(each)]
    names = {name for name in ADDRESSES if hasattr(machine, name)}
    names.difference_update(*map(vars, classes))
    bodies = filter(None, map(class_definition, classes))
    names &= {
        node.attr
        for body in bodies
        for node in ast.walk(body)
        if isinstance(node, ast.Attribute) and last_name(node.value) == "self"
    }
    return bool(names) and not names <= _assigned_attributes(classes)


def _assigned_attributes(classes: list[type]) -> set[str]:
    nodes = (node for file in files_of(classes) for node in ast.walk(parse_file(file)))
    return {e.attr for e in nodes if isinstance(e, ast.Attribute) and isinstance(e.ctx, ast.Store)}


def model_with_clients(options: MachineOptions) -> str:
    """Return the name of the model that adds HTTP clients to that of the options."""
    if options.model == "network":
        raise BadInput(
            "api_url and kubeconfig need KubeMachine, RunbookMachine or FullMachine; "
            "the network model takes no requests from client libraries"
        )
    return _MODELS_WITH_CLIENTS.get(options.model, options.model)
