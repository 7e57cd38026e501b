"""The share of all combinations that a hunt reached.

The totals come from the generator, not from any run. They are full products within each subject, so
they include combinations that cannot occur, such as a rollout of a bare pod.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from math import comb, prod
from random import Random

from attrs import frozen

from wavetank.model.grouping import group_pairs
from wavetank.search.generation.choices import Scalar
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.generation.subjects import all_subjects
from wavetank.search.scenarios.combinations import (
    DISTURBANCE_X_PHASE,
    EDITED_FEATURE_X_PHASE,
    FEATURE_PAIR,
    FEATURE_VALUE,
    FEATURE_X_DISTURBANCE_X_PHASE,
    VARIATION_PREFIX,
    Combination,
    CombinationTracker,
    is_cluster_feature,
    value_combinations,
)
from wavetank.search.scenarios.command_sequences import DISTURBANCE_COMMANDS
from wavetank.search.scenarios.phases import possible_phases

MAX_CLUSTERS_WITHOUT_NEW_OPTION = 4
"""Clusters in a row without a new option, after which a subject's choices count as known.

Some choices are made only if another took a certain option.
"""


@frozen
class CombinationCoverage:
    """The number of combinations of one ``kind``: ``reached``, and in ``total``."""

    kind: str
    reached: int
    total: int


@frozen
class _Dimensions:
    """A subject's features with their ``values``, the ``edited`` features, and its ``phases``."""

    values: set[tuple[str, str]]
    edited: set[str]
    phases: set[str]


def combination_report(
    covered: Iterable[Combination], subjects: Collection[str] = ()
) -> tuple[CombinationCoverage, ...]:
    """Count the covered combinations of each kind, in these subjects or else in all."""
    parts_of = group_pairs(((kind, subject), tuple(parts)) for kind, subject, *parts in covered)
    reached: Counter[str] = Counter()
    total: Counter[str] = Counter()
    for subject in subjects or all_subjects():
        dimensions = _subject_dimensions(subject)
        features = {feature for feature, _ in dimensions.values}
        covered_values = parts_of.get((FEATURE_VALUE, subject), ())
        total[FEATURE_VALUE] += len(dimensions.values)
        reached[FEATURE_VALUE] += len(dimensions.values.intersection(covered_values))
        axes_by_kind: dict[str, Sequence[Collection[str]]] = {
            FEATURE_PAIR: (features, features),
            DISTURBANCE_X_PHASE: (DISTURBANCE_COMMANDS, dimensions.phases),
            EDITED_FEATURE_X_PHASE: (dimensions.edited, dimensions.phases),
            FEATURE_X_DISTURBANCE_X_PHASE: (features, DISTURBANCE_COMMANDS, dimensions.phases),
        }
        for kind, axes in axes_by_kind.items():
            total[kind] += comb(len(features), 2) if kind == FEATURE_PAIR else prod(map(len, axes))
            reached[kind] += sum(
                all(part in axis for part, axis in zip(parts, axes, strict=True))
                for parts in parts_of.get((kind, subject), ())
            )
    return tuple(CombinationCoverage(kind, reached[kind], n) for kind, n in total.items())


def format_combinations(rows: Sequence[CombinationCoverage]) -> list[str]:
    """Return the lines of a table of reached and total combinations."""
    title = "combinations within a subject"
    width = max(len(title), *(len(row.kind) for row in rows))
    return [f"{title:{width}}  reached      total"] + [
        f"{e.kind:{width}}  {e.reached:7,}  {e.total:9,}  {100 * e.reached // e.total:3} %"
        for e in rows
    ]


def _subject_dimensions(subject: str) -> _Dimensions:
    """Find a subject's dimensions by generating its clusters until they show nothing new."""
    random = Random(0)
    empty_tracker = CombinationTracker()
    clusters_without_new = 0
    used: Counter[tuple[str, Scalar]] = Counter()
    values: set[tuple[str, str]] = set()
    edited: set[str] = set()
    kinds: set[str] = set()

    def least_used(name: str, options: Sequence[Scalar]) -> Scalar:
        if not is_cluster_feature(name):
            edited.update(str(each).partition("=")[0] for each in options if each)
            return None
        for each in empty_tracker.uncovered(subject, name, options):
            values.update((name, value) for *_, value in value_combinations(subject, name, each))
        if name.startswith(VARIATION_PREFIX):
            return options[0]
        option = min(dict.fromkeys(options), key=lambda each: used[name, each] + random.random())
        used[name, option] += 1
        return option

    while clusters_without_new < MAX_CLUSTERS_WITHOUT_NEW_OPTION:
        known = len(values)
        config = build_cluster({"subject": subject}, least_used).config
        kinds.update(each.kind for each in (*config.objects, *config.edits, *config.static_pods))
        clusters_without_new = clusters_without_new + 1 if len(values) == known else 0
    return _Dimensions(values, edited, possible_phases(kinds))
