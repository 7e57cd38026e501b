"""A pytest plugin that fixes the seeds which Hypothesis's profile for CI leaves to chance.

That profile derandomizes a test by switching its example database off. Tests of the database opt
out of it, and the manual's commands run with a user's settings. Both draw their seeds from one
generator, which this plugin seeds before each test. wavetank's scenarios have a generator of their
own.
"""

import os
import sys
from itertools import count
from random import Random

import pytest
from hypothesis.core import threadlocal


def is_seeded():
    return "CI" in os.environ


def seed_variables():
    """Return the variables that give a pytest with an environment of its own fixed seeds."""
    return {"PYTEST_PLUGINS": __name__, "PYTHONHASHSEED": "0"} if is_seeded() else {}


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup():
    threadlocal._hypothesis_global_random = Random(0)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_call():
    if scenarios := sys.modules.get("wavetank.stateful.searches.scenarios"):
        seeds = count()
        scenarios.Random = lambda seed: Random(next(seeds) if seed is None else seed)
