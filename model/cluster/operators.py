"""The action that ends a test of an external operator, for the invariants to check convergence.

``wavetank hunt --operator`` runs a real operator against a simulated cluster. Its requests are
actions like those of any external client (``clients.py``), under the name
:data:`OPERATOR_CLIENT_NAME`. At the end of a run, one more action records that the operator was
left undisturbed, and which objects it produces in a fault-free run. The action changes nothing; the
invariants compare the cluster with it.
"""

from __future__ import annotations

from attrs import asdict, fields

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Action, Observation, Rule, Transition
from wavetank.model.values import frozen

OPERATOR_CLIENT_NAME = "operator"
"""The operator's client name."""

USER_CLIENT_NAME = "user"
"""The client name for user requests."""


@frozen
class LeaveAlone(Action):
    """A period has passed with no faults and no user requests.

    - ``seconds``: the length of the period.
    - ``writes``: the number of changes that the operator made at the end of the period; 0 once it
      has converged.
    - ``undisturbed``: the final objects of a fault-free run, as JSON by kind and key; "" if
      unknown.
    - ``fresh``: likewise, those of a run in which users create their resources as they are now.
    - ``rejected``: a description of each request of the operator that never succeeded.
    - ``expired``: a description of each of its certificates that expired in a Secret.
    - ``election_errors``: each write of a former leader, or a takeover that did not happen.
    """

    seconds: int
    writes: int
    undisturbed: str = ""
    fresh: str = ""
    rejected: tuple[str, ...] = ()
    expired: tuple[str, ...] = ()
    election_errors: tuple[str, ...] = ()

    def sentence(self) -> str:
        return f"{self.seconds} seconds pass without faults or user operations"


@frozen
class LeftAlone(Observation):
    """An operator was left undisturbed. The fields are those of :class:`LeaveAlone`."""

    seconds: int
    writes: int
    undisturbed: str
    fresh: str = ""
    rejected: tuple[str, ...] = ()
    expired: tuple[str, ...] = ()
    election_errors: tuple[str, ...] = ()

    def sentence(self) -> str:
        times = "once" if self.writes == 1 else f"{self.writes} times"
        status = f"has modified the cluster {times}" if self.writes else "is idle"
        return f"the operator {status}"


@frozen
class UseMock(Action):
    """The operator makes the ``call`` to a user's mock, or a run ends with the mocks in ``state``.

    The state is JSON. ``failure`` describes an assertion that the call has failed. The action
    changes nothing in the cluster.
    """

    call: str
    state: str = ""
    failure: str = ""

    def sentence(self) -> str:
        return f"the operator {self.call}" if self.call else "the state of the mocks is recorded"


@frozen
class MockStateRecorded(Observation):
    """The ``state`` of the user's mocks at the end of a run, as JSON."""

    state: str

    def sentence(self) -> str:
        return f"the state of the mocks is {self.state}"


@frozen
class MockAssertionFailed(Observation):
    """A ``call`` of the operator has failed an assertion in a mock. ``failure`` locates it."""

    call: str
    failure: str

    def sentence(self) -> str:
        return f"the operator {self.call}, which fails the assertion at {self.failure}"


def _record_mock_call(plane: ControlPlane, action: UseMock) -> Transition[ControlPlane]:
    if action.failure:
        return Transition(plane, (MockAssertionFailed(action.call, action.failure),))
    return Transition(plane, (MockStateRecorded(action.state),) if action.state else ())


def _end_quiet_period(plane: ControlPlane, action: LeaveAlone) -> Transition[ControlPlane]:
    return Transition(plane, (LeftAlone(**asdict(action, recurse=False)),))


def operator_rules() -> tuple[Rule[ControlPlane], ...]:
    """Return the rules for :class:`LeaveAlone` and :class:`UseMock`, which no driver generates."""
    return (
        # One empty domain per field of the action, so that a driver has no value to choose.
        Rule(LeaveAlone, _end_quiet_period, lambda plane: ((),) * len(fields(LeaveAlone))),
        Rule(UseMock, _record_mock_call, lambda plane: ((),) * len(fields(UseMock))),
    )
