"""What a real etcd has answered, kept so that the model can be held against it without a server.

A line is one sequence: ``etcd`` (its version), ``beginning``, ``exchanges``, and ``watches``: all
that each has said. Rules of this file: of a reply only what the model can know is compared.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, get_args

from attrs import frozen

from wavetank.conform.etcd.listening import Expected, Told
from wavetank.conform.etcd.modelled import Beginning, Modelled
from wavetank.conform.etcd.releases import as_worded, model_as, version_from
from wavetank.conform.etcd.steps import Step, TurnTo, Wait
from wavetank.conform.json_lines import json_lines
from wavetank.model.etcd import auth_requests
from wavetank.model.etcd.requests import Refused, Reply
from wavetank.model.etcd.watch_stream import WatchRequest
from wavetank.support.errors import BadInput
from wavetank.traces.codec import build, plain

_STEPS = {
    each.__name__: each
    for each in (*get_args(Step), *vars(auth_requests).values())
    if isinstance(each, type) and issubclass(each, Step)
}

OF_THE_MACHINE = {
    "LeaseTimeToLiveReply": ("ttl",),
    "StatusReply": ("raft_term", "raft_index", "raft_applied_index", "db_size", "db_size_in_use"),
}
"""Fields that depend on a clock, or on what the server did before."""


@frozen
class Recorded:
    """One sequence; ``at``: file and line. An exchange is a step, who asked, and the answer."""

    at: str
    version: str
    beginning: Beginning
    exchanges: tuple[tuple[Step, str, Any], ...]
    watches: Any


def exchange(step: Step, user: str, reply: Reply | None = None, code: str = "") -> dict[str, Any]:
    """A step with its answer, where it has one, as JSON data."""
    asked = {"ask": type(step).__name__, "with": plain(step, terse=True), "user": user}
    return {**asked, "answer": reply and _answer(reply, code)}


def _answer(reply: Reply, code: str) -> list[Any]:
    name, said = type(reply).__name__, plain(reply, terse=True)
    unknown = () if said.get("ttl") == -1 else OF_THE_MACHINE.get(name, ())
    return [code, name, {field: value for field, value in said.items() if field not in unknown}]


def said_by(watches: Mapping[int, Sequence[Told]]) -> dict[str, Any]:
    """All that watches have said, by their numbers, as JSON data."""
    return {str(number): plain(tuple(told), terse=True) for number, told in watches.items() if told}


def read_sequences(path: Path) -> Iterator[Recorded]:
    """Those of a file. Raises ``BadInput`` with the line that is none."""
    for number, data in json_lines(path, "one sequence of requests to etcd"):
        at = f"{path}:{number}"
        try:
            exchanges = tuple(
                (build(_STEPS[one["ask"]], one["with"], at, "with"), one["user"], one["answer"])
                for one in data["exchanges"]
            )
            beginning = build(Beginning, data["beginning"], at, "beginning")
            yield Recorded(at, str(data["etcd"]), beginning, exchanges, data["watches"])
        except (LookupError, TypeError):
            raise BadInput(f"{at}: expected a line of `wavetank conform etcd --record`") from None


def first_difference(recorded: Recorded) -> str:
    """Where the model answers otherwise, "" for nowhere."""
    with model_as(recorded.version):
        model, watches = Modelled(recorded.beginning), Expected()
        for number, (step, user, real) in enumerate(recorded.exchanges, 1):
            if (own := _take(model, watches, step, user, recorded.version)) != real:
                where = f"{recorded.at}, step {number}, {step.sentence():.200}"
                return f"{where}: etcd {real!s:.400}; the model {own!s:.400}"
    if (own := said_by(watches.told)) != recorded.watches:
        return f"{recorded.at}, watches: etcd {recorded.watches!s:.400}; the model {own!s:.400}"
    return ""


def _take(model: Modelled, watches: Expected, step: Step, user: str, version: str) -> Any:
    if isinstance(step, TurnTo):
        model.turn_to(step.member)
    elif isinstance(step, Wait):
        model.wait(step.seconds)
        watches.waited(model.store)
    elif isinstance(step, WatchRequest):
        watches.ask(step, model.store, user)
    elif (reply := model.ask(step, user)) is not None:
        watches.moved_on(model.store)
        if not isinstance(reply, Refused):
            return _answer(reply, "OK")
        error, code = as_worded(version_from(version), step, reply.error)
        return _answer(Refused(0, error), code)
    return None
