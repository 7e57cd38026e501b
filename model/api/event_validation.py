"""What has to hold of Events; ``events.k8s.io/v1`` asks for more than ``v1`` does.

Models ``pkg/apis/core/validation/events.go``. Rules of this file: as in ``validation``.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.causes import INVALID, REQUIRED, Cause
from wavetank.model.api.codec import encode
from wavetank.model.api.event import Event
from wavetank.model.api.label_validation import key_is_good

STRICT = "events.k8s.io/v1"
"""The version in which :func:`strictly` holds too."""


def event(obj: Event) -> Iterator[Cause]:
    """An Event is in the namespace of what it is about; one with an eventTime says who tells."""
    own, about = obj.metadata.namespace, obj.involved_object.namespace
    is_timed = bool(obj.rest.get("eventTime"))
    homes = ("", "default", "kube-system") if is_timed else ("", "default")
    if (own != about and not is_timed) if about else own not in homes:
        yield Cause("involvedObject.namespace", INVALID, "does not match event.namespace")
    if is_timed:
        said = encode(obj)
        yield from key_is_good(said.get("reportingComponent", ""), "reportingComponent")
        for key in ("reportingComponent", "reportingInstance", "action", "reason"):
            if not said.get(key):
                yield Cause(key, REQUIRED, "the field is missing")


def strictly(old: Event | None, new: Event) -> Iterator[Cause]:
    """A new Event (``old`` is None) has none of the old fields; later only its series changes."""
    said = encode(new)
    if old is not None:
        was = encode(old)
        for key in was | said:
            if key not in ("metadata", "series") and was.get(key) != said.get(key):
                yield Cause(key, INVALID, "field is immutable")
        return
    if not said.get("eventTime"):
        yield Cause("eventTime", REQUIRED, "the field is missing")
    if new.type not in ("Normal", "Warning"):
        yield Cause("type", INVALID, f"expected Normal or Warning, found {new.type!r}")
    for key in ("firstTimestamp", "lastTimestamp", "count", "source"):
        if said.get(key):
            yield Cause(key, INVALID, "is deprecated, and has to be left out")
