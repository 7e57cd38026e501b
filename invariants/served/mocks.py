"""The invariant through which a user's mocks state what an operator must not do to a service."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.statements import copy_facts
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.operators import MockAssertionFailed
from wavetank.model.interface import Action


@transition(
    "served",
    source="general principle: a client keeps a service's contract",
    sees=(MockAssertionFailed,),
)
def operator_satisfies_mock_assertions(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[MockAssertionFailed, ...],
) -> Iterator[str]:
    """No call of the operator fails an assertion in a mock."""
    for seen in observed:
        yield copy_facts(seen.sentence(), seen.failure)
