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
class CoverageDimension:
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


def _object_in(data: Any, key: str) -> Mapping[str, Any]:
    """Return a field of a body if both are objects, and otherwise an empty object."""
    found = data.get(key) if isinstance(data, dict) else None
    return found if isinstance(found, dict) else {}


def _is_revision_compacted(exchange: Exchange) -> bool:
    """Return whether the requested revision was compacted: 410 as the response or as a watch's
    error event.
    """
    errors = [event.get("object") for event in exchange.events if event.get("type") == "ERROR"]
    return exchange.code == 410 or any(isinstance(o, dict) and o.get("code") == 410 for o in errors)


def _classify_resource_version(exchange: Exchange) -> Iterator[str]:
    version = exchange.query.get("resourceVersion", "")
    if not version:
        yield "unset"
    elif not version.isdecimal():
        yield "malformed"
    elif exchange.code == 504:
        yield "still to come"
    elif _is_revision_compacted(exchange):
        yield "compacted"
    elif exchange.code == 200:
        yield "0" if int(version) == 0 else "known"


def _classify_version_match(exchange: Exchange) -> Iterator[str]:
    requested = exchange.query.get("resourceVersionMatch", "")
    yield "refused" if requested and exchange.code in (400, 422) else requested or "unset"


def _classify_pagination(exchange: Exchange) -> Iterator[str]:
    token = exchange.query.get("continue")
    has_more = bool(_object_in(exchange.answer, "metadata").get("continue"))
    if token and exchange.code != 200:
        yield "token compacted" if exchange.code == 410 else "token refused"
    elif token:
        yield "one between" if has_more else "the last"
    elif exchange.query.get("limit", "0") == "0":
        yield "not asked for"
    elif exchange.code == 200:
        yield "the first of several" if has_more else "all on one"


def _classify_selectors(exchange: Exchange) -> Iterator[str]:
    labels_by_param = {"labelSelector": "labels", "fieldSelector": "fields"}
    selectors = [word for key, word in labels_by_param.items() if exchange.query.get(key)]
    yield "refused" if selectors and exchange.code == 400 else " and ".join(selectors) or "none"


def _classify_list_items(exchange: Exchange) -> Iterator[str]:
    if exchange.code == 200 and isinstance(exchange.answer, dict):
        yield "some" if exchange.answer.get("items") else "none"


def _classify_existence(exchange: Exchange) -> Iterator[str]:
    if exchange.code in (200, 404):
        yield "found" if exchange.code == 200 else "not found"


def _classify_initial_events(exchange: Exchange) -> Iterator[str]:
    yield exchange.query.get("sendInitialEvents", "unset").lower()


def _classify_event_types(exchange: Exchange) -> Iterator[str]:
    return (event.get("type", "") for event in exchange.events)


def _classify_dry_run(exchange: Exchange) -> Iterator[str]:
    body = exchange.body if exchange.verb.startswith("delete") else None
    requested = exchange.query.get("dryRun") or (isinstance(body, dict) and body.get("dryRun"))
    if exchange.code < 300:
        yield "asked for" if requested else "not asked for"


_OUTCOME_BY_STATUS_CODE = {400: "refused", 404: "not found", 422: "invalid"}
"""The outcomes that follow from the status code alone."""


def _classify_write_outcome(exchange: Exchange) -> Iterator[str]:
    code = exchange.code
    answer = exchange.answer
    reason = answer.get("reason") if isinstance(answer, dict) else None
    if code == 409:
        yield "already exists" if reason == "AlreadyExists" else "conflict"
    elif code == 201:
        yield "created"
    elif code != 200:
        yield _OUTCOME_BY_STATUS_CODE.get(code, "failed")
    elif exchange.verb == "delete":
        yield "marked" if _object_in(answer, "metadata").get("deletionTimestamp") else "removed"
    else:
        sent_version = _object_in(exchange.body, "metadata").get("resourceVersion")
        yield (
            "unchanged"
            if sent_version
            and sent_version == _object_in(answer, "metadata").get("resourceVersion")
            else "changed"
        )


def _preconditions_of(exchange: Exchange) -> Mapping[str, Any]:
    if exchange.verb == "update":
        return _object_in(exchange.body, "metadata")
    if exchange.verb == "patch":  # a UID in a patch is an invalid change, not a precondition
        version = _object_in(exchange.body, "metadata").get("resourceVersion")
        return {"resourceVersion": version}
    return _object_in(exchange.body, "preconditions")


def _classify_preconditions(exchange: Exchange) -> Iterator[str]:
    """Yield which preconditions the write had, and whether they were met."""
    wanted = _preconditions_of(exchange)
    present = [key for key in ("uid", "resourceVersion") if wanted.get(key)]
    names = " and ".join(present)
    if not present:
        yield "none"
    elif exchange.code < 300:
        yield f"{names} met"
    elif exchange.code == 409:
        yield f"{names} failed"


def _classify_name_generation(exchange: Exchange) -> Iterator[str]:
    if exchange.code == 201:
        yield "given" if _object_in(exchange.body, "metadata").get("name") else "generated"


def _classify_patch_type(exchange: Exchange) -> Iterator[str]:
    kind = exchange.content_type.partition(";")[0]
    yield kind.removeprefix("application/").removesuffix("+json").removesuffix("+yaml")


