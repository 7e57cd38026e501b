"""The ``etcd`` suite: recorded requests to etcd, compared without a server.

:mod:`wavetank.selftest.conformance.etcd.differential` compares with a running etcd and makes these
recordings.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

from wavetank.invariants.plurals import format_count
from wavetank.selftest.conformance.etcd.recording import (
    RecordedSequence,
    first_difference,
    read_sequences,
)
from wavetank.selftest.conformance.result import ScenarioResult
from wavetank.selftest.conformance.suite import Suite, SuiteReport


class EtcdSuite(Suite[RecordedSequence, ScenarioResult]):
    """A case is a sequence of requests, which ends at its first difference."""

    fields = frozenset({"etcd", "exchanges"})
    case_noun = result_noun = ("sequence", "sequences")
    json_keys = ("sequences", "differences")

    def read(self, path: Path) -> Iterator[RecordedSequence]:
        return read_sequences(path)

    def run(self, case: RecordedSequence) -> list[ScenarioResult]:
        text = first_difference(case)
        return [ScenarioResult(text.partition(": etcd ")[0] or case.at, text)]

    def summary(self, report: SuiteReport[RecordedSequence, ScenarioResult]) -> str:
        return f"{format_count(_count_requests(report), 'request')}; {super().summary(report)}"

    def as_json(self, report: SuiteReport[RecordedSequence, ScenarioResult]) -> Any:
        return super().as_json(report) | {"requests": _count_requests(report)}


def _count_requests(report: SuiteReport[RecordedSequence, ScenarioResult]) -> int:
    return sum(len(sequence.exchanges) for sequence, _ in report.runs)
