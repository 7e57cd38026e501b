"""What the threads of a run have observed so far. Times are those of ``time.time``."""

from __future__ import annotations

import time
from dataclasses import dataclass, field

OK = "ok"


@dataclass
class Sample:
    """One request of a probe. It has no ``outcome`` while it waits.

    A write also has the name of its object, and whether the balancer would have used its server.
    """

    probe: str
    sent: float
    done: float = 0
    outcome: str | None = None
    written: str | None = None
    is_balanced: bool = False


@dataclass
class Journal:
    events: list[tuple[float, str]] = field(default_factory=list)
    samples: list[Sample] = field(default_factory=list)

    def note(self, text: str, at: float | None = None) -> None:
        self.events.append((at or time.time(), text))

    def begin(self, probe: str) -> Sample:
        sample = Sample(probe, sent=time.time())
        self.samples.append(sample)
        return sample

    def finish(self, sample: Sample, outcome: str) -> None:
        sample.done = time.time()
        sample.outcome = outcome

    def succeed(self, probe: str, at: float | None = None) -> None:
        """Add the success of a probe that has no requests, such as a watch."""
        at = at or time.time()
        self.samples.append(Sample(probe, sent=at, done=at, outcome=OK))

    def sent_between(self, start: float, end: float) -> list[Sample]:
        return [sample for sample in self.samples if start < sample.sent < end]
