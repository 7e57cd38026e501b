"""Problems that linters warn of: a consequence is reported only where it occurs."""

from pathlib import Path

import pytest

from tests.checks.pairs import PAIRS, REFUSALS, Pair
from tests.checks.small_inputs import suspected_findings as all_suspected
from tests.docs.linters import PAGE, POLICY_CHECKS, page
from wavetank.checks.isolated_trials import plan_trials
from wavetank.checks.linters import (
    CHECKS_BY_FINDING,
    HARMLESS_CHECKS,
    INVALID_MANIFEST,
    linter_checks_for,
)
from wavetank.checks.operation_findings import merge_findings
from wavetank.checks.reproduction import reproduce_finding
from wavetank.checks.routine_operations import simulate_operations
from wavetank.checks.rules.rollout_traffic import check_rollout_traffic
from wavetank.checks.runner import run_static_checks
from wavetank.core.errors import BadInput
from wavetank.manifests import read_manifests
from wavetank.manifests.inventory.configuration import build_kube_config


def finding_names(tmp_path: Path, pair: Pair, text: str) -> set[str]:
    """The names of the causes that are found in a text of the pair, with or without a run."""
    path = tmp_path / "shop.yaml"
    path.write_text(text)
    manifests = read_manifests([str(path)])
    config, _ = build_kube_config(manifests)
    if pair.is_suspected:
        return {
            cause.name
            for cause in all_suspected(manifests)
            if reproduce_finding(cause, config).shown
        }
    if pair.is_asked:
        return {
            cause.name
            for cause in check_rollout_traffic(manifests, config, needs_trace=lambda _: False)
        }
    if not pair.is_run:
        return {cause.name for cause in run_static_checks(manifests, config)}
    days = simulate_operations(
        config, None, lambda progress: None, plan_trials(manifests, config), all_traces=False
    )
    return {cause.name for cause in merge_findings((), days.outcomes)}


@pytest.mark.costly
@pytest.mark.parametrize("outcome", PAIRS)
def test_finding_is_reported_only_for_the_bad_manifest(tmp_path, outcome) -> None:
    pair = PAIRS[outcome]
    assert outcome in finding_names(tmp_path, pair, pair.bad)
    assert outcome not in finding_names(tmp_path, pair, pair.good)


@pytest.mark.parametrize("why", REFUSALS)
def test_manifest_invalid_for_the_api_server_is_rejected(tmp_path, why) -> None:
    with pytest.raises(BadInput):
        finding_names(tmp_path, Pair("", ""), REFUSALS[why])


def test_each_outcome_of_the_table_has_a_pair() -> None:
    assert {*CHECKS_BY_FINDING} - {*PAIRS} == {INVALID_MANIFEST}


def test_each_linter_check_is_listed_once() -> None:
    tables = (*CHECKS_BY_FINDING.values(), HARMLESS_CHECKS, POLICY_CHECKS)
    names = [(tool, name) for table in tables for tool, all in table.items() for name in all]
    assert len(names) == len(set(names)) == 145


def test_finding_maps_to_its_linter_checks() -> None:
    assert "kube-score/deployment-replicas" in linter_checks_for("a drain is an outage")
    assert linter_checks_for("containers do not run") == ()


def test_linters_page_matches_the_table() -> None:
    assert PAGE.read_text(encoding="utf-8") == page(), "run python -m tests.docs.linters"
