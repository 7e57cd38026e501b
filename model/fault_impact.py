"""What a fault of the control plane affects, as its action class declares in ``affects``.

Searches, fair schedules and views select faults by these declarations, and never by name or class,
so that they find a new fault without being edited. A fault without one, such as a user's, is
injected only by the searches that try every enabled action.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Literal, TypeAlias

from attrs import astuple

from wavetank.model.interface import Row
from wavetank.model.values import frozen

if TYPE_CHECKING:
    from wavetank.model.apiserver.requests import Response

Target: TypeAlias = Literal[
    "request",
    "handler",
    "watch",
    "connection",
    "process",
    "pod",
    "admission",
    "node",
    "zone",
    "node pool",
    "api server",
    "etcd",
    "host",
]
"""What a fault hits. ``handler`` is the API server's work on one request, and ``connection`` is
that of a process to its API server. ``admission`` is a kubelet's check of a new pod."""


@frozen
class Impact:
    """The declaration of a fault.

    - ``target``: what it hits. The action's first field, if any, names it. Others have defaults.
    - ``stops``: whether the target stays down, closed or cut off until another action repairs it.
    - ``takes_effect``: for a request, whether the API server executes it.
    - ``response``: for a request, the error that the client gets, or None if the real response is
      only delayed.
    - ``counts_as``: the budget of another fault whose consequences this one has too. Invariants
      that excuse that fault then excuse this one. For a request, see ``excused_as``.
    - ``is_opt_in``: whether generated clusters and hunts of a user's controller leave it out.
    - ``is_tolerated``: whether Kubernetes keeps its guarantees after it.
    """

    target: Target | None
    stops: bool = False
    takes_effect: bool = True
    response: Response | None = None
    counts_as: str = ""
    is_opt_in: bool = False
    is_tolerated: bool = True

    @property
    def fails_request(self) -> bool:
        """Whether the client gets an error."""
        return self.response is not None

    @property
    def loses_response(self) -> bool:
        """Whether the client gets an error although its request takes effect."""
        return self.fails_request and self.takes_effect

    @property
    def delays_response(self) -> bool:
        """Whether the client gets the real response, but later."""
        return self.target == "request" and not self.fails_request

    @property
    def excused_as(self) -> str:
        """The budget under which invariants know faults of this kind, or "" if there is none."""
        if self.counts_as or self.target != "request":
            return self.counts_as
        if self.delays_response:
            return "slow answer"
        return "lose answer" if self.takes_effect else "refuse write"


_UNDECLARED = Impact(None)


def impact_of(action: object) -> Impact:
    """Return what an action or action class declares, or else an impact without a target."""
    declared = getattr(action, "affects", None)
    return declared if isinstance(declared, Impact) else _UNDECLARED


def stops(action: object, target: Target) -> bool:
    """Return whether an action or action class is a fault that stops this kind of target."""
    impact = impact_of(action)
    return impact.stops and impact.target == target


def faults_that_stop(rules: Iterable[Row[Any]], target: Target) -> list[Row[Any]]:
    """Return the rules of the faults that stop this kind of target."""
    return [row for row in rules if stops(row.action, target)]


def may_stop(rules: Iterable[Row[Any]], limits: Mapping[str, int], target: Target) -> bool:
    """Return whether these limits, by budget name, allow a fault that stops this kind of target."""
    return any(limits.get(row.fault or "") for row in faults_that_stop(rules, target))


def stopped_by(action: Any, target: Target) -> str:
    """Return the name of what a fault stops, or "" if it stops no such kind of target."""
    return str(astuple(action, recurse=False)[0]) if stops(action, target) else ""


def request_failures(rules: Iterable[Row[Any]]) -> list[Row[Any]]:
    """Return the rules of the faults that fail a request: rejections, then lost responses."""
    rows = (row for row in rules if impact_of(row.action).fails_request)
    return sorted(rows, key=lambda row: impact_of(row.action).takes_effect)


def response_delays(rules: Iterable[Row[Any]]) -> list[Row[Any]]:
    """Return the rules of the faults that delay a response."""
    return [row for row in rules if impact_of(row.action).delays_response]


def limits_by_target(rules: Iterable[Row[Any]], limits: Mapping[Target, int]) -> dict[str, int]:
    """Return the limit of each fault whose target has one in ``limits``, sorted by budget name.

    Opt-in faults are left out.
    """
    impacts = {row.fault: impact_of(row.action) for row in rules if row.fault}
    return {
        fault: limits[impact.target]
        for fault, impact in sorted(impacts.items())
        if impact.target and impact.target in limits and not impact.is_opt_in
    }
