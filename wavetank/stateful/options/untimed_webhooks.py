"""Warns of a slow webhook in a cluster in which no request takes time."""

from __future__ import annotations

from typing import TYPE_CHECKING

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.webhook_delays import slow_webhooks
from wavetank.stateful.pass_warnings import warn_if_test_passes

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass


def warn_of_untimed_webhooks(machine: MachineClass, plane: ControlPlane) -> None:
    """Warn, if the test passes, that the delay of each slow webhook was not simulated."""
    for _, name, _ in () if plane.infrastructure else slow_webhooks(plane):
        cause = f"the delay of webhook {name} takes no simulated time"
        warn_if_test_passes(machine, f"{cause}; set control_plane = ControlPlaneConfig()")
