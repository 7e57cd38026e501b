"""What a comparison covered, and what it left out."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from attrs import asdict, frozen

from wavetank.checks.findings import ManifestFinding
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.invariants.plurals import abbreviate_names, format_count
from wavetank.manifests.unread import UnreadInput, UnreadReason

MAX_SETTINGS = 20
"""The most settings of a change that the report lists, one on each line."""

HOW_SETTINGS_TAKE_EFFECT = (
    "settings and acceptances are read from the base; merge these first, or pass them on the "
    "command line, as with --accept and --exclude"
)


@frozen
class ChangeScope:
    """The change from ``base``. Objects are listed once for each environment.

    - ``added``, ``edited``, ``removed``: its objects, and ``releases``: theirs.
    - ``environments``: those that it affects, in which the static checks ran.
    - ``simulated``: the workloads that were simulated, because they change or depend on a change.
    - ``not_simulated``: the other workloads that may depend on a change.
    - ``assumed``: the local charts that stand in for dependencies of those releases.
    - ``unmodelled``: its objects whose effects wavetank cannot simulate.
    - ``repaired``: its releases that fail to render in the base, so that no upgrade is simulated.
    - ``earlier``: such releases that are compared with the last commit at which they rendered.
    - ``without_effect``: its manifests and templates that yield the same objects as before, if any.
    - ``unread``: what it touches that could not be read. ``excluded``: the same, by choice.
    - ``untouched``: what could not be read either, but is the same in the base.
    - ``uncompared``: what could not be read in the base, and is now removed or readable.
    - ``existing``, ``resolved``: the findings of the base that remain, and those that are gone.
    - ``deployers``: the Flux and Argo CD objects and kustomizations that have new findings.
    - ``not_in_effect``: its new settings and acceptances, which do not apply to itself.
    - ``declared``: its changed annotations about a program's behaviour, which do.
    - ``relaxations``: the assumptions that make the check less strict than that of the base.
    """

    base: str
    added: tuple[str, ...] = ()
    edited: tuple[str, ...] = ()
    removed: tuple[str, ...] = ()
    releases: tuple[str, ...] = ()
    environments: tuple[str, ...] = ()
    simulated: tuple[str, ...] = ()
    unmodelled: tuple[str, ...] = ()
    without_effect: tuple[str, ...] = ()
    unread: tuple[UnreadInput, ...] = ()
    excluded: tuple[UnreadInput, ...] = ()
    untouched: tuple[UnreadInput, ...] = ()
    existing: tuple[ManifestFinding, ...] = ()
    resolved: tuple[ManifestFinding, ...] = ()
    repaired: tuple[str, ...] = ()
    earlier: tuple[str, ...] = ()
    uncompared: tuple[str, ...] = ()
    deployers: tuple[str, ...] = ()
    assumed: tuple[str, ...] = ()
    not_in_effect: tuple[str, ...] = ()
    declared: tuple[str, ...] = ()
    relaxations: tuple[str, ...] = ()
    not_simulated: tuple[str, ...] = ()

    @property
    def caveats(self) -> list[str]:
        """The clause that a passing verdict gets if the change relaxes its own check."""
        count = len(self.relaxations)
        return [f"with {format_count(count, 'new assumption')} to review"] if count else []

    @property
    def why_empty(self) -> str:
        """Why there was nothing to check, or "" if there was something."""
        reason = self._reason_if_empty()
        return reason and ", ".join((reason, *self.caveats))

    def _reason_if_empty(self) -> str:
        if self.added or self.edited or self.removed or self.unread or self.deployers:
            return ""
        if self.excluded:
            return "not checked, the change touches only input that is left out"
        if self.uncompared:
            return "not checked, the change only removes input that was not read"
        if count := sum("/templates/" in f"/{each}" for each in self.without_effect):
            unchecked = f"the change to {format_count(count, 'template')} was not checked"
            return f"the change alters no rendered object with these values, so {unchecked}"
        if self.without_effect or self.earlier:
            return "the change alters no rendered object"
        return "the change touches no manifest"

    def as_json(self) -> dict[str, Any]:
        """Return the scope as JSON data."""

        def encode(item: str | UnreadInput | ManifestFinding) -> Any:
            if isinstance(item, ManifestFinding):
                return {"id": item.type.id, "severity": item.weight.label, "about": item.about}
            return item if isinstance(item, str) else {"name": item.title, "reason": item.reason}

        lists = asdict(self, recurse=False)
        data = {"base": lists.pop("base")} | {k: list(map(encode, v)) for k, v in lists.items()}
        return data | {"to_take_effect": HOW_SETTINGS_TAKE_EFFECT if self.not_in_effect else None}

    def lines(self) -> Iterator[tuple[str, str]]:
        """Yield a label and a statement for each part of a report."""
        yield "compared with", self.base
        objects = ("added", self.added), ("edited", self.edited), ("removed", self.removed)
        if listed := [(verb, abbreviate_names(names)) for verb, names in objects if names]:
            yield from listed
            yield "releases", abbreviate_names(self.releases)
            if environments := ["the input" if each == "." else each for each in self.environments]:
                yield "static checks", f"both versions of {abbreviate_names(environments)}"
            workloads = format_count(len(self.simulated), "workload")
            description = (
                f"the upgrade, with {workloads} ({abbreviate_names(self.simulated)})"
                if self.simulated
                else "no workload"
            )
            yield "simulated", description
        invalid = [each for each in self.untouched if each.obstacle is UnreadReason.INVALID]
        unread = sorted(self.untouched, key=lambda each: each.obstacle is UnreadReason.EXCLUDED)
        for label, names in (
            ("may also be affected, but not simulated", self.not_simulated),
            ("assumed", self.assumed),
            ("does not render in the base, so compared with", self.earlier),
            ("checked as a first install, since the base does not render", self.repaired),
            ("removed or replaced, and not read in the base", self.uncompared),
            ("changed, and assumed to be true", self.declared),
            ("changed, but its kind is not simulated", self.unmodelled),
            ("changed, but renders as before (with these values)", self.without_effect),
            ("changed, but not checked", [f"{e.title} ({e.reason})" for e in self.excluded]),
            (
                "invalid, but not changed",
                [f"{e.title} ({e.place.file}:{e.place.line}: {e.reason})" for e in invalid],
            ),
            ("not read, and not changed", [e.title for e in unread if e not in invalid]),
        ):
            if names:
                yield label, abbreviate_names(names)
        for label, findings in (
            ("resolved", self.resolved),
            ("already in the base", self.existing),
        ):
            if counts := ", ".join(count_by_severity([each.weight for each in findings])):
                ranked = sorted(findings, key=lambda each: each.weight.rank)
                yield label, f"{counts} ({abbreviate_names([each.type.id for each in ranked])})"
        for label, entries in (
            ("new assumption", self.relaxations),
            ("new, and not in effect", self.not_in_effect),
        ):
            yield from ((label, each) for each in entries[:MAX_SETTINGS])
            if rest := entries[MAX_SETTINGS:]:
                yield label, f"{len(rest):,} more, which --format json lists"
        if self.not_in_effect:
            yield "to take effect", HOW_SETTINGS_TAKE_EFFECT


def count_by_severity(weights: Sequence[Severity], adjective: str = "") -> Iterator[str]:
    """Yield counts such as ``2 errors``."""
    for severity in Severity:
        if count := weights.count(severity):
            noun = severity.label if severity.is_decided else f"{severity.label} result"
            yield format_count(count, adjective + noun)
