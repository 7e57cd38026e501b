"""The types, triggers and severities by which a configuration file names findings.

The types of outages are declared here, because tests report them too. ``checks`` has the others.
"""

from __future__ import annotations

from enum import Enum

from attrs import field, frozen

from wavetank.core.traces.former_names import name_in_finding_id

VIOLATION_SUFFIX = ": not so"
"""Ends the name of a finding that is named after a violated invariant."""


class Severity(Enum):
    """The severity of a finding, in the order of a report.

    - ``WRONG``: an error. The install, upgrade or drain fails, or traffic stops. It exits 1.
    - ``UNDECIDED``: the check reached no verdict.
    - ``WARNING``: specific to these manifests and probably unintended, but no certain failure.
    - ``NOTE``: routine or informative. All notes of one type are printed as one line.
    """

    WRONG = "wrong"
    UNDECIDED = "undecided"
    WARNING = "warning"
    NOTE = "note"

    @property
    def label(self) -> str:
        """The word that reports print."""
        return "error" if self is Severity.WRONG else self.value

    @property
    def rank(self) -> int:
        """The severity's position in a report."""
        return list(Severity).index(self)

    @property
    def is_decided(self) -> bool:
        """Whether this is an error, a warning or a note."""
        return self is not Severity.UNDECIDED

    def reaches(self, level: Severity) -> bool:
        """Return whether a finding of this severity fails a check with ``--fail-on level``."""
        return self.is_decided and self.rank <= level.rank


FAIL_ON_LEVELS = {each.label: each for each in Severity if each.is_decided}
"""The values of ``--fail-on``."""


@frozen
class FindingType:
    """A type of finding.

    - ``id``: its stable identifier, for ``--accept``, SARIF and JUnit.
    - ``headline``: what reports print. It may be reworded.
    - ``name``: its original headline, which ``ManifestFinding.name`` and JSON keep. A new type
      has none, and its findings are named by its id.
    - ``is_blocking``: whether it keeps pods from running or requests from arriving. A warning of
      such a type is one only because the cluster may have what the manifests lack.
    - ``is_advisory``: whether it fails no check, even with ``--fail-on note``.
    """

    id: str
    headline: str
    name: str = ""
    is_blocking: bool = field(default=False, kw_only=True)
    is_advisory: bool = field(default=False, kw_only=True)

    def is_called(self, text: str) -> bool:
        """Return whether ``text`` is its id, headline, name or former SARIF rule id.

        The type for a violated invariant also matches the invariant's name. A configuration file
        may have its headline or name with the words of the id in place of the invariant.
        """
        names = [self.id, self.headline, self.name]
        if invariant := invariant_of_finding(self.name):
            names.append(invariant)
            names += [self.headline.replace(invariant, self.id), self.id + VIOLATION_SUFFIX]
        return slugify(text) in map(slugify, filter(None, names))


def invariant_of_finding(name: str) -> str | None:
    """Return the invariant that a finding is named after, if there is one."""
    prefix, suffix, _ = name.partition(VIOLATION_SUFFIX)
    return prefix.replace(" ", "_") if suffix else None


def violation_id(invariant: str) -> str:
    """Return the id of the findings that violate an invariant. A renaming does not change it."""
    return slugify(name_in_finding_id(invariant))


def slugify(text: str) -> str:
    """Return a headline or a name in the form of an id."""
    return text.strip().lower().replace(",", "").replace(" ", "-").replace("_", "-")


class RefinedTrigger(str):
    """A trigger such as ``quota cpu``, with the ``broader`` ones that accept it, as ``quota``."""

    broader: tuple[str, ...] = ()


def refine_trigger(text: str, *broader: str) -> str:
    """Return the trigger, which each of the ``broader`` ones then covers too."""
    trigger = RefinedTrigger(text)
    trigger.broader = (*covering_triggers(text)[1:], *broader)
    return trigger


def covering_triggers(trigger: str) -> tuple[str, ...]:
    """Return the trigger, and the broader ones that cover it."""
    return (trigger, *trigger.broader) if isinstance(trigger, RefinedTrigger) else (trigger,)


DRAIN_OUTAGE = FindingType("drain-outage", "Node drain causes an outage", "a drain is an outage")
TWO_DRAINS_OUTAGE = FindingType(
    "drain-two-nodes-outage",
    "Draining two nodes at once causes an outage",
    "a drain of two nodes at once is an outage",
)
ROLLOUT_OUTAGE = FindingType(
    "rollout-outage", "Rollout stops all pods at once", "a rollout takes all pods at once"
)
ZONE_OUTAGE = FindingType(
    "zone-loss-outage", "Zone loss causes an outage", "the loss of a zone is an outage"
)
NODE_OUTAGE = FindingType(
    "node-loss-outage", "Node loss causes an outage", "the loss of a node is an outage"
)
OVERLAP_OUTAGE = FindingType("overlapping-operations-outage", "Two operations cause an outage")
ROLLOUT_DROPS_REQUESTS = FindingType(
    "rollout-drops-requests", "Requests fail during a rollout", "requests fail during a rollout"
)


ONE_REPLICA = "one replica"


def outage_trigger(*, is_single: bool, is_rollout: bool, is_recreate: bool = False) -> str:
    """Return the trigger of an outage in a rollout, or else in the drain or loss of nodes."""
    if is_rollout and is_recreate:
        return "Recreate"
    return ONE_REPLICA if is_single else "maxUnavailable" if is_rollout else "placement"
