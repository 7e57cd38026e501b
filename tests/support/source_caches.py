"""Keeps Hypothesis from tokenizing the same source for every test that a machine starts."""

import inspect
from functools import lru_cache

from hypothesis.internal import reflection


def cache_source_analysis():
    """Memoize two pure functions of source text, from which a test's database key is computed."""
    cached_block = lru_cache(maxsize=256)(inspect.getblock)
    inspect.getblock = lambda lines: list(cached_block(tuple(lines)))
    if hasattr(reflection, "_clean_source"):
        reflection._clean_source = lru_cache(maxsize=256)(reflection._clean_source)
