"""Escaped text does nothing in a terminal, a CI runner, ``patch`` or ``git apply``."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.support.hostile_text import DIFFS, HOSTILE, assert_inert, changes_notes
from wavetank.core.output.safe_text import escape_output


@pytest.mark.parametrize("form", DIFFS)
def test_a_diff_applies_only_before_it_is_escaped(tmp_path, form):
    assert not changes_notes(escape_output(DIFFS[form]), tmp_path)
    assert changes_notes(DIFFS[form], tmp_path)


def test_commands_are_escaped(tmp_path):
    assert_inert(escape_output(HOSTILE), tmp_path)


def test_ordinary_text_is_unchanged():
    text = "---\n- a: fd00::1 → é\n\ttest_a.py::TestWeb::runTest\n### 5d\n----- out -----\n"
    assert escape_output(text) == text


PIECES = [*":#[\n X-+*@1a\r", "::", "##", "--- ", "- ", "error::", "@@ -", "vso"]


@pytest.mark.costly
@settings(max_examples=200, database=None)
@given(st.lists(st.sampled_from(PIECES)).map("".join))
def test_escaping_twice_changes_nothing_more(text):
    assert escape_output(escape_output(text)) == escape_output(text)
