"""What the query of a request says: options for lists, writes and deletions.

Models ``ListOptions``, ``CreateOptions`` and their relatives (apimachinery/pkg/apis/meta/v1) with
their validation. Rules of this file: an option that makes no sense raises
:class:`~wavetank.model.apiserver.reading.Unreadable` or :class:`Refused`, which the server answers.
"""

from __future__ import annotations

import re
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
from wavetank.model.apiserver.reading import Unreadable
from wavetank.model.apiserver.rendering import failure
from wavetank.model.apiserver.routes import Route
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
    """Options that are not valid: 422 for ``causes``; ``kind``: of the options.

    ``answer``: what the client is told.
    """

    def __init__(self, kind: str, *causes: Cause) -> None:
        super().__init__(f"{kind} is invalid")
        details = {"group": "meta.k8s.io", "kind": kind}
        self.answer = failure(422, str(self), "Invalid", details, causes)


def query_of(text: str) -> Mapping[str, str]:
    """The parameters of a query; the first of several with one name counts."""
    found: dict[str, str] = {}
    for key, value in parse_qsl(text, keep_blank_values=True):
        found.setdefault(key, value)
    return found


def number_in(query: Mapping[str, str], key: str) -> int | None:
    """A whole number of the query, None when it is not there. Raises :class:`Unreadable`."""
    text = query.get(key)
    if text is None:
        return None
    if not re.fullmatch(r"[+-]?[0-9]{1,19}", text) or abs(int(text)) >= 2**63:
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
    return isinstance(text, str) and bool(re.fullmatch("[0-9]{1,20}", text)) and int(text) < 2**64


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


def selecting_in(query: Mapping[str, str], route: Route) -> Selecting:
    """The selectors of the query of a list or a watch. Raises :class:`Unreadable`."""
    for key in ("limit", "timeoutSeconds"):
        number_in(query, key)
    try:
        labels = parse_labels(query.get("labelSelector", ""))
        return Selecting(labels, parse_fields(query.get("fieldSelector", ""), route))
    except BadSelector as error:
        raise Unreadable(str(error)) from None


def _refuse(kind: str, wrong: Mapping[Cause, object]) -> None:
    """Raises :class:`Refused` with those of the causes that are so."""
    if any(wrong.values()):
        raise Refused(kind, *(cause for cause, is_so in wrong.items() if is_so))


_MATCH, _INITIAL = "resourceVersionMatch", "sendInitialEvents"
_WITH_TOKEN = Cause(_MATCH, FORBIDDEN, "is forbidden together with continue")


def list_options(query: Mapping[str, str], route: Route) -> ListOptions:
    """The options of a list. Raises :class:`Unreadable` and :class:`Refused`."""
    selecting = selecting_in(query, route)
    limit = max(number_in(query, "limit") or 0, 0)
    said, match, token = (query.get(key, "") for key in ("resourceVersion", _MATCH, "continue"))
    wrong = {
        _WITH_TOKEN: match and token,
        Cause(_MATCH, FORBIDDEN, "is forbidden unless resourceVersion is"): match and not said,
        Cause(_MATCH, NOT_SUPPORTED, f"expected {EXACT} or {NOT_OLDER}"): match not in _MATCHES,
        Cause(_MATCH, FORBIDDEN, "Exact is forbidden for version 0"): (match, said) == (EXACT, "0"),
        Cause(_INITIAL, FORBIDDEN, "is for watches"): _INITIAL in query,
    }
    _refuse("ListOptions", wrong)
    version = version_of(said, "resourceVersion") if said else None
    if token:
        if version:
            raise Unreadable("specifying resource version is not allowed when using continue")
        revision, start = _from_token(token)
        return ListOptions(selecting, limit, start, revision, EXACT)
    if version == 0:
        limit = 0
    return ListOptions(selecting, limit, "", version, match or (EXACT if limit else NOT_OLDER))


