"""Simulated webhook behaviour: the response, reachability and latency of a webhook.

A webhook is any frozen value with an ``answer`` method that is a pure function of the review. The
classes here cover most cases. They can be selected by an annotation on the webhook configuration,
so a user can change the behaviour while the server runs. A review is the ``request`` of an
AdmissionReview (admission.k8s.io/v1) as frozen JSON, without the uid and user info.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol

from wavetank.model.api.json_mapping import Json
from wavetank.model.values import frozen


@frozen
class Verdict:
    """A webhook's response to a review.

    - ``allowed``: whether the request is admitted.
    - ``message``, ``reason``, ``code``: the Status fields of a denial; "" or 0 if unset.
    - ``patch``: JSON patch operations, as frozen JSON.
    """

    allowed: bool = True
    message: str = ""
    reason: str = ""
    code: int = 0
    patch: Json = ()


class Webhook(Protocol):
    """The interface of a simulated webhook."""

    def answer(self, review: Json) -> Verdict | Unanswered:
        """Return the response to a review, or :class:`Unanswered` if it is late or missing."""


@frozen
class Unanswered:
    """A webhook call that gets no immediate response.

    ``after`` is the delay in seconds, or None if the webhook is unreachable. ``late`` is the
    response that arrives after that delay.
    """

    after: int | None = None
    late: Verdict = Verdict()


@frozen
class Answers:
    """A webhook that always responds with ``verdict``."""

    verdict: Verdict = Verdict()

    def answer(self, review: Json) -> Verdict | Unanswered:
        return self.verdict


@frozen
class InCluster:
    """A webhook served by the pods of its Service; allows requests while one of them is ready."""

    def answer(self, review: Json) -> Verdict | Unanswered:
        return Verdict()


@frozen
class Down:
    """An unreachable webhook."""

    def answer(self, review: Json) -> Verdict | Unanswered:
        return Unanswered()


@frozen
class Slow:
    """A webhook that delays the response of another webhook, ``then``, by ``seconds``."""

    seconds: int
    then: Any = Answers()

    def answer(self, review: Json) -> Verdict | Unanswered:
        found = self.then.answer(review)
        return found if isinstance(found, Unanswered) else Unanswered(self.seconds, found)


ANNOTATION = "webhook.wavetank/"
"""Prefix of the configuration annotation that sets a webhook's behaviour; its name follows."""


def behaviour_in(annotations: Mapping[str, str], name: str) -> Webhook | None:
    """Return the behaviour that the annotations set for a webhook; None if missing or unknown.

    The values are ``allow``, ``deny``, ``deny: no cats here``, ``down``, ``slow 15`` (allow after
    15 seconds) and ``in-cluster`` (allow while a pod of the webhook's Service is ready).
    """
    word, _, argument = annotations.get(f"{ANNOTATION}{name}", "").partition(" ")
    match word.rstrip(":"):
        case "allow":
            return Answers()
        case "deny":
            return Answers(Verdict(False, argument.strip(), "Forbidden", 403))
        case "in-cluster":
            return InCluster()
        case "down":
            return Down()
        case "slow" if argument.isdecimal() and len(argument) < 10:
            return Slow(int(argument))
        case _:
            return None