_RESOURCE_VERSION_STATES = ("unset", "0", "known", "still to come", "compacted", "malformed")
_SELECTOR_STATES = ("none", "labels", "fields", "labels and fields", "refused")
_DRY_RUN_STATES = ("asked for", "not asked for")
_PRECONDITION_STATES = (
    "none",
    *(
        f"{what} {how}"
        for what in ("uid", "resourceVersion", "uid and resourceVersion")
        for how in ("met", "failed")
    ),
)
_PAGINATION_STATES = (
    "not asked for",
    "all on one",
    "the first of several",
    "one between",
    "the last",
    "token compacted",
    "token refused",
)
_PATCH_TYPES = ("json-patch", "merge-patch", "strategic-merge-patch", "apply-patch")
_WATCH_EVENT_TYPES = ("ADDED", "MODIFIED", "DELETED", "BOOKMARK", "ERROR")
_UPDATE_OUTCOMES = ("changed", "unchanged", "conflict", "not found", "invalid", "refused")

COVERAGE_DIMENSIONS: tuple[CoverageDimension, ...] = (
    CoverageDimension(
        "get",
        "resourceVersion",
        tuple(v for v in _RESOURCE_VERSION_STATES if v != "compacted"),
        _classify_resource_version,
    ),
    CoverageDimension("get", "outcome", ("found", "not found"), _classify_existence),
    CoverageDimension(
        "list", "resourceVersion", _RESOURCE_VERSION_STATES, _classify_resource_version
    ),
    CoverageDimension(
        "list", "match", ("unset", "Exact", "NotOlderThan", "refused"), _classify_version_match
    ),
    CoverageDimension("list", "page", _PAGINATION_STATES, _classify_pagination),
    CoverageDimension("list", "selector", _SELECTOR_STATES, _classify_selectors),
    CoverageDimension("list", "items", ("some", "none"), _classify_list_items),
    CoverageDimension(
        "watch",
        "resourceVersion",
        tuple(v for v in _RESOURCE_VERSION_STATES if v[:5] != "still"),
        _classify_resource_version,
    ),
    CoverageDimension("watch", "selector", _SELECTOR_STATES, _classify_selectors),
    CoverageDimension(
        "watch", "sendInitialEvents", ("unset", "true", "false"), _classify_initial_events
    ),
    CoverageDimension("watch", "events", _WATCH_EVENT_TYPES, _classify_event_types),
    CoverageDimension("create", "name", ("given", "generated"), _classify_name_generation),
    CoverageDimension(
        "create",
        "outcome",
        ("created", "already exists", "not found", "invalid", "refused"),
        _classify_write_outcome,
    ),
    CoverageDimension("create", "dryRun", _DRY_RUN_STATES, _classify_dry_run),
    CoverageDimension("update", "precondition", _PRECONDITION_STATES, _classify_preconditions),
    CoverageDimension("update", "outcome", _UPDATE_OUTCOMES, _classify_write_outcome),
    CoverageDimension("update", "dryRun", _DRY_RUN_STATES, _classify_dry_run),
    CoverageDimension("patch", "kind", _PATCH_TYPES, _classify_patch_type),
    CoverageDimension(
        "patch",
        "precondition",
        ("none", "resourceVersion met", "resourceVersion failed"),
        _classify_preconditions,
    ),
    CoverageDimension(
        "patch",
        "outcome",
        ("changed", "created", "conflict", "not found", "invalid", "refused"),
        _classify_write_outcome,
    ),
    CoverageDimension("patch", "dryRun", _DRY_RUN_STATES, _classify_dry_run),
    CoverageDimension("delete", "precondition", _PRECONDITION_STATES, _classify_preconditions),
    CoverageDimension(
        "delete", "outcome", ("removed", "marked", "conflict", "not found"), _classify_write_outcome
    ),
    CoverageDimension("delete", "dryRun", _DRY_RUN_STATES, _classify_dry_run),
    CoverageDimension("deletecollection", "selector", _SELECTOR_STATES, _classify_selectors),
    CoverageDimension("deletecollection", "items", ("some", "none"), _classify_list_items),
)
"""All aspects, grouped by verb."""


ALL_STORAGE_STATES: tuple[StorageState, ...] = tuple(
    StorageState(aspect.verb, aspect.name, name)
    for aspect in COVERAGE_DIMENSIONS
    for name in aspect.states
)
"""All states, in the order of the aspects."""


def storage_states_of(exchange: Exchange) -> frozenset[StorageState]:
    """Return the states that an exchange was in. Most aspects of its verb contribute at most
    one.
    """
    return frozenset(
        StorageState(aspect.verb, aspect.name, name)
        for aspect in COVERAGE_DIMENSIONS
        if aspect.verb == exchange.verb
        for name in aspect.sort(exchange)
        if name in aspect.states
    )


def count_states(exchanges: Iterable[Exchange]) -> dict[StorageState, int]:
    """Return the number of exchanges in each state, which is 0 for a state that is not covered."""
    counts: Counter[StorageState] = Counter()
    for exchange in exchanges:
        counts.update(storage_states_of(exchange))
    return {state: counts[state] for state in ALL_STORAGE_STATES}
