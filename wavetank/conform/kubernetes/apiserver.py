"""Recorded sequences of requests, asked of the model: does it answer the same?

Each sequence is asked of a new server. What the real one had and did besides is not in a recording;
only where it shows is it made up for: an address that somebody else had, a write of its own.
Compared are codes, reasons, the fields and reasons of causes, objects, lists and events; not the
texts of messages, unless an answer says ``verbatim``.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from itertools import pairwise
from typing import Any, Protocol
from urllib.parse import urlencode

from attrs import frozen

from wavetank.conform.kubernetes.api_server import OneApiServer
from wavetank.conform.kubernetes.names import Names, as_recorded_event
from wavetank.conform.kubernetes.recording import (
    COMPACT,
    FOLLOW,
    HOLD,
    LAG,
    OPEN,
    OTHERS,
    RELEASE,
    SECOND,
    TYPED,
    Sequence,
    Step,
    plugins_in,
    text_of_body,
    warned_of,
)
from wavetank.conform.kubernetes.typed import TypedClient
from wavetank.conform.kubernetes.webhooks import WEBHOOKS
from wavetank.conform.result import Result, diff_json
from wavetank.model.api.wire import thaw
from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.http import HttpRequest, HttpResponse, is_watch
from wavetank.model.apiserver.release import V1_20, Release
from wavetank.model.apiserver.watching import WatchEvent
from wavetank.support.cel import cel_rules
from wavetank.support.errors import BadInput


@frozen
class Outcome(Result):
    """One request: ``sequence`` and ``number`` of the step, its ``verb`` and ``kind`` (plural and
    subresource); what was ``expected`` and what the model ``answered``, as JSON data."""

    sequence: str
    number: int
    verb: str
    kind: str
    expected: Any
    answered: Any

    @property
    def agrees(self) -> bool:
        """Whether the model answers what the real server did."""
        return bool(self.expected == self.answered)

    def difference(self) -> str:
        """A unified diff from the recorded answer to the model's."""
        return diff_json(self.expected, self.answered, self.location)

    @property
    def location(self) -> str:
        return f"{self.sequence}, step {self.number}: {self.verb} {self.kind}"

    def as_json(self) -> dict[str, Any]:
        where = {
            "sequence": self.sequence,
            "step": self.number,
            "verb": self.verb,
            "kind": self.kind,
        }
        return where | {"recorded": self.expected, "model": self.answered}


class Server(Protocol):
    """Somebody who can be asked what was recorded."""

    @property
    def revision(self) -> int:
        """Of the last write."""

    def answer(self, request: HttpRequest) -> HttpResponse:
        """The answer to a request."""

    def watch(self, request: HttpRequest) -> HttpResponse | tuple[WatchEvent, ...]:
        """What a watch receives at once, or why it is not opened."""

    def forget(self) -> None:
        """Etcd is compacted, and the server starts again."""


def run_sequence(
    sequence: Sequence, release: Release = V1_20, server: Server | None = None
) -> tuple[Outcome, ...]:
    """Ask the model all of it, in order; or a ``server`` of this release, which must be new."""
    admission = Admission(plugins_in(sequence.plugins), WEBHOOKS, rules=cel_rules())
    model = OneApiServer(release, _NOW, admission=admission)
    outcomes, others = _asked(sequence, model, None), None
    first = next((each for each in outcomes if not each.agrees), None)
    if first is not None and not sequence.release and "resourceVersion" in first.difference():
        # now and then a real server renews something of its own: is that all that differs?
        for number in range(first.number - 1, 0, -1):
            tried = _asked(sequence, OneApiServer(release), number)
            if all(each.agrees for each in tried):
                outcomes, others = tried, number
                break
    return outcomes if server is None else _asked(sequence, server, others)


_NOW = 1_800_000_000
"""Later than the times that requests name, as a real server's clock is."""

_ANOTHERS_WRITE = HttpRequest(
    "POST",
    "/api/v1/namespaces/kube-system/events",
    body='{"metadata": {"generateName": "other-"}, "involvedObject": {"namespace": "kube-system"}}',
)


