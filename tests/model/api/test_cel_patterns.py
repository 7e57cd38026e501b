"""Patterns in CEL rules mean what they mean in Go."""

import pytest

from wavetank.model.api.structural.cel_rules import CelRules
from wavetank.model.api.structural.cel_validation import CelErrorMessage

pytest.importorskip("cel")


@pytest.mark.parametrize(
    "rule",
    [
        r"'a_1'.matches('^\\w+$') && !'é'.matches('^\\w+$')",
        r"matches('a.b', r'^\Qa.b\E$')",
        "['a', 'b'].all(each, each.matches('^[ab]$')) && 'matches(' == 'matches' + '('",
        "'-shop1-'.find('[[:alnum:]]+') == 'shop1' && 'a'.find('b') == ''",
        r"'é αβ γ'.findAll('\\p{Greek}+') == ['αβ', 'γ']",
        "'baaéa'.findAll('a*') == ['', 'aa', 'a']",
        "'a b c'.findAll('[a-z]', 2) == ['a', 'b']",
    ],
)
def test_a_rule_with_a_pattern_holds(rule):
    assert CelRules().evaluate(rule, {}) is True


def test_a_pattern_that_go_refuses_is_an_error():
    assert isinstance(CelRules().evaluate("'a'.matches('(?=a)')", {}), CelErrorMessage)


@pytest.mark.parametrize("literal", [r"'\\p{ASCII}'", r"r'\p{ASCII}'"])
def test_a_rule_with_a_unicode_class_that_only_go_knows_is_not_understood(literal):
    assert not CelRules().understands(f"self.matches({literal})")
