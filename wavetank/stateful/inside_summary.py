"""The lines of a pass that say what happened inside the machine's rules, and what did not."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from wavetank.engine.inside_summary import InsideCoverage
from wavetank.stateful.options.rule_options import RuleOptions


def describe_inside_rules(
    covered: InsideCoverage,
    rules: Mapping[str, RuleOptions],
    *,
    has_faults: bool,
    has_request_faults: bool,
    has_operations: bool,
) -> Iterator[str]:
    """Yield the lines for these rules, of a machine that may allow faults and user operations."""
    if text := covered.describe():
        yield f"inside rules: {text}"
    gaps = [gap for name in rules for gap in _gaps(covered, name, rules[name], has_faults)]
    if has_request_faults and rules:
        gaps.append("faults of single requests that components send during a wait")
    if has_operations and rules:
        gaps.append("user operations")
    if gaps:
        yield f"not tried inside rules: {'; '.join(gaps)}"


def _gaps(covered: InsideCoverage, name: str, rule: RuleOptions, has_faults: bool) -> Iterator[str]:
    is_opened = name in covered.rules or name in covered.sampled_rules
    if rule.is_atomic:
        yield f"faults in {name}, which is atomic"
    elif has_faults and not is_opened:
        yield f"faults in {name}, because no run found a place for one"
    elif rule.is_procedure and not has_faults:
        yield f"faults in {name}, because the machine allows none"
    if rule.is_procedure and rule.restart_after is None:
        yield f"killing {name} (set restart_after)"
    if rule.is_procedure and not rule.lost_replies:
        yield f"lost replies in {name} (set lost_replies)"
