"""Combinations of a cluster's features, disturbances, and phases, and a record of those covered.

A *feature* is a choice that did not take its simplest option. Combinations count within a subject,
whose choices one component reads together. Clusters and disturbances are chosen greedily from a few
random candidates, as in the construction of a covering array.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from itertools import combinations
from random import Random
from typing import NamedTuple

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX
from wavetank.model.interface import Action
from wavetank.search.generation.choices import ChoiceSource, Recipe, Scalar, is_same_option
from wavetank.search.generation.control_plane import DISABLED_CONTROLLERS_CHOICE
from wavetank.search.generation.subjects import SIMPLEST_SUBJECT
from wavetank.search.scenarios.phases import current_phases, phase_of

FEATURE_VALUE = "value of a feature"
FEATURE_PAIR = "feature x feature"
DISTURBANCE_X_PHASE = "disturbance x phase"
EDITED_FEATURE_X_PHASE = "edited feature x phase"
FEATURE_X_DISTURBANCE_X_PHASE = "feature x disturbance x phase"
DETAILED_DISTURBANCE_X_PHASE = "detail of a disturbance x detail of a phase"

VARIATION_PREFIX = "vary."
"""The prefix of the choices that apply to every subject."""

Combination = tuple[str, ...]
"""One of the kinds above, a subject, and the parts that the kind names."""


class Disturbance(NamedTuple):
    """A command's ``name``, a ``detail`` such as the edited choice, and a ``phase`` at the time."""

    name: str
    detail: str
    phase: str


def disturbances_per_phase(plane: ControlPlane, name: str, detail: str) -> set[Disturbance]:
    """Return a disturbance for each phase in the cluster."""
    return {Disturbance(name, detail, phase) for phase in current_phases(plane)}


def describe_action_detail(plane: ControlPlane, action: Action) -> str:
    """Describe an action by its options and its pod's phase, without the names of objects."""
    options = ("summary", "force", "propagation", "replicas", "label")
    parts = [str(getattr(action, each)) for each in options if hasattr(action, each)]
    process = getattr(action, "process", "")
    parts += (
        KUBELET_PREFIX if process.startswith(KUBELET_PREFIX) else process,
        *getattr(action, "obj", "").split()[:1],
    )
    key = getattr(action, "pod", "") or getattr(action, "key", "")
    if key and (pod := plane.stored_object("Pod", key)):
        parts.append(phase_of(plane, pod))
    return " ".join(filter(None, parts))


def describe_edit_detail(recipe: Recipe, number: int) -> str:
    """Describe one of a cluster's edits, as ``choice=value``."""
    return str(recipe.get(f"edit{number}", ""))


def subject_of(recipe: Recipe) -> str:
    """Return the subject of a generated cluster, or "" for any other."""
    is_generated = recipe.keys().isdisjoint(("variant", "template", "manifests", "session"))
    return str(recipe.get("subject", SIMPLEST_SUBJECT)) if is_generated else ""


def is_cluster_feature(name: str) -> bool:
    """Return whether a choice describes the initial cluster."""
    return (
        name not in ("subject", DISABLED_CONTROLLERS_CHOICE)
        and not name.removeprefix("edit").isdecimal()
    )


def value_combinations(subject: str, name: str, value: Scalar) -> list[Combination]:
    """Return a combination for each option in a value, which may join several with ``+``."""
    options = value.split("+") if isinstance(value, str) else [json.dumps(value)]
    return [(FEATURE_VALUE, subject, name, each) for each in options]


def combinations_of(recipe: Recipe, met: Iterable[Disturbance]) -> Iterator[Combination]:
    """Yield the combinations of a scenario, given the disturbances that it ``met``.

    Only generated clusters have any.
    """
    if not (subject := subject_of(recipe)):
        return
    features = sorted(filter(is_cluster_feature, recipe))
    for name in features:
        yield from value_combinations(subject, name, recipe[name])
    yield from ((FEATURE_PAIR, subject, *pair) for pair in combinations(features, 2))
    for each in met:
        phase = each.phase.partition(":")[0]
        yield DETAILED_DISTURBANCE_X_PHASE, subject, *each
        yield DISTURBANCE_X_PHASE, subject, each.name, phase
        if each.name == "edit":
            yield EDITED_FEATURE_X_PHASE, subject, each.detail.partition("=")[0], phase
        yield from (
            (FEATURE_X_DISTURBANCE_X_PHASE, subject, name, each.name, phase) for name in features
        )


class CombinationTracker:
    """The combinations ``covered`` so far, and choices that aim at the others."""

    def __init__(self) -> None:
        self.covered: set[Combination] = set()

    def novelty(self, recipe: Recipe, met: Iterable[Disturbance]) -> float:
        """Return how much these disturbances would add in this cluster."""
        new = set(combinations_of(recipe, met)) - self.covered
        # Each feature gives a triple, so triples are scaled down by the size of the recipe.
        triples = sum(each[0] == FEATURE_X_DISTURBANCE_X_PHASE for each in new)
        return sum(
            each[0] in (DETAILED_DISTURBANCE_X_PHASE, EDITED_FEATURE_X_PHASE) for each in new
        ) + triples / (1 + 4 * len(recipe))

    def source(self, subject: str, random: Random) -> ChoiceSource:
        """Return a source for one cluster, which prefers uncovered values and pairs.

        Features stay almost as rare as their weights say, because too many mask each other.
        """
        features: list[str] = []

        def pick(name: str, options: Sequence[Scalar]) -> Scalar:
            option = random.choice(options)
            if not is_cluster_feature(name):
                return option
            pairs = {(FEATURE_PAIR, subject, *sorted((name, other))) for other in features}
            # If most of this feature's pairs are uncovered, give it another chance to be drawn.
            if is_same_option(option, options[0]) and 2 * len(pairs - self.covered) > len(pairs):
                option = random.choice((option, random.choice(options)))
            if is_same_option(option, options[0]):
                return option
            features.append(name)
            return random.choice(self.uncovered(subject, name, options) or [option])

        return pick

    def uncovered(self, subject: str, name: str, options: Sequence[Scalar]) -> list[Scalar]:
        """Return the options of a choice that no cluster of this subject has had."""
        return [
            each
            for each in dict.fromkeys(options)
            if not is_same_option(each, options[0])
            and not self.covered.issuperset(value_combinations(subject, name, each))
        ]
