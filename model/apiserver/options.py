"""What the query of a request says: options for lists, writes and deletions.

Models ``ListOptions``, ``CreateOptions`` and their relatives (apimachinery/pkg/apis/meta/v1) with
their validation. Rules of this file: an option that makes no sense raises
:class:`~wavetank.model.apiserver.reading.Unreadable` or :class:`Refused`, which the server answers.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any
from urllib.parse import parse_qsl

from attrs import frozen

from wavetank.model.api.causes import (
    FORBIDDEN,
    INVALID,
    NOT_SUPPORTED,
    REQUIRED,
    TOO_LONG,
    Cause,
)
from wavetank.model.api.kind import Kind
from wavetank.model.apiserver.reading import Unreadable
from wavetank.model.apiserver.selecting import (
    EVERYTHING,
    BadSelector,
    Selecting,
    parse_fields,
    parse_labels,
)
from wavetank.model.sorts import Uid

EXACT, NOT_OLDER = "Exact", "NotOlderThan"
_MATCHES = ("", EXACT, NOT_OLDER)


class Refused(ValueError):
    """Options that are not valid: 422 for ``causes``; ``kind``: of the options."""

    def __init__(self, kind: str, *causes: Cause) -> None:
        super().__init__(f"{kind} is invalid")
        self.kind, self.causes = kind, causes


def query_of(text: str) -> Mapping[str, str]:
    """The parameters of a query; the first of several with one name counts."""
    found: dict[str, str] = {}
    for key, value in parse_qsl(text, keep_blank_values=True):
        found.setdefault(key, value)
    return found


def number_in(query: Mapping[str, str], key: str) -> int | None:
    """A whole number of the query, None when it is not there. Raises :class:`Unreadable`."""
    text = query.get(key, "")
    if not text:
        return None
    if not text.removeprefix("-").isdecimal() or len(text) > 19:
        raise Unreadable(f"{key}: expected a whole number, found {text[:40]!r}")
    return int(text)


def flag_in(query: Mapping[str, str], key: str) -> bool:
    """Whether the query asks for something. Anything but false and 0 does."""
    return query.get(key, "false").lower() not in ("false", "0")


def version_of(text: Any, field: str, code: int = 400) -> int:
    """A resourceVersion as a number, 0 for none. Raises :class:`Unreadable` with the code.

    Only a list knows what to answer to one that is no number: all others say 500.
    """
    if text in (None, ""):
        return 0
    if not is_version(text):
        raise Unreadable(f"{field}: invalid resource version {str(text)[:40]!r}", code)
    return int(text)


def is_version(text: Any) -> bool:
    """Whether this can be the resourceVersion of anything."""
    return isinstance(text, str) and text.isascii() and text.isdecimal() and len(text) < 20


_OF_NOTHING = -1
"""A version that no object has: what a precondition says that is no version."""


@frozen
class ListOptions:
    """What of a collection is asked for, and how new it has to be.

    ``selecting``: which objects. ``limit``: how many at most, 0 for all. ``start``: the key after
    which to go on. ``version``: the resourceVersion that was asked for, None for the newest there
    is. ``match``: Exact or NotOlderThan.
    """

    selecting: Selecting = EVERYTHING
    limit: int = 0
    start: str = ""
    version: int | None = None
    match: str = NOT_OLDER


def selecting_in(query: Mapping[str, str], row: Kind) -> Selecting:
    """The selectors of a query. Raises :class:`Unreadable`."""
    try:
        labels = parse_labels(query.get("labelSelector", ""))
        more = () if row.schema is None else row.schema.selectable
        return Selecting(labels, parse_fields(query.get("fieldSelector", ""), row.name, more))
    except BadSelector as error:
        raise Unreadable(str(error)) from None


def list_options(query: Mapping[str, str], row: Kind) -> ListOptions:
    """The options of a list. Raises :class:`Unreadable` and :class:`Refused`."""
    selecting = selecting_in(query, row)
    limit = max(number_in(query, "limit") or 0, 0)
    said, match = query.get("resourceVersion", ""), query.get("resourceVersionMatch", "")
    version = version_of(said, "resourceVersion") if said else None
    token = query.get("continue", "")
    at = "resourceVersionMatch"
    number_in(query, "timeoutSeconds")
    wrong = {
        Cause(at, FORBIDDEN, "is forbidden together with continue"): match and token,
        Cause(at, FORBIDDEN, "is forbidden unless resourceVersion is"): match and version is None,
        Cause(at, NOT_SUPPORTED, f"expected {EXACT} or {NOT_OLDER}"): match not in _MATCHES,
        Cause(at, FORBIDDEN, "Exact is forbidden for version 0"): match == EXACT and version == 0,
        Cause("sendInitialEvents", FORBIDDEN, "is for watches"): "sendInitialEvents" in query,
    }
    if any(wrong.values()):
        raise Refused("ListOptions", *(cause for cause, is_so in wrong.items() if is_so))
    if token:
        if version:
            raise Unreadable("specifying resource version is not allowed when using continue")
        revision, start = _from_token(token)
        return ListOptions(selecting, limit, start, revision, EXACT)
    if not match and version and limit:
        match = EXACT
    return ListOptions(selecting, limit, "", version, match or NOT_OLDER)


def token_of(revision: int, start: str) -> str:
    """What a client hands back to go on with a list at its revision, after the key ``start``."""
    return f"{revision}.{start.encode().hex()}"


def _from_token(token: str) -> tuple[int, str]:
    revision, _, start = token.partition(".")
    try:
        return int(revision), bytes.fromhex(start).decode()
    except ValueError:
        raise Unreadable("continue key is not valid") from None


_POLICIES = ("Background", "Foreground", "Orphan")


_OPTIONS_OF = {"POST": "CreateOptions", "PUT": "UpdateOptions", "PATCH": "PatchOptions"}
_LONGEST_MANAGER = 128


def check_write_options(method: str, query: Mapping[str, str], *, applies: bool) -> None:
    """Whether the options of a POST, PUT or PATCH are valid; ``applies``: from the server side.

    Models ``ValidatePatchOptions`` and its relatives (apimachinery/pkg/apis/meta/v1/validation).
    Raises :class:`Refused`.
    """
    causes = []
    manager = query.get("fieldManager", "")
    if method == "PATCH" and not applies and "force" in query:
        causes.append(Cause("force", FORBIDDEN, "may not be specified for non-apply patch"))
    if applies and not manager:
        causes.append(Cause("fieldManager", REQUIRED, "is required for apply patch"))
    if len(manager.encode()) > _LONGEST_MANAGER:
        what = f"may not be more than {_LONGEST_MANAGER} bytes"
        causes.append(Cause("fieldManager", TOO_LONG, what))
    if not manager.isprintable():
        causes.append(Cause("fieldManager", INVALID, "should only contain printable characters"))
    causes += _wrong_dry_run(query.get("dryRun"))
    validation = query.get("fieldValidation", "")
    if validation not in ("", "Ignore", "Warn", "Strict"):
        what = f"expected Ignore, Warn or Strict, found {validation[:40]!r}"
        causes.append(Cause("fieldValidation", NOT_SUPPORTED, what))
    if causes:
        raise Refused(_OPTIONS_OF[method], *causes)


def _wrong_dry_run(said: Any) -> list[Cause]:
    """What is said of a dry run and means nothing."""
    values = said if isinstance(said, list) else [said] if said else []
    return [
        Cause("dryRun", NOT_SUPPORTED, f"expected All, found {str(value)[:40]!r}")
        for value in values
        if value != "All"
    ]


@frozen
class DeleteOptions:
    """How something is to be deleted, as :class:`~wavetank.model.apiserver.requests.Delete` says.

    ``grace``: in seconds. ``propagation``: None for the kind's own. ``uid``, ``version``: of the
    object that is meant. ``dry_run``: nothing is written.
    """

    grace: int | None = None
    propagation: str | None = None
    uid: Uid | None = None
    version: int | None = None
    dry_run: bool = False


def delete_options(query: Mapping[str, str], body: Any) -> DeleteOptions:
    """The options of a deletion: its body, or its query. Raises ``Unreadable`` and ``Refused``."""
    if body is None:
        body = {key: query[key] for key in ("propagationPolicy", "dryRun") if key in query}
        body["gracePeriodSeconds"] = number_in(query, "gracePeriodSeconds")
        if "orphanDependents" in query:
            body["orphanDependents"] = flag_in(query, "orphanDependents")
    if not isinstance(body, dict) or body.get("kind", "DeleteOptions") != "DeleteOptions":
        raise Unreadable("expected DeleteOptions", 400 if isinstance(body, dict) else 500)
    grace, policy = body.get("gracePeriodSeconds"), body.get("propagationPolicy")
    orphan, wanted = body.get("orphanDependents"), body.get("preconditions") or {}
    if not (grace is None or type(grace) is int) or not isinstance(wanted, dict):
        raise Unreadable("DeleteOptions: gracePeriodSeconds or preconditions are not as expected")
    if orphan is not None and policy is not None:
        what = "orphanDependents and propagationPolicy cannot be both set"
        raise Refused("DeleteOptions", Cause("propagationPolicy", INVALID, what))
    if policy is not None and policy not in _POLICIES:
        what = f"expected one of {', '.join(_POLICIES)}, found {str(policy)[:40]!r}"
        raise Refused("DeleteOptions", Cause("propagationPolicy", NOT_SUPPORTED, what))
    if orphan is not None:
        policy = "Orphan" if orphan else "Background"
    wrong = _wrong_dry_run(body.get("dryRun"))
    if wrong:
        raise Refused("DeleteOptions", *wrong)
    version = wanted.get("resourceVersion")
    return DeleteOptions(
        grace,
        policy,
        wanted.get("uid"),
        None if version is None else int(version) if is_version(version) else _OF_NOTHING,
        bool(body.get("dryRun")),
    )
