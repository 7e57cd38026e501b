"""Whole generated clusters, each with the edits that users may make to it.

An edit is the same recipe with one choice changed, written ``web.paused=true``. The objects that
differ become manifests that users may apply, and the original manifests edit them back. Any field
that the generator varies can thus be edited, and the API server decides whether it is mutable.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Mapping, Sequence
from random import Random
from typing import Any

from attrs import field, frozen

from wavetank.generation.choices import (
    Choices,
    Recipe,
    Scalar,
    Source,
    at_random,
    is_same,
    simplest,
)
from wavetank.generation.control_plane import add_control_plane
from wavetank.generation.devices import REAL_SUBJECTS
from wavetank.generation.draft import Draft, Manifest, identity
from wavetank.generation.literal_clusters import literal_draft
from wavetank.generation.subjects import Subject, all_subjects
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.users import Apply, DeleteObject
from wavetank.model.world import Action
from wavetank.variants.kube import VARIANTS
from wavetank.variants.kube_swarm import load_subjects, random_config

EDITS = ("edit1", "edit2", "edit3")
"""The names of the choices that select edits."""

_NOT_EDITED = ("subject", "nodes.", "plane.")


@frozen
class Edit:
    """The user operations that ``make`` an edit, and those that ``revert`` it."""

    make: tuple[Action, ...]
    revert: tuple[Action, ...]


@frozen(eq=False)
class Cluster:
    """A generated cluster.

    - ``recipe``: the choices that build it again; ``taken`` and ``options`` list all that were
      made.
    - ``edits``: its edits, by number from 1.
    - ``emphasis``: factors on how often a scenario picks each action.
    """

    config: KubeConfig
    recipe: Recipe
    taken: Recipe = field(factory=dict)
    options: Mapping[str, Sequence[Scalar]] = field(factory=dict)
    edits: Mapping[int, Edit] = field(factory=dict)
    emphasis: Mapping[str, float] = field(factory=dict)


def build_cluster(recipe: Recipe, source: Source = simplest) -> Cluster:
    """Build a cluster from a recipe, taking the choices that it omits from ``source``.

    A recipe may instead name a ``variant``, or a ``template`` of ``kube_swarm.yaml`` and a
    ``seed``. It may also hold ``manifests`` (see ``literal_clusters.py``).
    """
    if "variant" in recipe:
        return Cluster(VARIANTS.get(str(recipe["variant"]), KubeConfig()), recipe)
    if "template" in recipe:
        random = Random(recipe.get("seed"))
        return Cluster(random_config(random, str(recipe["template"])), recipe)
    if "manifests" in recipe:
        return _literal_cluster(recipe)
    choices = Choices(recipe, source)
    real = REAL_SUBJECTS if recipe.get("subject") in REAL_SUBJECTS else {}
    return build_with(choices.choose("subject", {**all_subjects(), **real}), choices)


def _literal_cluster(recipe: Recipe) -> Cluster:
    draft = literal_draft(str(recipe["manifests"]))
    versions: Counter[tuple[str, str, str]] = Counter()
    edits = {}
    for number, key in enumerate(map(identity, draft.later), 1):
        versions[key] += 1
        name = _name(key) + (f"#{versions[key]}" if versions[key] > 1 else "")
        edits[number] = Edit((Apply(name),), (DeleteObject(_name(key)),))
    return Cluster(draft.to_config(), recipe, edits=edits)


def build_with(subject: Subject, choices: Choices) -> Cluster:
    """Build a cluster and its edits with one subject."""
    draft = _draft(subject, choices)
    taken, candidates = dict(choices.taken), _edit_candidates(choices)
    drafts: dict[int, Draft] = {}
    for number, name in enumerate(EDITS, 1):
        if edit := choices.pick(name, None, *candidates):
            drafts[number] = _draft(subject, Choices(taken | _parse_edit(str(edit))))
    original = list(draft.objects)
    edits = {number: _merge_edit(draft, original, other) for number, other in drafts.items()}
    return Cluster(
        draft.to_config(),
        choices.recipe,
        choices.taken,
        choices.options,
        {number: edit for number, edit in edits.items() if edit.make},
        draft.emphasis,
    )


def random_cluster(random: Random, subject: str = "") -> Cluster:
    """Return a random cluster of ``subject``, or of any subject."""
    return build_cluster({"subject": subject} if subject else {}, at_random(random))


def mutate_cluster(cluster: Cluster, random: Random) -> Cluster:
    """Return the cluster with one to three choices drawn again. The subject stays."""
    if "template" in cluster.recipe:
        return build_cluster({**cluster.recipe, "seed": random.getrandbits(16)})
    names = [name for name in cluster.taken if name != "subject"]
    if not names:
        return cluster
    recipe = dict(cluster.taken)
    for name in random.sample(names, min(len(names), random.choice((1, 1, 2, 3)))):
        others = [each for each in cluster.options[name] if not is_same(each, recipe[name])]
        recipe[name] = random.choice(others or [recipe[name]])
    return build_cluster(recipe, at_random(random))


def prepared_recipes(random: Random) -> list[Recipe]:
    """Return a recipe for the default cluster, each variant and each template."""
    variants: list[Recipe] = [{"variant": name} for name in ("default", *VARIANTS)]
    return variants + [{"template": t, "seed": random.getrandbits(16)} for t in load_subjects()]


def _draft(subject: Subject, choices: Choices) -> Draft:
    draft = Draft()
    subject(choices, draft)
    add_control_plane(choices, draft)
    return draft


def _edit_candidates(choices: Choices) -> list[str]:
    return [
        f"{name}={json.dumps(option)}"
        for name, options in choices.options.items()
        if not name.startswith(_NOT_EDITED)
        for option in dict.fromkeys(options)
        if not is_same(option, choices.taken[name])
    ]


def _parse_edit(edit: str) -> dict[str, Any]:
    """Parse ``name=value``, or several joined by `` & ``. A value is JSON, or else plain text."""
    changes = {}
    for name, _, text in (each.partition("=") for each in edit.split(" & ")):
        try:
            changes[name] = json.loads(text)
        except ValueError:
            changes[name] = text
    return changes


def _merge_edit(draft: Draft, original: list[Manifest], edited: Draft) -> Edit:
    """Add to ``draft`` the manifests in which ``edited`` differs, and what they need to run."""
    before = {identity(each): each for each in original}
    after = {identity(each): each for each in edited.objects}
    make: list[Action] = []
    revert: list[Action] = []
    for key, wanted in after.items():
        if wanted != before.get(key):
            draft.later.append(wanted)
            versions = Counter(map(identity, (*draft.objects, *draft.later)))[key]
            make.append(Apply(_name(key) + (f"#{versions}" if versions > 1 else "")))
            revert.append((Apply if key in before else DeleteObject)(_name(key)))
    for key in (each for each in before if each not in after):
        make.append(DeleteObject(_name(key)))
        revert.append(Apply(_name(key)))
    draft.controllers |= edited.controllers
    draft.behaviours = edited.behaviours | draft.behaviours
    return Edit(tuple(make), tuple(revert))


def _name(key: tuple[str, str, str]) -> str:
    kind, namespace, name = key
    return f"{kind} {namespace}/{name}" if namespace else f"{kind} {name}"
