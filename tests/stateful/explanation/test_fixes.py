"""A failed test prints a fix only if the same test passes once that is applied."""

import subprocess
from itertools import count

import pytest
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import invariant, rule

from tests.docs.output import assert_documented
from tests.stateful.apps import (
    BUDGET,
    brief_counterexample,
    deployment,
    playing_only_singles,
    run_test,
)
from tests.support.apart import run_pytest_in_fork
from wavetank import Behaviour
from wavetank.core.errors import BadInput
from wavetank.engine.fixes import remedies
from wavetank.engine.fixes.obstacles import find_obstacle
from wavetank.engine.fixes.proposals import Target
from wavetank.manifests import read_manifests
from wavetank.manifests.fixes.edits import edit_manifests
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.search.assumptions.durations import DurationRanges, Range
from wavetank.stateful import requests_succeed
from wavetank.stateful.passes.statistics import pop_totals

pytestmark = pytest.mark.usefixtures("whole_search")


@pytest.fixture(autouse=True)
def in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def service(name="web"):
    spec = f"{{selector: {{app: {name}}}, ports: [{{port: 80}}]}}"
    return f"\napiVersion: v1\nkind: Service\nmetadata: {{name: {name}}}\nspec: {spec}\n"


def node(name):
    return f"""
apiVersion: v1
kind: Node
metadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}}}}}
status: {{allocatable: {{cpu: "2", memory: 4Gi, pods: "110"}}}}
"""


def release(self):
    self.kubectl.set_image("web", "web:v2")


def with_claim(base, **options):
    class App(base):
        fix_seconds, max_disturbances = 3600, 1

        @invariant()
        def claim(self):
            assert self.state.serving_pods("web")

    return type("App", (App,), options)


def fix_of(tested, **settings):
    sections = {
        each.title: each.lines for each in brief_counterexample(tested, **settings).explanation
    }
    return sections.get("Fix", ())


def apply(lines):
    subprocess.run(["patch", "-p0"], input="\n".join([*lines, ""]), text=True, check=True)


def applied_fix(tested):
    """Return the lines of a fix, once the whole search has passed on the patched files."""
    with playing_only_singles():  # or the fix would get the same search twice
        lines = fix_of(tested)
    assert "--- ./app.yaml" in lines, lines
    apply(lines)
    run_test(tested)
    return lines


def recreated(app, **options):
    base = app(deployment(strategy="Recreate"))
    return with_claim(base, **{"vary": (), "release": rule()(release)} | options)


@pytest.mark.costly
def test_remedies_are_combined_for_several_workloads(app):
    workloads = deployment(replicas=1), deployment("api", replicas=1)

    class Shop(app(*workloads, service(), service("api"), node("n1"))):
        fix_seconds, max_disturbances, vary = 3600, 1, ("durations",)
        web_is_up, api_is_up = requests_succeed("web"), requests_succeed("api")

        @rule()
        def release(self):
            self.kubectl.set_image("web", "web:v2")
            self.kubectl.set_image("api", "api:v2")

    lines = applied_fix(Shop)
    both = "a preStop sleep of 5 s, a readinessProbe"
    assert list(lines[:2]) == [f"Deployment api: {both}", f"Deployment web: {both}"]


@pytest.mark.costly
def test_placements_are_found_again_for_the_fix(app):
    tested = with_claim(app(deployment()), faults={"crash_node": 1}, vary=("placement",))
    lines = applied_fix(tested)
    assert lines[0] == "Deployment web: a spread over nodes"


@pytest.mark.costly
@pytest.mark.usefixtures("no_questions")
def test_a_file_that_a_rule_applies_is_fixed_too(app, tmp_path):
    (tmp_path / "next.yaml").write_text(deployment(strategy="Recreate").replace(":v1", ":v2"))

    def release(self):
        self.kubectl.apply("next.yaml")

    tested = recreated(app, release=rule()(release))
    lines = applied_fix(tested)
    assert {"--- ./app.yaml", "--- ./next.yaml"} <= set(lines)


