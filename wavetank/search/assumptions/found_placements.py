"""The placements that a search has accepted, and which pods they already put together."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from functools import reduce
from operator import or_
from typing import Any, NamedTuple

from attrs import field, frozen

from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.search.assumptions.layouts import NODE, ZONE, Domain, Layout
from wavetank.search.assumptions.placement_text import explain_packing
from wavetank.search.assumptions.placement_trials import Candidate


@frozen
class Placement:
    """A start configuration with another placement than the scheduler's own.

    - ``config``: the configuration, of the same type as the given one.
    - ``label``: a short description that no other has, such as ``packed on node n1``.
    - ``targets``: the nodes and zones in which it concentrates pods.
    - ``given_pods``: the UIDs of the pods that the configuration itself binds to a node.
    - ``history``: how a real cluster gets there, unless packing explains that.
    - ``former_label``: the label that earlier releases stored for it, if that differs.
    """

    config: Any = field(repr=False)
    label: str
    targets: tuple[Domain, ...] = field(default=(), repr=False)
    given_pods: frozenset[str] = field(default=frozenset(), repr=False)
    history: str = field(default="", repr=False)
    former_label: str = field(default="", repr=False)

    @property
    def is_left_by_history(self) -> bool:
        """Whether earlier rollouts or drains leave it, in spite of a hard spread."""
        return bool(self.history and self.targets)

    def explain(self, state: Any) -> str:
        """Return which pods are together in this state, and how a real cluster gets there.

        Each sentence is on its own line. Pass the state before the fault, if it moves the pods.
        """
        if not self.targets:
            return self.history
        return explain_packing(control_plane_of(state), self.targets, self.given_pods, self.history)


class Accepted(NamedTuple):
    """A ``placement``, its ``layout``, and its label without a number, the ``description``."""

    placement: Placement
    layout: Layout
    description: str


class FoundPlacements:
    """What a search has ``accepted`` besides the ``default`` layout, and the ``gaps`` that it left.

    ``peak`` has, by level and workload, the most pods that any of them has in one domain.
    """

    def __init__(self, domains: list[Domain], default: Layout, given_pods: frozenset[str]) -> None:
        self.accepted: list[Accepted] = []
        self.gaps: list[str] = []
        self.peak: Counter[tuple[str, str]] = Counter()
        self._domains = domains
        self._default = default
        self._given_pods = given_pods
        self._together: dict[str, list[Counter[str]]] = {NODE: [], ZONE: []}
        self._cover(default)

    def layouts(self) -> list[Layout]:
        """Return the default layout, and then the accepted ones."""
        return [self._default, *(each.layout for each in self.accepted)]

    def most_in(self, domain: Domain, workload: str) -> int:
        """Return the most pods of a workload that any layout has in this domain."""
        return max(domain.count(each.get(workload, {})) for each in self.layouts())

    def has_together(self, pods: Counter[str], level: str) -> bool:
        """Return whether some layout loses all these pods with one domain of the level."""
        return any(pods <= each for each in self._together[level])

    def add(
        self,
        candidate: Candidate,
        description: str,
        targets: Iterable[Domain] = (),
        history: str = "",
        former_label: str = "",
    ) -> None:
        """Accept a candidate. The label of the second with one description ends in ``(2)``."""
        repeats = sum(each.description == description for each in self.accepted)
        number = f" ({repeats + 1})" if repeats else ""
        label = description + number
        if former_label:
            former_label += number
        targets = tuple(dict.fromkeys(targets))
        placement = Placement(
            candidate.config, label, targets, self._given_pods, history, former_label
        )
        self.accepted.append(Accepted(placement, candidate.layout, description))
        self._cover(candidate.layout)

    def drop_redundant(self) -> None:
        """Drop each placement that the later ones have made unnecessary."""
        for entry in list(self.accepted):
            others = [self._default, *(each.layout for each in self.accepted if each is not entry)]
            if not self._adds_to(others, entry):
                self.accepted.remove(entry)

    def _adds_to(self, others: list[Layout], entry: Accepted) -> bool:
        """Return whether only this entry has a target's pods together, or a workload's peak."""
        for target in entry.placement.targets:
            pods = target.contents(entry.layout)
            if not any(pods <= each for each in self._contents(others, target.level)):
                return True
        return any(
            self._peaks([entry.layout], level) - self._peaks(others, level)
            for level in (NODE, ZONE)
        )

    def _cover(self, layout: Layout) -> None:
        for level in (NODE, ZONE):
            self._together[level] += self._contents([layout], level)
            for name, count in self._peaks([layout], level).items():
                self.peak[level, name] = max(self.peak[level, name], count)

    def _peaks(self, layouts: list[Layout], level: str) -> Counter[str]:
        """Return the most pods of each workload in one domain."""
        return reduce(or_, self._contents(layouts, level))

    def _contents(self, layouts: list[Layout], level: str) -> list[Counter[str]]:
        """Return the contents of each domain. What one node holds is also lost with its zone."""
        domains = [each for each in self._domains if each.level in (NODE, level)]
        return [each.contents(layout) for layout in layouts for each in domains]
