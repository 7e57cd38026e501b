"""Durations are read as Go reads them. The expected values are those of Go 1.26."""

import pytest

from wavetank.model.api.durations import SECOND, parse_duration, parse_schema_duration


@pytest.mark.parametrize(
    ("text", "nanoseconds"),
    [
        ("-0", 0),
        (".5h", 1800 * SECOND),
        ("+1.m30s", 90 * SECOND),
        ("-1.5ms", -1_500_000),
        ("1us1\N{MICRO SIGN}s1\N{GREEK SMALL LETTER MU}s1.9ns", 3001),
        ("0.3333333333333333333h", 1200 * SECOND),
        pytest.param("0" * 5000 + "1." + "0" * 5000 + "s", SECOND, id="zeros"),
        ("9223372036854775807ns", 2**63 - 1),
        ("-9223372036854775808ns", -(2**63)),
    ],
)
def test_a_duration_has_the_value_that_it_has_in_go(text, nanoseconds):
    assert parse_duration(text) == nanoseconds


@pytest.mark.parametrize(
    "text", ["", "-", "00", "1", ".s", "1d", "1h 1m", "1h-1m", "1..5s", "1s\n", "١s", "2562048h"]
)
def test_a_duration_that_go_refuses_has_no_value(text):
    assert parse_duration(text) is None


def test_a_duration_in_a_custom_resource_may_have_days_weeks_and_spaces():
    assert parse_schema_duration("1w 2 d .5h") == (9 * 86400 + 1800) * SECOND
    assert parse_schema_duration("soon") is None
