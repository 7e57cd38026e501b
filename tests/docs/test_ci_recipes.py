"""The workflows of examples/ci have the commands that the manual shows, and the commands work."""

import shutil

import pytest
import yaml

from tests.docs.pages import blocks
from tests.docs.test_code_blocks import run
from tests.support.paths import ROOT

WORKFLOWS = {path.name: path.read_text("utf-8") for path in ROOT.glob("examples/ci/*.yml")}

TESTS = """
def test_db_survives(tank_simulation):
    cluster = tank_simulation("k8s/db.yaml")
    cluster.inject("crash_node", cluster.state.pods_of("db")[0].spec.node_name)
    assert cluster.state.serving_pods("db")


def test_without_effect(tank_simulation):
    cluster = tank_simulation("k8s/db.yaml")
    pods = cluster.state.objects("Pod", labels={"app": "bd"})
    assert all(pod.status.ready for pod in pods)
"""


def steps_of(workflow):
    (job,) = yaml.safe_load(workflow)["jobs"].values()
    return job["steps"]


def test_the_page_shows_steps_of_the_workflows():
    known = [step for each in WORKFLOWS.values() for step in steps_of(each)]
    excerpts = [each for each in blocks(ROOT / "docs/how-to/ci.md") if each.text.startswith("- ")]
    assert len(excerpts) == len(WORKFLOWS)
    assert all(step in known for each in excerpts for step in yaml.safe_load(each.text))


@pytest.mark.costly
def test_the_pytest_job_fails_on_counterexamples_and_undecided_tests(tmp_path):
    workflow = WORKFLOWS["pytest-workflow.yml"]
    folder = yaml.safe_load(workflow)["env"]["TESTS"]
    *_, test, upload = steps_of(workflow)
    shutil.copytree(ROOT / "examples" / "store", tmp_path / "k8s")
    (tmp_path / folder).mkdir(parents=True)
    (tmp_path / folder / "test_db.py").write_text(TESTS)

    code, printed = run(f"export TESTS={folder} RUNNER_TEMP=temp; {test['run']}", tmp_path)
    assert code == 1 and "2 failed" in printed and "is undecided" in printed, printed
    assert list(tmp_path.glob(upload["with"]["path"].replace("${{ runner.temp }}", "temp") + "/*"))