@pytest.mark.costly
def test_a_remedy_that_leaves_a_pod_unschedulable_is_rejected(app):
    class Apart(app(node("n1"), node("n2"), deployment())):
        fix_seconds, max_disturbances, vary = 3600, 1, ()
        faults = {"crash_node": 1}

        @invariant()
        def claim(self):
            pods = self.state.objects("Pod")
            assert self.state.serving_pods("web") and (
                pods[0].spec.affinity or len(self.state.serving_pods("web")) == len(pods)
            )

    lines = fix_of(Apart)
    assert lines[0].startswith("none found") and not any(e.startswith("---") for e in lines)
    rejection = (
        "anti-affinity rejected, because Deployment web fares worse in a drain: pods Pending"
    )
    assert rejection in " ".join(" ".join(lines).split())


@pytest.mark.costly
@pytest.mark.usefixtures("no_questions")
def test_a_candidate_that_fails_only_the_whole_test_is_not_printed(app):
    def teardown(self):
        assert self.state.get("Deployment", "web").spec.strategy.type == "Recreate"

    tested = recreated(app, teardown=teardown, max_disturbances=0)
    lines = fix_of(tested, examples=30, stateful_step_count=10)
    assert lines[0].startswith("none found")
    assert "- Deployment web: strategy RollingUpdate: teardown fails" in lines


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
def test_a_partly_tried_fix_has_no_diff(app, monkeypatch):
    """Each look at the clock takes a second, so the limits end the search at every stage."""
    monkeypatch.setattr("wavetank.engine.fixes.search.SHORTCUT_SHARE", 1)
    base = app(node("n1"), deployment(replicas=1, strategy="Recreate"))
    passed = set()
    for seconds in range(2, 100, 3):
        monkeypatch.setattr("wavetank.engine.cpu_limit.process_time", count().__next__)
        lines = fix_of(with_claim(base, vary=(), release=rule()(release), fix_seconds=seconds))
        if "--- ./app.yaml" in lines:
            break
        assert lines[0].startswith(f"none was verified within {seconds} CPU-seconds")
        passed.update(each.partition(": passed ")[2] for each in lines[1:])
    assert lines[1].startswith("tried: the same test passes, with its timelines and ")
    assert passed == {
        "the run that failed, but not yet the rest of the test",
        "the screening, but not yet the whole test",
    }


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
def test_trials_leave_no_trace(app, tmp_path, capsys):
    def outcome(seconds):
        database, tested = InMemoryExampleDatabase(), recreated(app, fix_seconds=seconds)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr("tests.stateful.apps.pop_totals", list)
            lines = fix_of(tested, database=database, derandomize=False)
        (totals,) = pop_totals()
        stored = sum(map(len, database.data.values()))
        return bool(lines), totals.has_failed, totals.timelines, stored

    (has_fix, *with_trials), (has_other_fix, *without) = outcome(3600), outcome(0)
    assert has_fix and not has_other_fix and with_trials == without
    assert (tmp_path / "app.yaml").read_text() == deployment(strategy="Recreate")
    assert capsys.readouterr().out == ""


@pytest.mark.parametrize("value", [-1, "soon", True, float("nan")])
def test_an_invalid_limit_is_reported_before_any_failure(app, value):
    with pytest.raises(BadInput, match=r"fix_seconds: expected (CPU seconds|a number)"):
        run_test(with_claim(app(deployment()), fix_seconds=value))


PROBE = "livenessProbe: {tcpSocket: {port: 80}}"
LIMIT = "resources: {limits: {memory: 100Mi}}"
SHORT_SLEEP = "lifecycle: {preStop: {exec: {command: [sh, -c, sleep 1]}}}"
DRAINS_ITSELF = "lifecycle: {preStop: {exec: {command: [nginx, -s, quit]}}}"


