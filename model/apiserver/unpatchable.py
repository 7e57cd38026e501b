"""Why a patch cannot be applied, as the API server answers it.

Models the errors of ``patchResource`` (apiserver/pkg/endpoints/handlers/patch.go). Rules of this
file: functions that patch raise :class:`Unpatchable`, and whoever handles the request catches it,
at one place. Kubernetes answers a patch that does not apply with one sentence that says nothing;
what was wrong is the text of the exception.
"""

from __future__ import annotations

from wavetank.model.api.causes import Cause


class Unpatchable(ValueError):
    """The patch is none, or does not apply to the object.

    ``why``: what was wrong. ``code``, ``reason``, ``causes``: of the answer; and its ``message``,
    where that is another.
    """

    def __init__(
        self, code: int, reason: str, why: str, message: str = "", causes: tuple[Cause, ...] = ()
    ) -> None:
        super().__init__(why)
        self.code, self.reason, self.message, self.causes = code, reason, message or why, causes


def malformed(why: str) -> Unpatchable:
    """The body is no patch of its kind."""
    return Unpatchable(400, "BadRequest", why)


def inapplicable(why: str) -> Unpatchable:
    """It is a patch, but not one for this object."""
    message = "the server rejected our request due to an error in our request"
    return Unpatchable(422, "Invalid", why, message)


def unexpected(why: str) -> Unpatchable:
    """What Kubernetes has no answer for: the error of a library reaches the client as it is."""
    return Unpatchable(500, "", why)


def too_large(why: str) -> Unpatchable:
    """The patch has more in it than one request may."""
    return Unpatchable(413, "RequestEntityTooLarge", why)


def unsupported_media_type(accepted: tuple[str, ...]) -> Unpatchable:
    """The resource takes no patches of that content type."""
    message = "the body of the request was in an unknown format - accepted media types include: "
    return Unpatchable(415, "UnsupportedMediaType", message + ", ".join(accepted))
