"""An acceptance, what it covers, and the annotations that declare one."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from fnmatch import fnmatchcase
from typing import Protocol

from attrs import field, frozen

from wavetank.engine.acceptance.finding_ids import FindingType, covering_triggers
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.workloads import kind_and_key_of, representative_pod
from wavetank.manifests.origins import format_location

ACCEPT_ANNOTATION = "wavetank.dev/accept"
"""A comma-separated list of the ids of findings that are accepted for this object."""

TRIGGER_SEPARATOR = ", "

HUNT_GATES = ("operator", "kubernetes")
"""What the ids of the hunts' findings begin with, before a slash."""


class Acceptable(Protocol):
    """A finding, as far as an acceptance reads it."""

    @property
    def type(self) -> FindingType: ...

    @property
    def all_triggers(self) -> Sequence[str]: ...


@frozen
class Acceptance:
    """Accepts the findings with one id.

    - ``object``: a pattern such as ``Service prod/vault-*``, or "" for all objects.
    - ``origin``: where the user wrote it, for messages.
    - ``trigger``: what distinguishes the findings of one object, such as a port, or "" for all.
      It may list several.
    """

    id: str
    object: str = ""
    origin: str = ""
    trigger: str = field(default="", kw_only=True)
    reason: str = field(default="", kw_only=True)

    @property
    def key(self) -> tuple[str, str, str]:
        """The id, the object and the trigger that the entry accepts."""
        return self.id, self.object, self.trigger

    @property
    def gate(self) -> str:
        """The kind of hunt whose findings it accepts, or "" for those of ``check``."""
        return next((each for each in HUNT_GATES if self.id.startswith(f"{each}/")), "")

    @classmethod
    def parse(cls, text: str, origin: str = "") -> Acceptance:
        """Parse ``ID``, ``ID=OBJECT`` or ``ID=OBJECT#TRIGGER``."""
        name, _, rest = text.partition("=")
        pattern, _, trigger = rest.partition("#")
        return cls(name.strip(), pattern.strip(), origin, trigger=trigger.strip())

    @property
    def text(self) -> str:
        """The form that :meth:`parse` reads."""
        rest = f"{self.object}#{self.trigger}" if self.trigger else self.object
        return f"{self.id}={rest}" if rest else self.id

    def describe(self) -> str:
        """Return what it accepts, and where it is written."""
        return f"{self.text} ({self.origin})"

    def covers(self, finding: Acceptable, name: str) -> bool:
        """Return whether the entry accepts the finding for the object with this kind and key."""
        is_object = not self.object or fnmatchcase(name, self.object)
        is_trigger = any(map(self.has_trigger, finding.all_triggers))
        return is_object and is_trigger and finding.type.is_called(self.id)

    def has_trigger(self, trigger: str) -> bool:
        """Return whether the entry lists this trigger or a broader one, or accepts all."""
        listed = _delimited(self.trigger)  # not split, since a trigger may contain the separator
        return not self.trigger or any(_delimited(e) in listed for e in covering_triggers(trigger))


def covers_object(
    acceptances: Sequence[Acceptance],
    finding: Acceptable,
    titles: Iterable[str],
    workloads: Sequence[str],
) -> bool:
    """Return whether a finding is accepted under an object's title, or for all its workloads."""

    def is_covered(title: str) -> bool:
        return any(each.covers(finding, title) for each in acceptances)

    return any(map(is_covered, titles)) or (bool(workloads) and all(map(is_covered, workloads)))


def _delimited(text: str) -> str:
    return f"{TRIGGER_SEPARATOR}{text}{TRIGGER_SEPARATOR}"


def annotated_acceptances(manifests: Manifests) -> Iterator[Acceptance]:
    """Yield the acceptances in the annotations of objects and of their pod templates."""
    annotated = [
        (kind_and_key_of(obj), location, each.metadata.annotations.get(ACCEPT_ANNOTATION, ""))
        for obj, location in zip(manifests.objects, manifests.places, strict=True)
        for each in (obj, representative_pod(obj))
        if each is not None
    ]
    # Custom resources are kept apart from the objects of built-in kinds.
    annotated += [
        (each.title, each.place, each.get("metadata.annotations", {}).get(ACCEPT_ANNOTATION, ""))
        for each in manifests.resources
    ]
    for title, location, id_list in annotated:
        for finding_id in filter(None, map(str.strip, str(id_list).split(","))):
            yield Acceptance(finding_id, title, format_location(location))
