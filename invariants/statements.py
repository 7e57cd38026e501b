"""Messages that carry their facts, so that later stages need not parse their wording.

A :class:`MessageWithFacts` is a ``str`` wherever it is printed or stored. Its facts last only as
long as the process, so a trace that is read from a file has plain messages.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum, auto
from typing import Any, NamedTuple

from wavetank.model.api.meta import key_of
from wavetank.model.apiserver.denial import AdmissionDenial, DenialReason
from wavetank.model.apiserver.requests import Response
from wavetank.model.services.outcome import LOST, Called, Requested


class FailureReason(Enum):
    """Why pods are missing, a drain is blocked or a request fails. Several can apply at once."""

    REJECTED = auto()  # by the API server
    QUOTA = auto()
    QUOTA_EXCEEDED = auto()
    QUOTA_UNSPECIFIED = auto()  # a container lacks a request or limit that a quota requires
    LIMITS = auto()  # requests or limits are invalid, or outside a LimitRange
    POD_SECURITY = auto()
    UNSCHEDULABLE = auto()
    AFFINITY = auto()
    SPREAD = auto()
    ANTI_AFFINITY = auto()
    NO_CAPACITY = auto()
    POOL_LIMIT = auto()
    ATTACH_LIMIT = auto()
    VOLUME_INACCESSIBLE = auto()
    ORDERED_READY = auto()
    CLAIM_MISSING = auto()
    CLAIM_UNBOUND = auto()
    NOT_ATTACHED = auto()
    CONFIG_MISSING = auto()  # a ConfigMap, a Secret or one of their keys
    NOT_READY = auto()
    STILL_RUNNING = auto()
    NO_DISRUPTIONS = auto()
    BUDGET_WAITS = auto()
    DENIED = auto()  # by a NetworkPolicy
    DNS_DENIED = auto()
    UNRESOLVED = auto()
    NO_PORT = auto()
    NO_ENDPOINTS = auto()
    NOT_LISTENING = auto()


class MessageFacts(NamedTuple):
    """What a message states.

    - ``about``: kind and key of the object that this message and the following ones concern.
    - ``reasons``: the causes that it gives.
    - ``objects``: kind and key of other objects that it names.
    - ``details``: a value of a type that its producer defines.
    - ``names``: the bare names that it gives: of a container, a resource or a Kubernetes reason.
    """

    about: str = ""
    reasons: frozenset[FailureReason] = frozenset()
    objects: tuple[str, ...] = ()
    details: Any = None
    names: tuple[str, ...] = ()


class MessageWithFacts(str):
    """A message with its ``facts``."""

    facts: MessageFacts


def attach_facts(
    message: str,
    *reasons: FailureReason | None,
    about: str = "",
    objects: Iterable[str] = (),
    details: Any = None,
    names: Iterable[str] = (),
) -> str:
    """Return the message with these facts. A reason of None is ignored."""
    result = MessageWithFacts(message)
    result.facts = MessageFacts(
        about, frozenset(filter(None, reasons)), tuple(objects), details, tuple(names)
    )
    return result


def copy_facts(message: str, original: str) -> str:
    """Return the message with the facts of the original."""
    result = MessageWithFacts(message)
    result.facts = facts_of(original)
    return result


def facts_of(message: str) -> MessageFacts:
    """Return the facts of a message, which are empty for a plain string."""
    return message.facts if isinstance(message, MessageWithFacts) else MessageFacts()


class Overdue(NamedTuple):
    """An invariant has been false for these ``seconds``, which is longer than its ``limit``."""

    seconds: int
    limit: int

    def message(self) -> str:
        """Return the message that says so, with this as its details."""
        text = f"false for {self.seconds} s, and the limit is {self.limit} s"
        return attach_facts(text, details=self)


class Stuck(NamedTuple):
    """The ``name``, as kind and key, of a workload or pod that makes no progress."""

    name: str


def stuck(obj: Any, message: str) -> str:
    """Return the message of a liveness invariant, with the object that a report should explain."""
    return attach_facts(message, details=Stuck(f"{obj.kind} {key_of(obj)}"))


def with_facts_of_error(message: str, error: BaseException) -> str:
    """Return the message with the facts of an exception's message."""
    return copy_facts(message, error.args[0]) if error.args else message


class Symptom(NamedTuple):
    """How an invariant is violated, without what varies between runs, such as names and counts.

    - ``problem``: an identifier of what is wrong, such as ``missing``. It is never displayed.
    - ``kind``, ``fields``: the kind or resource of the object, and the paths of its fields.
    - ``values``: values that distinguish problems, such as a phase or a request's method.
    - ``exception``: the type of the exception behind it.
    - ``location``: where in the source that exception was raised, or the violation reported.
    """

    problem: str = ""
    kind: str = ""
    fields: tuple[str, ...] = ()
    values: tuple[str, ...] = ()
    exception: str = ""
    location: str = ""


def attach_symptom(message: str, symptom: Symptom, about: str = "") -> str:
    """Return the message with the symptom by which a search distinguishes its cause from others.

    ``about`` is the kind and key of the object that has the symptom.
    """
    return attach_facts(message, details=symptom, about=about)


def symptom_of(message: str) -> Symptom | None:
    """Return the symptom that is attached to a message, or None."""
    details = facts_of(message).details
    return details if isinstance(details, Symptom) else None


def generalize_field_path(path: str) -> str:
    """Return a field's path without list indexes and ordinals: ``spec.containers[].image``."""
    return "".join(each for each in path if not each.isdigit())


def reasons_in(messages: Iterable[str]) -> frozenset[FailureReason]:
    """Return all reasons that the messages give."""
    return frozenset(reason for each in messages for reason in facts_of(each).reasons)


_POLICY_REASONS = {
    DenialReason.LIMIT_RANGE: (FailureReason.LIMITS,),
    DenialReason.POD_SECURITY: (FailureReason.POD_SECURITY,),
    DenialReason.QUOTA_LIMIT: (FailureReason.QUOTA, FailureReason.QUOTA_EXCEEDED),
    DenialReason.QUOTA_FIELDS: (FailureReason.QUOTA, FailureReason.QUOTA_UNSPECIFIED),
    DenialReason.QUOTA_STATUS: (FailureReason.QUOTA,),
}


def attach_rejection_facts(response: Response, message: str = "", details: Any = None) -> str:
    """Return the message, by default the API server's explanation, with a rejection's facts."""
    denial = response.denial or AdmissionDenial(response.message)
    reasons = [FailureReason.REJECTED, *_POLICY_REASONS.get(denial.policy, ())]
    reasons += (FailureReason.LIMITS for each in response.causes if ".resources" in each.field)
    return attach_facts(message or denial.why, *reasons, details=details, names=denial.names)


def describe_failed_request(seen: Requested | Called) -> str:
    """Return the description of a request that got no response, with the reason."""
    outcome = seen.outcome
    if outcome.is_denied:
        reason = FailureReason.DENIED if seen.service else FailureReason.DNS_DENIED
    elif not seen.service:
        reason = FailureReason.UNRESOLVED
    elif outcome.address:
        return seen.sentence()
    else:
        reason = FailureReason.NO_PORT if outcome.fate == LOST else FailureReason.NO_ENDPOINTS
    return attach_facts(seen.sentence(), reason, details=outcome)
