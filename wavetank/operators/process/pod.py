"""One replica of an operator: its processes, its namespaces, and its way to the API server."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from wavetank.operators.process.group import ProcessGroup
from wavetank.operators.process.isolation import Namespaces
from wavetank.operators.process.listener import Listener
from wavetank.operators.process.proxy import attach_proxy
from wavetank.operators.simulation import OperatorSimulation


class OperatorPod:
    """The ``process`` that runs ``command``, and the ``listener`` that passes its requests on.

    Each has its own ``namespaces``, where the system allows them, and needs its own ``home``.
    """

    def __init__(
        self, tank: OperatorSimulation, name: str, command: Sequence[str], home: Path
    ) -> None:
        self.namespaces = Namespaces()
        with self.namespaces.entered():
            self.listener = Listener(tank.ask)
        proxy = attach_proxy(tank, self.listener, home, is_isolated=self.namespaces.is_isolated)
        self.process = ProcessGroup(
            name, command, home, self.listener.url, variables=proxy, inside=self.namespaces.entered
        )

    def start(self, now: float | None = None) -> None:
        """Start the operator, with ``now`` on a controlled clock. See :class:`ProcessGroup`."""
        self.process.start(now)

    def close(self) -> None:
        """Kill the operator and release everything."""
        self.process.kill()
        self.listener.close()
        self.namespaces.close()
