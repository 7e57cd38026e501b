"""A census of the generator: the values that each field takes, and the edits that change it.

It takes each subject's options in turn, then each written variation, and then boundary values for
the fields that still lack something. It is deterministic, and runs no cluster.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import combinations
from random import Random

from wavetank.model.api.job_selector import with_generated_selector
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.kinds import validate_object_update
from wavetank.model.api.object_codec import prepare_for_storage
from wavetank.model.apiserver.release import CURRENT_RELEASE
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.competing_pods import PLACEMENT_RULES
from wavetank.search.generation.draft import (
    ClusterDraft,
    Manifest,
    manifest_identity,
    manifest_to_object,
    without_nulls,
)
from wavetank.search.generation.subjects import all_subjects
from wavetank.search.generation.variations.apply import apply_variation, variation_names
from wavetank.search.generation.variations.boundaries import (
    qualified_field_name,
    schema_struct_name,
    walk_structs,
)
from wavetank.search.generation.variations.table import predefined_patches, predefined_variations

DRAFTS_PER_SUBJECT = 14
OBJECTS_PER_FIELD = 8


def values_by_field(data: Manifest) -> dict[str, list[object]]:
    """Return the values by field. Each label and annotation also counts as a field."""
    found = defaultdict(list)
    for struct, fields in walk_structs(without_nulls(data), schema_struct_name(data["kind"])):
        found[qualified_field_name(struct, "")].append(fields)
        for key, value in fields.items():
            found[qualified_field_name(struct, key)].append(value)
            for name in value if key in ("labels", "annotations") else ():
                found[name].append(value[name])
    return dict(found)


class Census:
    """``holders`` maps a field to the objects that have it, and ``Struct.`` to those with a struct.

    ``edited`` has the fields that a valid update changes, and ``attempted`` those that any does.
    """

    def __init__(self) -> None:
        self.objects: dict[str, Manifest] = {}
        self.holders = defaultdict(list)
        self.edited, self.attempted, self.ineffective = set(), set(), set()
        self.patches = {p for e in predefined_patches().values() for ps in e.values() for p in ps}
        for subject in all_subjects().values():
            self._sample(subject)
        plain = sorted(self.objects.values(), key=lambda each: each["kind"] != "Deployment")
        for group, variations in predefined_variations().items():
            for name in variations:
                if not any(self.try_variation(each, group, name) for each in plain):
                    self.ineffective.add(f"{group}: {name}")
        for name in PLACEMENT_RULES:
            self.try_variation(plain[0], "rule", name)
        for each in {each["kind"]: each for each in self.objects.values()}.values():
            self.try_variation(each, "metadata", "labelled")
            self.try_variation(each, "lifecycle", "empty label")
        for patch in self.patches:  # nodes change only through patches
            if patch.kind == "Node" and patch.type != "json":
                self.edited |= values_by_field(thaw(patch.body) | {"kind": "Node"}).keys()

    def _sample(self, subject) -> None:
        taken, random = Counter(), Random(0)

        def least_taken(name, options):
            option = min(dict.fromkeys(options), key=lambda e: (taken[name, e], random.random()))
            taken[name, option] += 1
            return option

        for _ in range(DRAFTS_PER_SUBJECT):
            subject(Choices({}, least_taken), draft := ClusterDraft())
            self.patches.update(draft.settings.get("patches", ()))
            for each in (*draft.nodes, *draft.objects, *draft.later):
                self._add(each)

    def _add(self, data: Manifest) -> None:
        if self.objects.setdefault(repr(data), data) is data:
            values = values_by_field(data)
            for field in values:
                self.holders[field].append((data, values))

    def try_variation(self, old: Manifest, group: str, name: str) -> bool:
        """Record a variation of one object, and return whether it gives a valid, new cluster."""
        apply_variation(draft := ClusterDraft(objects=[old]), group, name)
        is_valid = draft.objects != [old] or bool(draft.required)
        for each in draft.objects:
            if each is not old:
                self._add(each)
        if not is_valid:
            apply_variation(draft, group, name, is_edit=True)
        for new in draft.objects:
            if (
                new is not old
                and manifest_identity(new) == manifest_identity(old)
                and old["kind"] != "Node"
            ):
                before, after = values_by_field(old), values_by_field(new)
                changed = {each for each in before | after if before.get(each) != after.get(each)}
                self.attempted |= changed
                if is_valid and changed - self.edited and _is_valid_update(old, new):
                    self.edited |= changed
        return is_valid

    def try_boundaries(self, field: str) -> None:
        """Record boundary values of a field, until it is varied and edited."""
        shapes = {frozenset(values): data for data, values in self.holders[field]}
        by_kind = defaultdict(list)
        for each in shapes.values():
            by_kind[each["kind"]].append(each)
        for data in (each for some in by_kind.values() for each in some[:OBJECTS_PER_FIELD]):
            for name in variation_names(ClusterDraft(objects=[data]), "field"):
                if name.startswith(f"{field}="):
                    if field in self.edited and not self.is_constant(field):
                        return
                    self.try_variation(data, "field", name)

    def is_constant(self, field: str) -> bool:
        """Return whether a field is the same, or absent, wherever its struct occurs."""
        struct, _, key = field.partition(".")
        values = (e.get(key) for _, each in self.holders[f"{struct}."] for e in each[f"{struct}."])
        first = next(values, None)
        return all(each == first for each in values)

    def always_equal(self, fields: set[str]) -> Iterator[tuple[str, str]]:
        """Yield the pairs of scalar fields that vary, but are equal in each object with both."""
        shared = defaultdict(set)
        for _, values in self.holders["ObjectMeta."]:
            by_value = defaultdict(list)
            for field in sorted(values.keys() & fields):
                if not isinstance(values[field][0], dict | list):
                    by_value[str(values[field][0])].append(field)
            for value, names in by_value.items():
                for pair in combinations(names, 2):
                    shared[pair].add(value)
        for (one, other), seen in shared.items():
            both = (values for _, values in self.holders[one] if other in values)
            if len(seen) > 1 and all(str(e[one][0]) == str(e[other][0]) for e in both):
                yield one, other


def _is_valid_update(*versions: Manifest) -> bool:
    uid = {"uid": "uid-1"}
    stored = [
        prepare_for_storage(manifest_to_object(e | {"metadata": e["metadata"] | uid}))
        for e in versions
    ]
    if versions[0]["kind"] == "Job":
        stored = [with_generated_selector(each, CURRENT_RELEASE.job_labels) for each in stored]
    return not any(validate_object_update(*stored))
