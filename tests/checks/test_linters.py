"""What static checkers warn of: the outcome is told where it comes about, and nowhere else."""

from pathlib import Path

import pytest

from tests.checks.pairs import PAIRS, REFUSALS, Pair
from tests.docs.linters import PAGE, page
from wavetank.checks.checks import static_causes
from wavetank.checks.days import ordinary_days
from wavetank.checks.linters import NO_HARM, NO_OUTCOME, REFUSED, SHOWN, linted_as
from wavetank.checks.outcomes import joined
from wavetank.checks.requests import request_causes
from wavetank.checks.showing import shown
from wavetank.checks.suspicions import suspicions
from wavetank.checks.trials import trials
from wavetank.inventory.configuration import config_of
from wavetank.manifests import read_manifests
from wavetank.support.errors import BadInput


def told(tmp_path: Path, pair: Pair, text: str) -> set[str]:
    """The names of the causes that are found in a text of the pair, with or without a run."""
    path = tmp_path / "shop.yaml"
    path.write_text(text)
    manifests = read_manifests([str(path)])
    config, _ = config_of(manifests)
    if pair.is_suspected:
        return {cause.name for cause in suspicions(manifests) if shown(cause, config).shown}
    if pair.is_asked:
        return {cause.name for cause in request_causes(manifests, config)}
    if not pair.is_run:
        return {cause.name for cause in static_causes(manifests, config)}
    days = ordinary_days(config, None, lambda progress: None, trials(manifests, config))
    return {cause.name for cause in joined((), days.outcomes)}


@pytest.mark.parametrize("outcome", PAIRS)
def test_an_outcome_is_found_where_it_comes_about_and_nowhere_else(tmp_path, outcome) -> None:
    pair = PAIRS[outcome]
    assert outcome in told(tmp_path, pair, pair.bad)
    assert outcome not in told(tmp_path, pair, pair.good)


@pytest.mark.parametrize("why", REFUSALS)
def test_what_the_api_server_refuses_is_refused(tmp_path, why) -> None:
    with pytest.raises(BadInput):
        told(tmp_path, Pair("", ""), REFUSALS[why])


def test_each_outcome_of_the_table_has_a_pair() -> None:
    assert {*SHOWN} - {*PAIRS} == {REFUSED}


def test_each_check_stands_in_the_table_once() -> None:
    tables = (*SHOWN.values(), NO_HARM, NO_OUTCOME)
    names = [(tool, name) for table in tables for tool, all in table.items() for name in all]
    assert len(names) == len(set(names)) == 145


def test_a_cause_knows_what_static_checkers_call_it() -> None:
    assert "kube-score/deployment-replicas" in linted_as("a drain is an outage")
    assert linted_as("containers do not run") == ()


def test_the_page_is_that_of_the_table() -> None:
    assert PAGE.read_text(encoding="utf-8") == page(), "run python -m tests.docs.linters"
