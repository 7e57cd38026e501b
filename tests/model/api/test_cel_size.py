"""CEL's ``size`` counts the characters of a string."""

import pytest

from wavetank.model.api.structural.cel_rules import CelRules

pytest.importorskip("cel")


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        ("size(self.text)", 1),
        ("self.text.size()", 1),
        ("size(bytes(self.text))", 2),
        ("size(self) + self.size.size()", 5),
        ("self.size.filter(x, size(x) > 1).size()", 1),
        ("'size(' + \"size(\"", "size(size("),
        ("size(self.other)", "no such key: other"),
        ("self.other.size() > 0 || true", True),
    ],
)
def test_size(rule, expected):
    value = {"text": "é", "size": ["a", "é", "bc"]}
    assert CelRules().evaluate(rule, {"self": value}) == expected
