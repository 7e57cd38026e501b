"""A short campaign against a real etcd, where there is one."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
from attrs import evolve

from tests.support.clock import HANG_SECONDS
from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.errors import BadInput
from wavetank.model.etcd.lease_requests import LeaseGrant
from wavetank.model.etcd.requests import Compact, Put, Txn
from wavetank.model.etcd.watch_stream import WatchCreate
from wavetank.programs.etcd.server import find_binary
from wavetank.selftest.conformance.etcd.releases import RELEASE_DIFFERENCES, emulate_release
from wavetank.selftest.conformance.etcd.sequences import request_sequences


def with_long_leases(steps: list[Any]) -> list[Any]:
    """A real lease expires in real time, and the model's does not."""
    return [evolve(s, ttl=max(s.ttl, 600)) if isinstance(s, LeaseGrant) else s for s in steps]


@pytest.fixture(scope="module")
def real() -> Iterator[Any]:
    pytest.importorskip("aetcd", reason="no client of etcd: pip install aetcd")
    from wavetank.selftest.conformance.etcd.differential import QUOTA_FLAG, start_etcd_with_client

    try:
        binary = find_binary()
    except BadInput as missing:
        pytest.skip(str(missing))
    with (
        start_etcd_with_client(binary, QUOTA_FLAG) as (server, client),
        emulate_release(server.version),
        pytest.MonkeyPatch.context() as patch,
    ):
        client.timeout = HANG_SECONDS
        patch.setattr(
            "wavetank.selftest.conformance.etcd.watch_comparison.RESPONSE_TIMEOUT", HANG_SECONDS
        )
        patch.setattr(
            "wavetank.selftest.conformance.etcd.differential.request_sequences",
            lambda: request_sequences().map(with_long_leases),
        )
        yield server, client


@pytest.mark.costly
def test_model_responses_match_real_etcd(real: Any) -> None:
    from wavetank.selftest.conformance.etcd.differential import run_random_sequences

    outcome = run_random_sequences(*real, requests=400, first_seed=0)
    assert outcome.found is None
    assert outcome.asked.total() >= 400


@pytest.mark.parametrize("ttl", [0, -1])
def test_a_lease_gets_the_minimum_ttl(real: Any, ttl: int) -> None:
    from wavetank.selftest.conformance.etcd.comparison import SequenceComparison

    assert SequenceComparison(*real).run([LeaseGrant(ttl, 1)]) is None


def test_a_compaction_waits_for_a_slow_watch(real: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    from wavetank.selftest.conformance.etcd.comparison import SequenceComparison

    monkeypatch.setattr(
        "wavetank.selftest.conformance.etcd.watch_comparison.CATCH_UP_SECONDS", 0.005
    )
    steps = [Put("a", "1"), Put("a", "2"), WatchCreate("b", start_revision=2), Compact(3)]
    assert SequenceComparison(*real).run(steps) is None


@pytest.mark.slow
def test_wrong_model_is_detected(real: Any) -> None:
    from wavetank.selftest.conformance.etcd.comparison import SequenceComparison

    steps = [Put("a", "1"), Txn((), (Put("a", "2"), Put("b", "1")))]
    assert SequenceComparison(*real).run(steps) is None
    with put_back(defect_named("E23")):  # a transaction takes a revision for each of its writes
        difference = SequenceComparison(*real).run(steps)
    assert difference is not None
    assert isinstance(difference.request, Txn)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:Generating overly large repr")
def test_unreproducible_difference_is_reported(real: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    from wavetank.selftest.conformance.etcd.comparison import ResponseDifference, SequenceComparison
    from wavetank.selftest.conformance.etcd.differential import run_random_sequences

    late, run = [ResponseDifference(Put("a", "1"), words="too late")], SequenceComparison.run
    monkeypatch.setattr(
        SequenceComparison, "run", lambda *given: late.pop() if late else run(*given)
    )
    outcome = run_random_sequences(*real, requests=1, first_seed=0)
    assert outcome.found is None
    assert outcome.once[0].difference.words == "too late"


@pytest.mark.costly
def test_known_difference_applies_only_before_its_fix_release() -> None:
    at_compaction = RELEASE_DIFFERENCES[0]
    assert at_compaction.is_in((3, 5, 17))
    assert at_compaction.is_in((3, 3, 99))
    assert not at_compaction.is_in((3, 5, 18))
    assert not at_compaction.is_in((3, 6, 0))
    assert not at_compaction.is_in((3, 7, 0))