def wants_initial_events(query: Mapping[str, str]) -> bool | None:
    """Whether a watch is to be told what is there first; None when it does not say.

    Raises :class:`Refused`.
    """
    match, says = query.get(_MATCH, ""), _INITIAL in query
    wrong = {
        Cause(_MATCH, FORBIDDEN, f"is forbidden for a watch without {_INITIAL}"): match
        and not says,
        Cause(_MATCH, FORBIDDEN, f"{_INITIAL} needs {NOT_OLDER}"): says and match != NOT_OLDER,
        Cause(_MATCH, NOT_SUPPORTED, f"expected {NOT_OLDER}"): match not in ("", NOT_OLDER),
        _WITH_TOKEN: match and query.get("continue"),
    }
    _refuse("ListOptions", wrong)
    return flag_in(query, _INITIAL) if says else None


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
    if query.get("dryRun", "All") != "All":
        causes.append(_NO_DRY_RUN)
    validation = query.get("fieldValidation", "")
    if validation not in ("", "Ignore", "Warn", "Strict"):
        what = f"expected Ignore, Warn or Strict, found {validation[:40]!r}"
        causes.append(Cause("fieldValidation", NOT_SUPPORTED, what))
    if causes:
        raise Refused(_OPTIONS_OF[method], *causes)


_NO_DRY_RUN = Cause("dryRun", NOT_SUPPORTED, "expected All")


@frozen
class DeleteOptions:
    """How something is to be deleted, as :class:`~wavetank.model.apiserver.requests.Delete` says.

    ``grace``: in seconds. ``propagation``: None for the kind's own. ``uid``, ``version``: of the
    object that is meant. ``dry_run``: nothing is written. ``cascades``: the client has said
    ``orphanDependents: false``, and is told by a 202 that the object is still there.
    """

    grace: int | None
    propagation: str | None
    uid: Uid | None
    version: int | None
    dry_run: bool
    cascades: bool


def delete_options(query: Mapping[str, str], body: Any) -> DeleteOptions:
    """The options of a deletion: its body, or its query. Raises ``Unreadable`` and ``Refused``."""
    if body is None:
        body = {"propagationPolicy": query.get("propagationPolicy"), "preconditions": dict(query)}
        body["gracePeriodSeconds"] = number_in(query, "gracePeriodSeconds")
        if "dryRun" in query:
            body["dryRun"] = [query["dryRun"]]
        if "orphanDependents" in query:
            body["orphanDependents"] = flag_in(query, "orphanDependents")
    if not isinstance(body, dict) or body.get("kind", "DeleteOptions") != "DeleteOptions":
        raise Unreadable("expected DeleteOptions", 500)
    grace, policy = _field(body, "gracePeriodSeconds", int), _field(body, "propagationPolicy", str)
    orphan, dry_run = _field(body, "orphanDependents", bool), _field(body, "dryRun", list) or ()
    wanted = _field(body, "preconditions", dict) or {}
    uid, version = _field(wanted, "uid", str), _field(wanted, "resourceVersion", str)
    at, known = "propagationPolicy", ", ".join(_POLICIES)
    wrong = {
        Cause(at, INVALID, "cannot be set beside orphanDependents"): None not in (orphan, policy),
        Cause(at, NOT_SUPPORTED, f"expected one of {known}"): policy not in (None, *_POLICIES),
        _NO_DRY_RUN: any(each != "All" for each in dry_run),
    }
    _refuse("DeleteOptions", wrong)
    if orphan is not None:
        policy = "Orphan" if orphan else "Background"
    if version is not None:
        version = int(version) if is_version(version) else _OF_NOTHING
    return DeleteOptions(grace, policy, uid, version, bool(dry_run), orphan is False)


def _field(data: dict[str, Any], key: str, expected: type) -> Any:
    """None where it is not said. Of another type it is an error that the server takes on itself."""
    value = data.get(key)
    if value is not None and type(value) is not expected:
        raise Unreadable(f"DeleteOptions: {key}: expected a value of type {expected.__name__}", 500)
    return value