@pytest.mark.parametrize(
    ("remedy", "fields", "behaviour", "expected"),
    [
        (remedies.STARTUP_PROBE, PROBE, {"opens_after": 90}, "a startupProbe that allows 135 s"),
        (remedies.STARTUP_PROBE, PROBE, {"opens_after": 5}, ""),
        (
            remedies.PROBE_TIMEOUTS,
            PROBE,
            {"answers_in": 2},
            "a longer probe timeout (timeoutSeconds: 3)",
        ),
        (remedies.HIGHER_MEMORY_LIMIT, LIMIT, {"memory": 200 << 20}, "a memory limit of 300Mi"),
        (remedies.HIGHER_MEMORY_LIMIT, LIMIT, {"memory": 50 << 20}, ""),
        (remedies.MEMORY_REQUEST, PROBE, {"memory": 1 << 20}, "a memory request for what it uses"),
        (remedies.FIRST_MEMORY_LIMIT, PROBE, {"memory": 1 << 20, "leaks": 1}, "a memory limit"),
        (remedies.LIVENESS_PROBE, LIMIT, {}, "a livenessProbe"),
        (remedies.PRIORITY, LIMIT, {}, "priorityClassName: web-priority"),
        (
            remedies.PRE_STOP_SLEEP,
            SHORT_SLEEP,
            {},
            "a preStop sleep of 43 s and a grace period of 68 s",
        ),
        (remedies.PRE_STOP_SLEEP, DRAINS_ITSELF, {}, ""),
    ],
)
def test_a_remedy_fits_the_next_version_and_is_valid(app, remedy, fields, behaviour, expected):
    manifests = read_manifests([app(deployment().replace(':v1"', f':v1", {fields}')).manifests])
    (web,), ranges = all_pod_sources(manifests), DurationRanges({}, Range(0, 40))
    target = Target(web, manifests, {"web:v2": Behaviour(**behaviour)}, ranges)
    proposal = remedy.propose(target, 1)
    assert (proposal.text if proposal.edits else "") == expected
    assert (edit_manifests(manifests, proposal.edits).objects != manifests.objects) == bool(
        expected
    )


@pytest.mark.parametrize("present", ["readinessProbe", "livenessProbe"])
def test_the_remedy_for_a_hang_is_no_tcp_probe(app, present):
    text = deployment().replace(':v1"', f':v1", {present}: {{tcpSocket: {{port: 80}}}}')
    manifests = read_manifests([app(text).manifests])
    (web,), hangs = all_pod_sources(manifests), {"web:v2": Behaviour(hangs_after=60)}
    target = Target(web, manifests, hangs, DurationRanges({}, None))
    edits = remedies.LIVENESS_PROBE.propose(target, 1).edits
    (fixed,) = all_pod_sources(edit_manifests(manifests, edits))
    probe = fixed.spec.containers[0].liveness_probe.rest
    assert probe["httpGet"]["port"] == 80 and "tcpSocket" not in probe


@pytest.mark.slow
def test_no_fix_is_searched_for_a_generated_file(app):
    text = f"# DO NOT EDIT\n{deployment(replicas=1)}"
    lines = fix_of(with_claim(app(text), faults={"crash_node": 1}, vary=()))
    assert lines[0] == "none found" and "generated or vendored" in "".join(lines)


@pytest.mark.slow
def test_a_database_gets_no_second_replica(app):
    text = deployment(replicas=1).replace("web:v1", "postgres:16")
    lines = fix_of(with_claim(app(text), faults={"crash_node": 1}, vary=()))
    assert lines[0].startswith("none found") and not any("2 replicas" in each for each in lines)
    assert "left over: Deployment web" in lines
    assert_documented("\n".join(lines))


@pytest.mark.costly
@pytest.mark.parametrize(
    "claims",
    [
        {"all": requests_succeed("*", allow_partial=True)},
        {name: requests_succeed(name, allow_partial=True) for name in ("db", "web")},
        {"is_up": requests_succeed("web", needs={"web": ["db"]}, allow_partial=True)},
    ],
    ids=["pattern", "two claims", "needs"],
)
@pytest.mark.usefixtures("only_singles")
def test_a_database_does_not_end_the_repair_of_the_others(app, claims):
    store = deployment("db", replicas=1).replace("db:v1", "postgres:16")
    base = app(deployment(replicas=1), service(), store, service("db"))
    options = {"fix_seconds": 3600, "max_disturbances": 1, "faults": {"crash_node": 1}, "vary": ()}
    lines = fix_of(type("Shop", (base,), options | claims))
    assert lines[0].startswith("Deployment web:") and "2 replicas" in lines[0]
    assert "left over: Deployment db" in lines and lines.count("+  replicas: 2") == 1