def _asked(sequence: Sequence, server: Server, others: int | None) -> tuple[Outcome, ...]:
    """``others``: the step before which somebody else writes once, None for none."""
    names = Names(is_strict=sequence.release not in ("", V1_20.name))
    is_managed = any("managedFields" in str(step.answer) for step in sequence.steps[:1])
    if is_managed:
        names.left_out = ("selfLink",)
    for address in () if sequence.release else _taken_by_others(sequence):
        _take(server, address)
    outcomes, watches, held, client = [], [], [], None
    for number, step in enumerate(sequence.steps):
        if number == others:
            server.answer(_ANOTHERS_WRITE)
        if step.method == OTHERS:
            until = _params(step, names).get("resourceVersion", "")
            for _ in range(min(int(until) - server.revision, 100) if until.isdecimal() else 0):
                server.answer(_ANOTHERS_WRITE)
            continue
        if step.method == COMPACT:
            server.forget()
            continue
        if step.method == SECOND:
            _within(server).now += 1
            continue
        if step.method == HOLD:
            later = pairwise(sequence.steps[number:])
            for each in [after for before, after in later if before.method == RELEASE][:1]:
                held.append(_within(server).hold(_request(each, names), step.path))
        if step.method in (LAG, FOLLOW):
            _within(server).lags = step.method == LAG
            _within(server).follow()
        if step.method == TYPED and isinstance(server, OneApiServer):
            client = TypedClient(server)
        if step.method in (HOLD, RELEASE, LAG, FOLLOW, TYPED):
            continue
        request = _request(step, names)
        if step.method == OPEN:
            watches.append((number + 1, step, _within(server).open(request)))
            continue
        if is_watch(request):
            expected, ours = _watched(step, server.watch(request), names)
            if client:
                expected["typed"], heard = client.heard(request, step)
                ours["typed"] = names.to_recorded(heard)
        else:
            is_held = held and sequence.steps[number - 1].method == RELEASE
            typed = client.gists(request, step) if client and not is_held else None
            response = _within(server).finish(held.pop()) if is_held else server.answer(request)
            if not number:
                names.base = server.revision
            names.learn(
                step.answer, thaw(response.body), is_generated='"generateName"' in request.body
            )
            ours = _answer(response, names)
            expected = {"code": step.code, "body": _comparable(step.answer)}
            if step.answer is None:  # which was no JSON
                ours["body"] = None
            if typed is not None:
                expected["typed"], ours["typed"] = typed[0], names.to_recorded(typed[1])
            if step.verbatim:
                expected["message"] = (step.answer or {}).get("message")
                ours["message"] = (response.body or {}).get("message")
            if step.warnings is not None:
                expected["warnings"] = step.warnings
                ours["warnings"] = warned_of(response.headers.get("Warning", ""))
            if (
                not sequence.release
                and _was_written_over(sequence, number)
                and response.code == 200
            ):
                version = {"resourceVersion": ours["body"]["metadata"]["resourceVersion"]}
                expected["body"]["spec"] = ours["body"]["spec"]
                expected["body"]["metadata"] = expected["body"]["metadata"] | version
        if is_managed:
            expected, ours = _by_manager(expected), _by_manager(ours)
        verb, kind = verb_and_kind(step.method, step.path)
        if not step.differs:
            outcomes.append(Outcome(sequence.name, number + 1, verb, kind, expected, ours))
    for number, step, seen in watches:
        if not step.differs:
            called = verb_and_kind("WATCH", step.path)
            outcomes.append(Outcome(sequence.name, number, *called, *_watched(step, seen, names)))
    return tuple(outcomes)


def _within(server: Server) -> OneApiServer:
    """The server, for what no client can ask of it."""
    if not isinstance(server, OneApiServer):
        raise BadInput("a recording with races, lags or open watches cannot be asked over HTTP")
    return server


def _request(step: Step, names: Names) -> HttpRequest:
    watches = step.method in ("WATCH", OPEN)
    return HttpRequest(
        "GET" if watches else step.method,
        step.path,
        urlencode(_params(step, names) | ({"watch": "true"} if watches else {})),
        step.content_type,
        body=text_of_body(names.to_ours(step.body)),
    )


def _watched(
    step: Step, seen: HttpResponse | Iterable[WatchEvent], names: Names
) -> tuple[Any, Any]:
    """What a watch was recorded to receive, and what it receives of the model."""
    is_open = step.method == OPEN
    if isinstance(seen, HttpResponse):
        ours: Any = _answer(seen, names)
    else:
        events = names.to_recorded([{"type": e.type, "object": thaw(e.object)} for e in seen])
        ours = {"code": 200, "events": [as_recorded_event(each, whole=is_open) for each in events]}
    expected: Any = {"code": step.code, "events": list(step.events)}
    if step.code != 200:
        expected = {"code": step.code, "body": _comparable(step.answer)}
    if not is_open and (
        step.params.get("resourceVersion", "0") == "0"
        or step.params.get("sendInitialEvents") == "true"
    ):
        _put_in_order(expected, ours)
    return expected, ours


