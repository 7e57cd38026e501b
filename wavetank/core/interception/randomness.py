"""Makes the random values of simulated code follow a seed.

That covers ``random``, each new ``Random``, and the system's entropy, on which ``secrets``,
``SystemRandom`` and ``uuid`` are built.
"""

from __future__ import annotations

import _random
import ctypes
import os
import random
import sys
import uuid
from collections.abc import Callable
from functools import cached_property, partial
from types import FrameType
from typing import Any

from wavetank.core.interception.built_ins import BuiltInFunction, original_function
from wavetank.core.interception.patches import Patches

_ENTROPY_FUNCTIONS = [
    BuiltInFunction(original_function(sys.modules[os.name], name))
    for name in ("urandom", "getrandom")
    if hasattr(os, name)
]

_UUID_STATE = {
    "_generate_time_safe": None,
    "_node": 1,
    "_last_timestamp": None,
    "_last_timestamp_v6": None,
    "_last_timestamp_v7": None,
    "_last_counter_v7": 0,
}
"""The globals of ``uuid`` with which a time-based UUID depends only on the clock and the seed."""


_GENERATOR: Any = vars(random)["_inst"]

_GENERATOR_MEMORY = memoryview(
    (ctypes.c_char * (_random.Random.__basicsize__ - object.__basicsize__)).from_address(
        id(_GENERATOR) + object.__basicsize__
    )
).cast("B")
"""The state of ``random``, which has no pointers. ``getstate`` would create 625 integers."""


class _Streams:
    """The random values of one name. ``state`` is that of ``random`` while another name has it."""

    def __init__(self, seed: int | str) -> None:
        self.seed = seed
        self.state: tuple[bytes, float | None] | None = None

    @cached_property
    def entropy(self) -> random.Random:
        return random.Random(self.seed)

    @cached_property
    def seeds(self) -> random.Random:
        return random.Random(self.seed)


class Randomness:
    """Has separate streams of random values for each name. The initial name is "".

    ``drawing_modules`` are those that have taken values at their import.
    """

    def __init__(self, seed: int | str) -> None:
        self._seed = seed
        self._present = _Streams(seed)
        self._named = {"": self._present}
        self._name = ""
        self.drawing_modules: set[str] = set()
        self._of_modules: dict[str, _Streams] = {}

    def use(self, name: str) -> None:
        """Take all random values from the streams of this name, which go on where they were."""
        if name not in self._named:
            self._named[name] = _Streams(f"{self._seed}{name}")
        self._name = name
        streams = self._named[name]
        if streams is self._present:
            return
        self._present.state = bytes(_GENERATOR_MEMORY), _GENERATOR.gauss_next
        self._present = streams
        if streams.state is None:
            random.seed(streams.seed)
        else:
            _GENERATOR_MEMORY[:], _GENERATOR.gauss_next = streams.state

    def streams_for(self, imported_module: str) -> _Streams:
        """Return the streams for the import of this module, or without a name the present ones."""
        if not imported_module:
            return self._present
        self.drawing_modules.add(imported_module)
        seed = imported_module + self._name
        return self._of_modules.setdefault(seed, _Streams(seed))


def patch_randomness(
    patches: Patches,
    seed: int | str,
    *,
    is_simulated: Callable[[FrameType], bool] = lambda caller: True,
    imported_module: Callable[[FrameType], str] = lambda caller: "",
) -> Randomness:
    """Seed ``random``. Seed the other sources for each caller that ``is_simulated``.

    Only some runs import a module. So the import that ``imported_module`` names for a caller has
    streams of its own, and leaves those of the run as they are.
    """
    randomness = Randomness(seed)

    def streams_of(caller: FrameType | None) -> _Streams | None:
        if caller is None or not is_simulated(caller):
            return None
        return randomness.streams_for(imported_module(caller))

    def seed_generator(real: Any, generator: random.Random, value: Any = None) -> None:
        if value is None and (streams := streams_of(sys._getframe(1))):
            value = streams.seeds.getrandbits(64)
        real(generator, value)

    def read_entropy(real: Any, /, *arguments: Any, **options: Any) -> bytes:
        entropy: bytes = real(*arguments, **options)  # this checks the arguments
        streams = streams_of(sys._getframe().f_back)
        return entropy if streams is None else streams.entropy.randbytes(len(entropy))

    patches.callback(random.setstate, random.getstate())
    random.seed(seed)
    patches.replace(_random.Random, seed=seed_generator)
    for function in _ENTROPY_FUNCTIONS:
        patches.redirect(function, partial(read_entropy, function.real))
    patches.set(uuid, **_UUID_STATE)
    return randomness
