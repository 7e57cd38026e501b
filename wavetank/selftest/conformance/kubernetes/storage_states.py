"""The states of storage operations that a set of API requests can cover.

It follows Kubernetes' own classification of storage requests (kubernetes/kubernetes issue 141652):
by resourceVersion, match, page, selector, precondition and outcome. An aspect is a function that
returns which of its states an exchange was in. It uses only that request and its response,
whichever server responded, and never runs the model.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from attrs import field, frozen


@frozen
class Exchange:
    """A request and its response.

    - ``verb``: get, list, watch, create, update, patch, delete or deletecollection.
    - ``query``: the query parameters.
    - ``body``, ``content_type``: the request body as JSON data (or None), and its content type.
    - ``code``, ``answer``: the status code and the response body.
    - ``events``: the events that a watch received.
    """

    verb: str
    query: Mapping[str, str] = field(factory=dict)
    body: Any = None
    content_type: str = "application/json"
    code: int = 200
    answer: Any = None
    events: tuple[Any, ...] = ()


Classifier = Callable[[Exchange], Iterable[str]]


@frozen
class Aspect:
    """One classification of a verb's exchanges: its ``name``, its ``states``, and the function
    ``sort`` that returns the states of an exchange.
    """

    verb: str
    name: str
    states: tuple[str, ...]
    sort: Classifier


@frozen(order=True)
class StorageState:
    """One state: its ``verb``, its ``aspect``, and its ``name`` within the aspect."""

    verb: str
    aspect: str
    name: str

    def __str__(self) -> str:
        """Return a description such as ``list, resourceVersion: unset``."""
        return f"{self.verb}, {self.aspect}: {self.name}"


def _metadata(data: Any) -> Mapping[str, Any]:
    found = data.get("metadata") if isinstance(data, dict) else None
    return found if isinstance(found, dict) else {}


def _is_expired(exchange: Exchange) -> bool:
    """Return whether the requested revision was compacted: 410 as the response or as a watch's
    error event.
    """
    last = [event.get("object") for event in exchange.events if event.get("type") == "ERROR"]
    return exchange.code == 410 or any(isinstance(o, dict) and o.get("code") == 410 for o in last)


def _version(exchange: Exchange) -> Iterator[str]:
    version = exchange.query.get("resourceVersion", "")
    if not version:
        yield "unset"
    elif not version.isdecimal():
        yield "malformed"
    elif exchange.code == 504:
        yield "still to come"
    elif _is_expired(exchange):
        yield "compacted"
    elif exchange.code == 200:
        yield "0" if int(version) == 0 else "known"


def _match(exchange: Exchange) -> Iterator[str]:
    requested = exchange.query.get("resourceVersionMatch", "")
    yield "refused" if requested and exchange.code in (400, 422) else requested or "unset"


def _page(exchange: Exchange) -> Iterator[str]:
    token, more = exchange.query.get("continue"), bool(_metadata(exchange.answer).get("continue"))
    if token and exchange.code != 200:
        yield "token compacted" if exchange.code == 410 else "token refused"
    elif token:
        yield "one between" if more else "the last"
    elif exchange.query.get("limit", "0") == "0":
        yield "not asked for"
    elif exchange.code == 200:
        yield "the first of several" if more else "all on one"


def _selector(exchange: Exchange) -> Iterator[str]:
    words = {"labelSelector": "labels", "fieldSelector": "fields"}
    selectors = [word for key, word in words.items() if exchange.query.get(key)]
    yield "refused" if selectors and exchange.code == 400 else " and ".join(selectors) or "none"


def _items(exchange: Exchange) -> Iterator[str]:
    if exchange.code == 200 and isinstance(exchange.answer, dict):
        yield "some" if exchange.answer.get("items") else "none"


def _found(exchange: Exchange) -> Iterator[str]:
    if exchange.code in (200, 404):
        yield "found" if exchange.code == 200 else "not found"


def _initial_events(exchange: Exchange) -> Iterator[str]:
    yield exchange.query.get("sendInitialEvents", "unset").lower()


def _event_types(exchange: Exchange) -> Iterator[str]:
    return (event.get("type", "") for event in exchange.events)


def _dry_run(exchange: Exchange) -> Iterator[str]:
    body = exchange.body if exchange.verb.startswith("delete") else None
    requested = exchange.query.get("dryRun") or (isinstance(body, dict) and body.get("dryRun"))
    if exchange.code < 300:
        yield "asked for" if requested else "not asked for"


_OUTCOMES = {400: "refused", 404: "not found", 422: "invalid"}
"""The outcomes that follow from the status code alone."""


def _outcome(exchange: Exchange) -> Iterator[str]:
    """Yield the outcome of a write."""
    code, answer = exchange.code, exchange.answer
    reason = answer.get("reason") if isinstance(answer, dict) else None
    if code == 409:
        yield "already exists" if reason == "AlreadyExists" else "conflict"
    elif code == 201:
        yield "created"
    elif code != 200:
        yield _OUTCOMES.get(code, "failed")
    elif exchange.verb == "delete":
        yield "marked" if _metadata(answer).get("deletionTimestamp") else "removed"
    else:
        was = _metadata(exchange.body).get("resourceVersion")
        yield "unchanged" if was and was == _metadata(answer).get("resourceVersion") else "changed"


def _preconditions_of(exchange: Exchange) -> Mapping[str, Any]:
    """Return the preconditions of a write."""
    if exchange.verb == "update":
        return _metadata(exchange.body)
    if exchange.verb == "patch":  # a UID in a patch is an invalid change, not a precondition
        version = _metadata(exchange.body).get("resourceVersion")
        return {"resourceVersion": version}
    found = exchange.body.get("preconditions") if isinstance(exchange.body, dict) else None
    return found if isinstance(found, dict) else {}


def _precondition(exchange: Exchange) -> Iterator[str]:
    """Yield which preconditions the write had, and whether they were met."""
    wanted = _preconditions_of(exchange)
    present = [key for key in ("uid", "resourceVersion") if wanted.get(key)]
    words = " and ".join(present)
    if not present:
        yield "none"
    elif exchange.code < 300:
        yield f"{words} met"
    elif exchange.code == 409:
        yield f"{words} failed"


def _name(exchange: Exchange) -> Iterator[str]:
    if exchange.code == 201:
        yield "given" if _metadata(exchange.body).get("name") else "generated"


def _patch(exchange: Exchange) -> Iterator[str]:
    kind = exchange.content_type.partition(";")[0]
    yield kind.removeprefix("application/").removesuffix("+json").removesuffix("+yaml")


_VERSIONS = ("unset", "0", "known", "still to come", "compacted", "malformed")
_SELECTORS = ("none", "labels", "fields", "labels and fields", "refused")
_DRY_RUNS = ("asked for", "not asked for")
_PRECONDITIONS = (
    "none",
    *(
        f"{what} {how}"
        for what in ("uid", "resourceVersion", "uid and resourceVersion")
        for how in ("met", "failed")
    ),
)
_PAGES = (
    "not asked for",
    "all on one",
    "the first of several",
    "one between",
    "the last",
    "token compacted",
    "token refused",
)
_PATCHES = ("json-patch", "merge-patch", "strategic-merge-patch", "apply-patch")
_EVENTS = ("ADDED", "MODIFIED", "DELETED", "BOOKMARK", "ERROR")
_UPDATE_OUTCOMES = ("changed", "unchanged", "conflict", "not found", "invalid", "refused")

ASPECTS: tuple[Aspect, ...] = (
    Aspect("get", "resourceVersion", tuple(v for v in _VERSIONS if v != "compacted"), _version),
    Aspect("get", "outcome", ("found", "not found"), _found),
    Aspect("list", "resourceVersion", _VERSIONS, _version),
    Aspect("list", "match", ("unset", "Exact", "NotOlderThan", "refused"), _match),
    Aspect("list", "page", _PAGES, _page),
    Aspect("list", "selector", _SELECTORS, _selector),
    Aspect("list", "items", ("some", "none"), _items),
    Aspect("watch", "resourceVersion", tuple(v for v in _VERSIONS if v[:5] != "still"), _version),
    Aspect("watch", "selector", _SELECTORS, _selector),
    Aspect("watch", "sendInitialEvents", ("unset", "true", "false"), _initial_events),
    Aspect("watch", "events", _EVENTS, _event_types),
    Aspect("create", "name", ("given", "generated"), _name),
    Aspect(
        "create",
        "outcome",
        ("created", "already exists", "not found", "invalid", "refused"),
        _outcome,
    ),
    Aspect("create", "dryRun", _DRY_RUNS, _dry_run),
    Aspect("update", "precondition", _PRECONDITIONS, _precondition),
    Aspect("update", "outcome", _UPDATE_OUTCOMES, _outcome),
    Aspect("update", "dryRun", _DRY_RUNS, _dry_run),
    Aspect("patch", "kind", _PATCHES, _patch),
    Aspect(
        "patch",
        "precondition",
        ("none", "resourceVersion met", "resourceVersion failed"),
        _precondition,
    ),
    Aspect(
        "patch",
        "outcome",
        ("changed", "created", "conflict", "not found", "invalid", "refused"),
        _outcome,
    ),
    Aspect("patch", "dryRun", _DRY_RUNS, _dry_run),
    Aspect("delete", "precondition", _PRECONDITIONS, _precondition),
    Aspect("delete", "outcome", ("removed", "marked", "conflict", "not found"), _outcome),
    Aspect("delete", "dryRun", _DRY_RUNS, _dry_run),
    Aspect("deletecollection", "selector", _SELECTORS, _selector),
    Aspect("deletecollection", "items", ("some", "none"), _items),
)
"""All aspects, grouped by verb."""


STATES: tuple[StorageState, ...] = tuple(
    StorageState(aspect.verb, aspect.name, name) for aspect in ASPECTS for name in aspect.states
)
"""All states, in the order of the aspects."""


def states_of(exchange: Exchange) -> frozenset[StorageState]:
    """Return the states that an exchange was in. Most aspects of its verb contribute at most
    one.
    """
    return frozenset(
        StorageState(aspect.verb, aspect.name, name)
        for aspect in ASPECTS
        if aspect.verb == exchange.verb
        for name in aspect.sort(exchange)
        if name in aspect.states
    )


def count_states(exchanges: Iterable[Exchange]) -> dict[StorageState, int]:
    """Return the number of exchanges in each state, which is 0 for a state that is not covered."""
    counts: Counter[StorageState] = Counter()
    for exchange in exchanges:
        counts.update(states_of(exchange))
    return {state: counts[state] for state in STATES}
