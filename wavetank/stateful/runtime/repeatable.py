"""Gives each run of a procedure the same jitter and the same unique names."""

from __future__ import annotations

import os
import random
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from types import SimpleNamespace


@contextmanager
def repeatable_randomness(seed: int) -> Iterator[None]:
    """Seed ``random``, as Hypothesis does for a test case, and also ``uuid.uuid4``.

    Only the module ``uuid`` gets a seeded ``os.urandom``, so keys and tokens stay random.
    """
    previous = vars(uuid)["os"]
    state = random.getstate()
    random.seed(seed)
    vars(uuid)["os"] = SimpleNamespace(**vars(os) | {"urandom": random.Random(seed).randbytes})
    try:
        yield
    finally:
        vars(uuid)["os"] = previous
        random.setstate(state)
