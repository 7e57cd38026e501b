"""A pass names the durations beyond which it fails, and each of them is true."""

import json
import warnings
from pathlib import Path
from textwrap import dedent
from xml.etree import ElementTree

import pytest
import yaml
from hypothesis.stateful import rule

from tests.docs.output import assert_documented
from tests.report.explanation.scenarios import service, workload
from tests.stateful.apps import run_test, violated_claim
from tests.support.apart import run_pytest_in_fork
from wavetank.stateful import operations_finish, requests_succeed

pytestmark = [pytest.mark.costly, pytest.mark.usefixtures("whole_search", "only_singles")]

HTTP = {"httpGet": {"path": "/", "port": 8080}}
READY = {"readinessProbe": HTTP}
LIVE = {"livenessProbe": HTTP | {"initialDelaySeconds": 15}}


def sleep(seconds):
    return {"lifecycle": {"preStop": {"sleep": {"seconds": seconds}}}}


def restarted(app, web, **attributes):
    base = app(*(f"\n{yaml.safe_dump(each)}" for each in (web, service("web"))))
    options = {"user_operations": ["rollout_restart"], "max_user_operations": 1}
    options |= {"vary": ["durations"], "max_disturbances": 1}
    return type("Web", (base,), options | attributes)


def limits_in(summary):
    lines = (each.partition("holds only if: ")[2] for each in summary.splitlines())
    return "".join(lines)


def test_a_pass_names_its_limits_and_fails_above_each(app):
    def machine(**durations):
        claims = {"ok": requests_succeed("web"), "ends": operations_finish()}
        web = workload("web", 1, READY | LIVE | sleep(5))
        return restarted(app, web, durations=durations, **claims)

    with warnings.catch_warnings(action="error"):
        summary = run_test(machine(), is_brief=True)
    assert limits_in(summary) == (
        "web starts within 35 s (then its liveness probe kills it); "
        "endpoint changes arrive in under 5 s (then a preStop sleep is too short)"
    )
    assert_documented(summary)
    assert violated_claim(machine(web={"startup": 36})) == "ends"
    assert violated_claim(machine(endpoints=6)) == "ok"
    assert not limits_in(run_test(machine(web={"startup": 35}, endpoints=4, shutdown=0)))


def test_a_limit_names_the_probe_and_the_container(app):
    startup = {"startupProbe": HTTP | {"failureThreshold": 5}}
    proxy = {"name": "proxy", "image": "proxy:1", "restartPolicy": "Always"} | startup
    web = workload("web", 1, READY, pod={"initContainers": [proxy]})
    summary = run_test(restarted(app, web, ends=operations_finish(), durations={"shutdown": 0}))
    assert limits_in(summary) == (
        "web starts within 40 s (then its startup probe kills container proxy)"
    )
    slower = restarted(app, web, ends=operations_finish(), durations={"web": {"startup": 41}})
    assert violated_claim(slower) == "ends"


def test_a_probe_that_no_claim_depends_on_gives_no_limit(app):
    web = workload("web", 2, READY | LIVE | sleep(5))
    claim = requests_succeed("web", allow_partial=True)
    assert not limits_in(run_test(restarted(app, web, ok=claim, durations={"shutdown": 0})))


def test_a_probe_that_a_rule_adds_gives_a_limit_or_cuts_the_range(app):
    def summary(probe):
        @rule()
        def release(self):
            self.kubectl.apply(workload("web", 1, READY | probe))

        options = {"user_operations": [], "durations": {"shutdown": 0}, "release": release}
        options["max_user_operations"] = None
        web = workload("web", 1, READY)
        return run_test(restarted(app, web, ends=operations_finish(), **options))

    assert limits_in(summary(LIVE)).startswith("web starts within 35 s")
    tight = summary({"livenessProbe": HTTP})
    assert "the start-up of web is cut to 0 to 20 s by the probes that the test gives it" in tight
    assert limits_in(tight).startswith("web starts within 20 s")


@pytest.mark.parametrize("leave", [pytest.skip, pytest.xfail])
def test_a_rule_that_skips_beyond_a_limit_leaves_the_pass(app, leave):
    @rule()
    def release(self):
        self.kubectl.rollout_restart("web")
        if not self.kubectl.rollout_status("web", timeout=60):
            leave("the rollout is stuck")
        assert self.state.ready_pods("web")

    options = {"user_operations": [], "max_user_operations": None, "durations": {"shutdown": 0}}
    machine = restarted(app, workload("web", 1, READY | LIVE), release=release, **options)
    try:
        summary = run_test(machine, is_brief=True)
    except pytest.skip.Exception, pytest.xfail.Exception:
        pytest.fail("a run beyond the assumed start-up has changed the verdict")
    assert " held " in summary


def test_only_margins_bisect_a_limit_that_no_probe_explains(app):
    def machine(margins=False, **durations):
        probe = {"livenessProbe": HTTP | {"initialDelaySeconds": 100}}
        web = workload("web", 1, READY | probe, strategy={"type": "Recreate"})
        durations |= {"shutdown": 0, "endpoints": 0}
        claim = requests_succeed("web", within=60)
        return restarted(app, web, back=claim, margins=margins, durations=durations)

    assert not limits_in(run_test(machine()))
    limit = limits_in(run_test(machine(margins=True)))
    assert limit.endswith("(then a claim fails)")
    seconds = int(limit.split()[3])
    assert 30 < seconds < 60
    assert violated_claim(machine(web={"startup": seconds + 1})) == "back"


def test_junit_has_the_limits_as_values(tmp_path):
    Path(tmp_path, "app.yaml").write_text(yaml.safe_dump(workload("web", 1, READY | LIVE)))
    source = """
        from hypothesis import settings
        from wavetank.stateful import KubeMachine, operations_finish

        class Web(KubeMachine):
            manifests = "app.yaml"
            start_converged = True
            faults = {}
            user_operations = ["rollout_restart"]
            vary = ["durations"]
            max_disturbances = 1
            ends = operations_finish()

        TestWeb = Web.TestCase
        TestWeb.settings = settings(TestWeb.settings, max_examples=1, stateful_step_count=1)
        """
    Path(tmp_path, "test_web.py").write_text(dedent(source))
    run_pytest_in_fork(tmp_path, "--junitxml=report.xml").assert_outcomes(passed=1)
    found = ElementTree.parse(tmp_path / "report.xml").find(".//property[@name='wavetank limits']")
    assert json.loads(found.get("value")) == [
        {
            "duration": "startup",
            "workload": "default/web",
            "seconds": 35,
            "exclusive": False,
            "reason": "its liveness probe kills it",
        }
    ]
