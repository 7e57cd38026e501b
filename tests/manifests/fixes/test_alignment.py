"""A diff changes as few lines as possible, also among similar blocks."""

from functools import cache

import pytest
from hypothesis import given
from hypothesis import strategies as st

from wavetank.manifests.fixes.alignment import changed_ranges

LINES = st.text("abc", max_size=9)


@cache
def fewest_changes(old, new):
    if not old or not new:
        return len(old + new)
    if old[0] == new[0]:
        return fewest_changes(old[1:], new[1:])
    return 1 + min(fewest_changes(old[1:], new), fewest_changes(old, new[1:]))


@pytest.mark.slow
@given(LINES, LINES)
def test_the_ranges_give_the_new_text_with_the_fewest_changes(old, new):
    text, count = old, 0
    for start, stop, new_start, new_stop in reversed(list(changed_ranges(old, new))):
        text = text[:start] + new[new_start:new_stop] + text[stop:]
        count += stop - start + new_stop - new_start
    assert text == new
    assert count == fewest_changes(old, new)
