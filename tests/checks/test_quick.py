"""``check --quick`` loses no error of a rule or a rollout, and says what it leaves out."""

import json

import pytest

from tests.checks import small_inputs as small
from tests.checks import test_gate_cases as gate_cases
from tests.checks.git_inputs import commit, git, write_files
from tests.checks.pairs import SERVICE, budget, scaler, shop
from wavetank.cli import main
from wavetank.engine.questions import ServiceSurvey
from wavetank.manifests.read import read_manifests_text

pytestmark = pytest.mark.slow

SINGLE = shop("replicas: 1") + SERVICE
SHOP = "Service default/shop"


@pytest.fixture
def quick(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)

    def run(*flags, path="k8s"):
        code = main(["check", str(path), "--quick", "--jobs=1", *flags])
        return code, capsys.readouterr().out

    return run


CASE_BY_ERROR = {
    ids: name for name, (code, ids, _) in gate_cases.ANSWERS.items() if code == 1 and " " not in ids
}
"""An input for each error of the default run. ``test_reported_faults.py`` has more quick runs."""


@pytest.mark.costly
@pytest.mark.parametrize("error", CASE_BY_ERROR)
def test_it_finds_the_errors_of_the_default_run(quick, error):
    path = gate_cases.CASES / f"{CASE_BY_ERROR[error]}.yaml"
    old = path.with_suffix(".old.yaml")
    flags = [f"--from={old}", "--apply-with=server-side"] if old.exists() else []
    code, out = quick(
        "--format=json", "--no-save", "--no-questions", "--no-timelines", *flags, path=path
    )
    errors = {each["id"] for each in json.loads(out)["causes"] if each["severity"] == "error"}
    assert (code, errors) == (1, {error})


def test_a_single_pod_must_still_roll_out(quick):
    quota = small.obj("ResourceQuota", "team", spec={"hard": {"count/replicasets.apps": "1"}})
    write_files(f"{SINGLE}\n{small.as_text([quota])}")
    code, out = quick()
    assert code == 1 and "[rollout-stuck]" in out


@pytest.mark.costly
def test_many_single_pods_get_no_row_no_faults_and_no_patch(quick, tmp_path):
    write_files("".join(SINGLE.replace("shop", f"shop{n}") for n in range(12)))
    code, out = quick("--summary=summary.md", "--linters")
    left_out = "left out the table for 12 Services with one pod, fault injection and the patch"
    assert code == 0 and left_out in out.splitlines()[-1]
    assert left_out in (tmp_path / "summary.md").read_text()
    assert "12 workloads have one pod" in out
    assert not any(each in out for each in ("survives", "with faults", "no failure in the sim"))
    assert not (tmp_path / "traces/fixes.patch").exists()


def test_an_acceptance_for_what_is_left_out_is_not_called_unused(quick):
    write_files({"k8s/all.yaml": SINGLE, ".wavetank.yaml": "accept: [rollout-drops-requests]"})
    data = json.loads(quick("--format=json")[1])
    assert data["quick"] == {"services_without_row": [SHOP]}
    assert not (data["unused_acceptances"] or data["answers"] or data["steps"])


@pytest.mark.parametrize(
    "text",
    [
        shop() + SERVICE,
        shop("minReadySeconds: 0", kind="DaemonSet") + SERVICE,
        SINGLE + budget("maxUnavailable: 1"),
        SINGLE + scaler("minReplicas: 1, maxReplicas: 3"),
        SINGLE + shop("replicas: 1").replace("name: shop", "name: canary"),
    ],
    ids=["replicas", "daemon", "budget", "autoscaler", "two workloads"],
)
def test_other_services_are_simulated_before_the_single_pods(text):
    def interrupt_the_second(activity):
        if "workload 2" in activity:
            raise KeyboardInterrupt

    manifests = read_manifests_text([("a.yaml", SINGLE.replace("shop", "cart") + text)])
    survey = ServiceSurvey(manifests)
    assert survey.single_pods() == ["Service default/cart"]
    survey.postpone(survey.single_pods())
    with pytest.raises(KeyboardInterrupt):
        survey.play(1, interrupt_the_second)
    assert {each.service for each in survey.answers if each.assumed} == {SHOP}


@pytest.mark.costly
def test_the_gate_still_sees_a_service_that_loses_its_second_pod(quick):
    git("init", "-b", "main")
    commit(shop() + SERVICE)
    write_files(SINGLE)
    code, out = quick("--base=main", "--strict", "--no-timelines")
    assert code == 1 and "[availability-regression]" in out
    assert "--quick left out fault injection" in out


@pytest.mark.costly
def test_a_single_pod_that_an_upgrade_changes_is_not_left_out(quick):
    old = SINGLE + SINGLE.replace("shop", "cart")
    write_files({"old.yaml": old, "k8s/all.yaml": old.replace("cart:1", "cart:2")})
    data = json.loads(quick("--format=json", "--from=old.yaml", "--no-questions")[1])
    assert data["quick"] == {"services_without_row": [SHOP]}


def test_options_of_fault_injection_are_rejected(quick):
    write_files(SINGLE)
    assert quick("--faults=none") == (2, "")
