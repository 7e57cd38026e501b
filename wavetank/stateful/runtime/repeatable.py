"""Gives each run of a procedure the same jitter and the same unique names."""

from __future__ import annotations

import os
import random
import sys
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from types import SimpleNamespace
from typing import Any

from wavetank.core.interception.patches import Patches
from wavetank.stateful.runtime.callers import is_importing


@contextmanager
def repeatable_randomness(seed: int) -> Iterator[None]:
    """Seed ``random``, as Hypothesis does for a test case, each new ``Random``, and ``uuid``.

    Only the module ``uuid`` gets a seeded ``os.urandom``, so keys and tokens stay random.
    """
    entropy = random.Random(seed)
    seeds = random.Random(seed)

    def seed_generator(
        real: Any, generator: random.Random, a: Any = None, version: int = 2
    ) -> None:
        is_fresh = a is None and not is_importing(sys._getframe())  # only the first run imports
        real(generator, seeds.getrandbits(64) if is_fresh else a, version)

    with Patches() as patches:
        patches.callback(random.setstate, random.getstate())
        random.seed(seed)
        patches.replace(random.Random, seed=seed_generator)
        patches.set(uuid, os=SimpleNamespace(**vars(os) | {"urandom": entropy.randbytes}))
        patches.set(uuid, _generate_time_safe=None, _last_timestamp=None, _node=1)  # for uuid1
        yield
