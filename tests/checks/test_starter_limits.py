"""A test that ``check`` writes passes on the same manifests, and fails on worse ones."""

from pathlib import Path

import pytest
import yaml

from tests.checks.small_inputs import as_text, budget, workload
from tests.checks.test_answers import GRACEFUL, app
from tests.checks.test_answers import check as check
from tests.checks.written_tests import failed_check, load, marks_of
from tests.support.apart import run_pytest_in_fork
from tests.support.paths import ROOT

pytestmark = [pytest.mark.costly, pytest.mark.usefixtures("only_core")]

SLOW = {"readinessProbe": GRACEFUL["readinessProbe"] | {"initialDelaySeconds": 900}}


@pytest.fixture
def only_core(monkeypatch):
    """The single disturbances decide each of these tests, so no sample is played."""
    monkeypatch.setattr("wavetank.stateful.searches.budget.PROCEDURE_BUDGET", 1)


def expected_failures(written):
    """Return the arguments of each test's xfail mark."""
    tests = (name for name in written if name.startswith("test_"))
    return {name: mark.kwargs for name in tests for mark in marks_of(written[name], "xfail")}


def test_an_outage_may_not_grow_even_if_it_is_accepted(check):
    check(app(replicas=1), "--write-test=web", "--fail-on=note", "--write-accepted")
    assert "example/web" not in Path("test_web.py").read_text()
    assert failed_check(load(), "test_node_loss") is None
    Path("app.yaml").write_text(as_text(app(replicas=1, fields=SLOW)))
    assert failed_check(load(), "test_node_loss") == "requests_succeed"


def test_a_slower_cold_start_and_a_lost_budget_fail(check, tmp_path):
    check([*app(), budget(minAvailable=2)], "--write-test=web")
    selected = "test_web.py", "-k", "cold_start or evictions"
    run_pytest_in_fork(tmp_path, *selected).assert_outcomes(passed=2, warnings=0)
    Path("app.yaml").write_text(as_text(app(fields=SLOW)))
    run_pytest_in_fork(tmp_path, *selected).assert_outcomes(failed=2)


def test_only_what_never_ends_is_an_expected_failure(check):
    database = [*app("db", 1, kind="StatefulSet"), budget("db", minAvailable=1)]
    check([*app(replicas=1), *database], "--write-test=web", "--write-test=db")
    blocked = {"strict": True, "raises": AssertionError, "reason": "a drain is blocked"}
    assert expected_failures(load()) == {"test_drain_finishes": blocked}
    of_database = expected_failures(load("db"))
    assert of_database["test_node_loss"]["reason"] == "after a node loss, it stays down"
    assert "test_drain" not in of_database
    assert failed_check(load(), "test_drain_finishes") == "operations_finish"


def test_a_bad_release_is_tried_on_each_workload_of_the_service(check):
    canary = workload(name="canary", replicas=0)
    canary["spec"]["template"]["metadata"]["labels"] = {"app": "web", "track": "canary"}
    canary["spec"]["selector"] = {"matchLabels": {"track": "canary"}}
    check([canary, *app(replicas=1)], "--write-test=web")
    assert '[("Deployment", "canary"), ("Deployment", "web")]' in Path("test_web.py").read_text()
    assert failed_check(load(), "test_bad_release") is None
    Path("app.yaml").write_text(as_text([canary, *app(replicas=1, strategy={"type": "Recreate"})]))
    assert failed_check(load(), "test_bad_release") == "requests_succeed"


def test_nothing_is_expected_that_needs_an_autoscalers_minimum(check):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    scaler = {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler"}
    scaler |= {"metadata": {"name": "web"}, "spec": {"maxReplicas": 3, "scaleTargetRef": target}}
    assert "blocked" in check([*app(), budget(minAvailable=1), scaler], "--write-test=web")[1]
    assert not expected_failures(load())
    assert "filterwarnings" not in Path("test_web.py").read_text()


def test_a_drain_that_can_deadlock_a_webhook_is_an_expected_failure(check):
    example = ROOT / "examples/outages/webhook_deadlock.yaml"
    check(list(yaml.safe_load_all(example.read_text())), "--write-test=policy")
    reason = expected_failures(load("policy"))["test_drain"]["reason"]
    assert reason == "after a drain, it stays down"