def _params(step: Step, names: Names) -> dict[str, str]:
    """The query in the model's words; a watch from 0 begins with what is there, whatever counts."""
    is_zero = step.params.get("resourceVersion") == "0"
    params: dict[str, str] = names.to_ours(step.params)
    return params | ({"resourceVersion": "0"} if is_zero else {})


def _answer(response: HttpResponse, names: Names) -> dict[str, Any]:
    return {"code": response.code, "body": _comparable(names.to_recorded(thaw(response.body)))}


def _by_manager(value: Any, key: str = "") -> Any:
    """With managed fields in an order that does not depend on the second of each write."""
    if isinstance(value, dict):
        return {name: _by_manager(item, name) for name, item in value.items()}
    if isinstance(value, list) and key == "managedFields":
        return sorted(value, key=lambda entry: [str(entry.get(each)) for each in _OF_MANAGERS])
    return [_by_manager(item) for item in value] if isinstance(value, list) else value


_OF_MANAGERS = ("operation", "manager", "apiVersion", "subresource")


def _put_in_order(*answers: Any) -> None:
    """Sort what was there when a watch began: the real server takes it from a hash map."""
    for answer in answers:
        if "events" in answer:
            answer["events"].sort(key=_told_first)


def _told_first(event: dict[str, Any]) -> tuple[bool, str]:
    """What was there by name, and then the bookmark that ends it."""
    name = event["object"].get("metadata", {}).get("name")
    return name is None, name or ""


def _comparable(body: Any) -> Any:
    """An answer without texts for people, and without what a client can only hand back."""
    if not isinstance(body, dict):
        return body
    if body.get("kind") == "Status":
        details = body.get("details") or {}
        causes = [(cause.get("field"), cause.get("reason")) for cause in details.get("causes", ())]
        said = details | {"causes": sorted(map(str, causes))}
        return {
            "kind": "Status",
            "status": body.get("status"),
            "reason": body.get("reason"),
            "details": {key: value for key, value in said.items() if value or value == ""},
        }
    if body.get("metadata", {}).get("continue"):
        return body | {"metadata": body["metadata"] | {"continue": "<token>"}}
    return body


def _was_written_over(sequence: Sequence, number: int) -> bool:
    """Whether the recorder has spoiled this answer.

    To change a scale it took the answer to its GET, wrote the new number of replicas and another
    resourceVersion into it, sent that, and recorded it as the answer.
    """
    step, following = sequence.steps[number], sequence.steps[number + 1 : number + 2]
    if step.method != "GET" or not step.path.endswith("/scale") or step.code != 200:
        return False
    return any(next.method == "PUT" and next.path == step.path for next in following)


def verb_and_kind(method: str, path: str) -> tuple[str, str]:
    """(``list``, ``pods``) and the like; the method of a watch is ``WATCH``."""
    parts = path.strip("/").split("/")
    parts = parts[2:] if parts[0] == "api" else parts[3:]
    if len(parts) > 2 and parts[0] == "namespaces":
        parts = parts[2:]
    kind = "/".join([parts[0], *parts[2:3]]) if parts else path
    is_one = len(parts) > 1
    words = {"POST": "create", "PUT": "update", "PATCH": "patch", "WATCH": "watch", OPEN: "watch"}
    words |= (
        {"GET": "get", "DELETE": "delete"}
        if is_one
        else {"GET": "list", "DELETE": "deletecollection"}
    )
    return words.get(method, method.lower()), kind


def _taken_by_others(sequence: Sequence) -> tuple[str, ...]:
    """Addresses that a Service asks for and that somebody outside the sequence has already.

    The first answer that depends on it tells: refused for the address, or not.
    """
    known: dict[str, bool] = {}
    for step in sequence.steps:
        spec = step.body.get("spec") if isinstance(step.body, dict) else None
        wanted = spec.get("clusterIP") if isinstance(spec, dict) else None
        if step.method != "POST" or not wanted or wanted == "None" or step.code == 403:
            continue
        causes = ((step.answer or {}).get("details") or {}).get("causes") or ()
        is_taken = any(cause.get("field") == "spec.clusterIPs" for cause in causes)
        if is_taken or step.code in (201, 409, 500):
            known.setdefault(wanted, is_taken)
    return tuple(address for address, is_taken in known.items() if is_taken)


def _take(server: Server, address: str) -> None:
    """Somebody else has this address."""
    service = {
        "metadata": {"name": f"holds-{address.replace('.', '-')}"},
        "spec": {"clusterIP": address, "ports": [{"port": 80}]},
    }
    path = "/api/v1/namespaces/default/services"
    server.answer(HttpRequest("POST", path, body=json.dumps(service)))
