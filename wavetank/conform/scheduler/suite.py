"""The ``scheduler`` suite: recorded decisions of kube-scheduler, compared plugin by plugin."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from attrs import evolve

from wavetank.conform.controllers.recording import Case, Outcome, Recording
from wavetank.conform.controllers.recordings import parse_case
from wavetank.conform.controllers.suite import ControllersSuite, Row
from wavetank.conform.json_lines import json_lines
from wavetank.conform.scheduler.decisions import DECISIONS, by_plugin
from wavetank.conform.scheduler.logged import FIELDS, differences_by_decision
from wavetank.support.errors import BadInput

_LOG = Recording("scheduler log", FIELDS, differences_by_decision)


def rows(outcomes: Sequence[Outcome]) -> Mapping[str, Row]:
    """Count, for each plugin, the nodes on which its result agrees and differs."""
    return {name: Row(each.agrees, each.differs) for name, each in by_plugin(outcomes).items()}


class SchedulerSuite(ControllersSuite):
    """A case is a single decision of release 1.20, or a log of placements of a current release."""

    recordings, by = (DECISIONS,), "plugin"

    def recognises(self, path: Path, first_line: Mapping[str, Any] | None) -> bool:
        return FIELDS.issubset(first_line or ()) or super().recognises(path, first_line)

    def read(self, path: Path) -> Iterator[Case]:
        for number, data in json_lines(path, "one recorded decision"):
            at = f"{path}:{number}"
            if isinstance(data, dict) and FIELDS.issubset(data):
                yield Case(_LOG, str(number), at, data, [])
            else:
                yield parse_case(data, at, number, self.recordings)

    def run(self, case: Case) -> list[Outcome]:
        if case.recording != _LOG:
            return super().run(case)
        try:
            return [
                Outcome(evolve(case, name=real["pod"]["metadata"]["name"], given=real), [], found)
                for real, found in differences_by_decision(case.given)
            ]
        except (LookupError, TypeError, ValueError, AttributeError) as error:
            what = f"{type(error).__name__}: {error}"
            raise BadInput(f"{case.at}: not a valid scheduler log ({what})") from error

    def count(self, results: Sequence[Outcome]) -> Mapping[str, Row]:
        return rows([each for each in results if each.case.recording.name != _LOG.name])
