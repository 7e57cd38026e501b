"""Base classes of the actions on one process or one node, which several modules share."""

from __future__ import annotations

from wavetank.model.interface import Action
from wavetank.model.semantic_types import NodeName, ProcessName
from wavetank.model.values import frozen


@frozen
class OfProcess(Action):
    """An action of, or on, one process.

    ``process``: the process's name.
    """

    process: ProcessName


@frozen
class OfNode(Action):
    """An action on one node.

    ``node``: the node's name.
    """

    node: NodeName
