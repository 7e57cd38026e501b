"""Stalled API server fault: its etcd watch is stuck, so it serves an increasingly stale cache.

Only the watch stalls; reads and writes that go to etcd still work. Connected processes receive no
new events, and a process that restarts against this server starts from stale state
(kubernetes/kubernetes issue 59848). A restart of the API server ends the stall.
"""

from __future__ import annotations

from wavetank.model.cluster.choices import server_choices
from wavetank.model.cluster.cluster import ClusterTransition, ControlPlane
from wavetank.model.cluster.servers import OfApiServer
from wavetank.model.evolve import evolve
from wavetank.model.fault_impact import Impact
from wavetank.model.faults import fault_rule
from wavetank.model.interface import Rule, Transition
from wavetank.model.values import frozen

STALL_API_SERVER_FAULT = "stall api server"


@frozen
class StallServer(OfApiServer):
    """An API server stops receiving events from etcd."""

    affects = Impact("api server", is_opt_in=True)

    def sentence(self) -> str:
        return f"the etcd watch of API server {self.server} stalls"


@frozen
class ResumeServer(OfApiServer):
    """A stalled API server resumes receiving events from etcd."""

    def sentence(self) -> str:
        return f"the etcd watch of API server {self.server} resumes"


def _stall_api_server(plane: ControlPlane, action: StallServer) -> ClusterTransition:
    return Transition(evolve(plane, stalled=tuple(sorted((*plane.stalled, action.server)))))


def _resume_api_server(plane: ControlPlane, action: ResumeServer) -> ClusterTransition:
    return Transition(evolve(plane, stalled=tuple(n for n in plane.stalled if n != action.server)))


def stall_rules() -> tuple[Rule[ControlPlane], ...]:
    """Return the rules that stall and resume API servers."""
    return (
        fault_rule(
            STALL_API_SERVER_FAULT,
            StallServer,
            _stall_api_server,
            server_choices,
            lambda plane, action: (
                "the watch is already stalled" if action.server in plane.stalled else None
            ),
        ),
        Rule(
            ResumeServer,
            _resume_api_server,
            server_choices,
            lambda plane, action: (
                None if action.server in plane.stalled else "the watch is not stalled"
            ),
            weight=1,
            allowed=lambda plane: (
                bool(plane.stalled) or not plane.faults.is_spent(STALL_API_SERVER_FAULT)
            ),
        ),
    )
