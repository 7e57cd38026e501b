"""The stable id and the headline of each type of ``check`` finding."""

from __future__ import annotations

from functools import cache
from typing import NamedTuple, Self

from wavetank.checks.rules import collect_rule_declarations
from wavetank.invariants.renamed import present_name, released_name

GENERATED_NODES_SUFFIX = ", on the nodes that were made up"
"""Ends the name of a finding that depends on generated nodes."""

VIOLATION_SUFFIX = ": not so"
"""Ends the name of a finding that is named after a violated invariant."""


class _FindingTypeFields(NamedTuple):
    id: str
    headline: str
    name: str = ""


class FindingType(_FindingTypeFields):
    """A type of finding.

    - ``id``: its stable identifier, for ``--accept``, SARIF and JUnit.
    - ``headline``: what reports print. It may be reworded.
    - ``name``: its original headline, which ``ManifestFinding.name`` and JSON keep. A new type
      has none, and its findings are named by its id.
    - ``is_blocking``: whether it keeps pods from running or requests from arriving. A warning of
      such a type is one only because the cluster may have what the manifests lack.
    """

    is_blocking = False  # not an item, because programs unpack the three names

    def __new__(cls, id: str, headline: str, name: str = "", *, is_blocking: bool = False) -> Self:
        instance = super().__new__(cls, id, headline, name)
        instance.is_blocking = is_blocking
        return instance

    def is_called(self, text: str) -> bool:
        """Return whether ``text`` is its id, headline, name or former SARIF rule id.

        The type for a violated invariant also matches the invariant's present name, and the
        headline with its former name.
        """
        names = [self.id, self.headline, self.name]
        if invariant := invariant_of_finding(self.name):
            names += [invariant, self.headline.replace(invariant, released_name(invariant))]
        return _slugify(text) in map(_slugify, filter(None, names))


def all_finding_types() -> tuple[FindingType, ...]:
    """Return the types that the modules in ``rules`` declare."""
    return collect_rule_declarations("FINDING_TYPES")


@cache
def _finding_types_by_name() -> dict[str, FindingType]:
    return {key: each for each in all_finding_types() for key in (each.id, each.name) if key}


def finding_name_for(invariant: str) -> str:
    """Return the name of a finding that is a violation of this invariant."""
    return released_name(invariant).replace("_", " ") + VIOLATION_SUFFIX


def invariant_of_finding(name: str) -> str | None:
    """Return the present name of the invariant that a finding is named after, if there is one."""
    prefix, suffix, _ = name.partition(VIOLATION_SUFFIX)
    return present_name(prefix.replace(" ", "_")) if suffix else None


def finding_type(name: str) -> FindingType:
    """Return the type of the findings with this name. Invariants get an id from their own name."""
    if name.endswith(GENERATED_NODES_SUFFIX):
        base = finding_type(name.removesuffix(GENERATED_NODES_SUFFIX))
        return base._replace(headline=f"{base.headline} on the generated nodes", name=name)
    if invariant := invariant_of_finding(name):
        return FindingType(
            _slugify(released_name(invariant)), f"Invariant {invariant} is violated", name
        )
    return _finding_types_by_name().get(name) or FindingType(_slugify(name), name, name)


def _slugify(text: str) -> str:
    return text.strip().lower().replace(",", "").replace(" ", "-").replace("_", "-")