@pytest.mark.costly
@pytest.mark.usefixtures("no_questions", "only_singles")
def test_a_limit_covers_the_largest_demand_of_set_behaviour(app):
    base = app(deployment().replace(':v1"', f':v1", {LIMIT}'))
    tested = with_claim(base, vary=(), behaviours={"web:v1": Behaviour()})

    class Loaded(tested):
        @rule()
        def busy(self):
            self.kubectl.set_behaviour("web:v1", memory="200Mi")

        @rule()
        def peak(self):
            self.kubectl.set_behaviour("web:v1", memory="400Mi")

    assert fix_of(Loaded)[0] == "Deployment web: a memory limit of 600Mi"


def test_a_stateful_set_without_data_is_advised_to_become_a_deployment(app):
    text = deployment(replicas=1).replace("kind: Deployment", "kind: StatefulSet")
    text = text.replace("strategy: {type: RollingUpdate}", "updateStrategy: {type: OnDelete}")
    manifests = read_manifests([app(text).manifests])
    (web,) = all_pod_sources(manifests)
    assert "make it a Deployment" in find_obstacle(manifests, web).advice
    target = Target(web, manifests, {}, DurationRanges({}, None))
    assert remedies.ROLLING_UPDATE.propose(target, 1).edits[0].value == "RollingUpdate"


PLAIN_TESTS = """
import pytest

@pytest.mark.parametrize("seconds", [60])
def test_drain(tank_simulation, seconds):
    cluster = tank_simulation("app.yaml", fix_seconds=3600, check_model=False)
    node = cluster.state.ready_pods("web")[0].spec.node_name
    cluster.kubectl.drain(node)
    cluster.run_for(seconds)
    assert not cluster.state.pods_on_node(node)

def test_with_another_fixture(tank_simulation, monkeypatch):
    with open("calls", "a") as calls:
        calls.write("called")
    test_drain(tank_simulation, 60)
"""


@pytest.mark.costly
@pytest.mark.usefixtures("no_questions")
def test_a_plain_test_is_fixed_by_applying_its_report(app, tmp_path, monkeypatch):
    monkeypatch.setenv("CI", "true")  # pytest's short summary then repeats each report
    app(deployment(), BUDGET)
    (tmp_path / "test_plain.py").write_text(PLAIN_TESTS)

    def report(*options):
        return run_pytest_in_fork(tmp_path, "-q", "test_plain.py", *options).stdout.str()

    output = report()
    assert output.count("  Fix:") == 1 and (tmp_path / "calls").read_text() == "called"
    saved = "".join(each.read_text() for each in (tmp_path / "traces").glob("*.json"))
    assert "none tried: only a function with no fixture but" in saved
    assert "Fix:" not in report("--tank-fix-seconds=0")
    subprocess.run(["git", "apply"], input=f"{output}\n", text=True, check=True)
    assert "2 passed" in report()


UNFIXABLE_TESTS = """
def test_drains(tank_simulation):
    cluster = tank_simulation("app.yaml", fix_seconds=3600, check_model=False)
    cluster.kubectl.cordon("n2")
    cluster.kubectl.drain("n1")
    cluster.kubectl.drain("n2")
    cluster.run_for(30)
    assert cluster.state.serving_pods("web")

def test_arithmetic(tank_simulation):
    tank_simulation("app.yaml", fix_seconds=3600).run_for(1)
    count = 1
    assert count > 2, "too few"
"""


@pytest.mark.costly
def test_a_report_without_a_fix_says_why(app, tmp_path):
    app(node("n1"), node("n2"), deployment())
    (tmp_path / "test_plain.py").write_text(UNFIXABLE_TESTS)
    output = run_pytest_in_fork(tmp_path, "-q", "test_plain.py").stdout.str()
    assert "a PodDisruptionBudget: rejected, because the test's drain of n" in output
    assert "not tried, because it is outside the remedies: more or larger nodes" in output
    start = output.partition("test_arithmetic fails in")[2].splitlines()[1:7]
    assert start[0] == "  Failed check:" and start[2] == "    too few"
    assert "none tried" not in output and "  Fix:" not in start
    assert_documented(output)


@pytest.mark.costly
def test_a_budget_that_blocks_a_machines_own_drains_is_rejected(app):
    def drain_all(self):
        self.kubectl.drain("n1")
        self.kubectl.drain("n2")

    base = app(node("n1"), node("n2"), deployment())
    lines = fix_of(with_claim(base, vary=(), drain_all=rule()(drain_all)))
    assert any("rejected, because the test's drain of n" in each for each in lines)
