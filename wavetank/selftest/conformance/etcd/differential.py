"""Differential testing of a real etcd and the model with random sequences of requests.

Hypothesis generates the sequences, and the first one that shows a difference is shrunk. A sequence
counts as different only if it differs on every attempt: a real server has a clock, and on a busy
machine a lease may expire or a watch event may be late.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from random import Random
from typing import Any

from attrs import field, frozen
from hypothesis import given, settings

from wavetank.model.evolve import evolve
from wavetank.programs.etcd.client import EtcdClient, ServerUnavailable
from wavetank.programs.etcd.server import RealEtcd, run_etcd
from wavetank.selftest.conformance.etcd.admin_sequences import BACKEND_QUOTA_BYTES
from wavetank.selftest.conformance.etcd.comparison import ResponseDifference, SequenceComparison
from wavetank.selftest.conformance.etcd.scripted_sequences import SCRIPTED_SEQUENCES, SERVER_FLAGS
from wavetank.selftest.conformance.etcd.sequences import request_sequences, shrink_candidates
from wavetank.selftest.conformance.etcd.steps import Step

QUOTA_FLAG = f"--quota-backend-bytes={BACKEND_QUOTA_BYTES}"
"""The flag with which the server for random sequences is started."""

RANDOM_BYTES_PER_SEQUENCE = 8192
"""Number of random bytes from which one sequence is generated."""

CONFIRMATION_ATTEMPTS = 3
"""Number of attempts in which a sequence must differ to count as a difference."""


@frozen
class DifferingSequence:
    """A sequence of requests, and the difference that it shows."""

    steps: tuple[Step, ...]
    difference: ResponseDifference


@frozen
class DifferentialTestResult:
    """The result of a differential test run.

    - ``seconds``: the duration of the random sequences.
    - ``asked``: the number of requests by kind, excluding those made while shrinking.
    - ``once``: the sequences that differed, but not when they were repeated.
    - ``found``: the repeatable difference, or None.
    - ``refusals``: the number of occurrences of each error.
    - ``tours``: the scripted sequences on which both sides agreed.
    """

    seconds: float
    asked: Counter[str] = field(factory=Counter)
    once: tuple[DifferingSequence, ...] = ()
    found: DifferingSequence | None = None
    refusals: Counter[str] = field(factory=Counter)
    tours: tuple[str, ...] = ()


SequenceCallback = Callable[[SequenceComparison], None]
"""A callback that receives each sequence that ran to its end."""


class _ResponseMismatch(Exception):
    """Raised when the real etcd and the model respond differently."""


class _DifferentialTest:
    """The state of one differential test, while it compares and shrinks sequences.

    ``asked``, ``refusals``, ``once`` and ``found`` are as in :class:`DifferentialTestResult`.
    ``keep`` receives each comparison in which both sides agreed.
    """

    def __init__(
        self,
        server: RealEtcd,
        client: EtcdClient,
        tell: Callable[[int], None],
        keep: SequenceCallback,
    ) -> None:
        self.server, self.client = server, client
        self.refusals: Counter[str] = Counter()
        self.on_progress, self.keep = tell, keep
        self.asked: Counter[str] = Counter()
        self.once: tuple[DifferingSequence, ...] = ()
        self.is_server_down = False
        self.found: DifferingSequence | None = None

    def look(self, steps: Sequence[Step]) -> None:
        """Run the sequence on both sides. Raises :class:`_ResponseMismatch` if they differ."""
        if self.is_server_down:
            return
        difference: ResponseDifference | None = None
        for attempt in range(CONFIRMATION_ATTEMPTS):
            comparison, earlier = (
                SequenceComparison(self.server, self.client, BACKEND_QUOTA_BYTES),
                difference,
            )
            try:
                difference = comparison.run(steps)
            except ServerUnavailable as error:
                self.is_server_down = True
                difference = ResponseDifference(
                    comparison.asked, words=f"the etcd server is unavailable: {error}"
                )
                break
            if self.found is None and not attempt:
                self.asked += comparison.compared
                self.refusals += comparison.refusals
                self.on_progress(self.asked.total())
            if difference is None:
                self.keep(comparison)
                if earlier is not None and self.found is None:
                    self.once += (DifferingSequence(tuple(steps), earlier),)
                return
        assert difference is not None
        self.found = DifferingSequence(tuple(steps), difference)
        raise _ResponseMismatch

    def shrink(self) -> None:
        """Shrink the differing sequence until nothing more can be removed."""
        while self.found is not None and not self.is_server_down:
            with suppress(_ResponseMismatch):
                for steps in shrink_candidates(self.found.steps):
                    self.look(steps)
                return


@contextmanager
def start_etcd_with_client(binary: Path, *options: str) -> Iterator[tuple[RealEtcd, EtcdClient]]:
    """Run an etcd that is tuned for speed rather than durability, with a client."""
    with (
        run_etcd(binary, "--unsafe-no-fsync", "--bcrypt-cost=4", *options) as server,
        closing(EtcdClient(server.address)) as client,
    ):
        yield server, client


def run_scripted_sequences(
    outcome: DifferentialTestResult,
    binary: Path,
    tell: Callable[[str], None],
    keep: SequenceCallback = lambda _: None,
) -> DifferentialTestResult:
    """Run each scripted sequence on a new server, up to the first difference. Return the updated
    result.
    """
    for name, steps in SCRIPTED_SEQUENCES.items():
        tell(name)
        earlier: tuple[DifferingSequence, ...] = ()
        for _ in range(CONFIRMATION_ATTEMPTS):
            with start_etcd_with_client(binary, *SERVER_FLAGS) as (server, client):
                comparison = SequenceComparison(server, client)
                try:
                    difference = comparison.run(steps)
                except ServerUnavailable as error:
                    difference = ResponseDifference(
                        comparison.asked, words=f"the etcd server is unavailable: {error}"
                    )
            if difference is None:
                keep(comparison)
                break
            earlier = (DifferingSequence(steps, difference),)
        if difference is not None:
            return evolve(outcome, found=DifferingSequence(steps, difference))
        outcome = evolve(
            outcome,
            asked=outcome.asked + comparison.compared,
            refusals=outcome.refusals + comparison.refusals,
            once=outcome.once + earlier,
            tours=(*outcome.tours, name),
        )
    return outcome


def run_random_sequences(
    server: RealEtcd,
    client: EtcdClient,
    requests: int,
    first_seed: int,
    tell: Callable[[int], None] = lambda _: None,
    keep: SequenceCallback = lambda _: None,
) -> DifferentialTestResult:
    """Send at least ``requests`` requests to both sides, or stop at the first difference.

    The server must have been started with :data:`QUOTA_FLAG`. ``tell`` receives the number of
    requests so far.
    """
    began = time.monotonic()
    campaign = _DifferentialTest(server, client, tell, keep)
    fuzz_target: Any = settings(database=None, deadline=None)(
        given(request_sequences())(campaign.look)
    )
    random = Random(first_seed)
    # Use plain random bytes, because Hypothesis's own examples repeat.
    with suppress(_ResponseMismatch):
        while campaign.asked.total() < requests:
            fuzz_target.hypothesis.fuzz_one_input(random.randbytes(RANDOM_BYTES_PER_SEQUENCE))
    campaign.shrink()
    seconds = time.monotonic() - began
    return DifferentialTestResult(
        seconds, campaign.asked, campaign.once, campaign.found, campaign.refusals
    )
