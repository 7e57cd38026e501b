"""Harmless edits change no finding and no cell, and no cell contradicts an error."""

import json

import pytest
import yaml

from tests.checks.harmless_edits import BYSTANDER, with_former_names, with_harmless_edits
from tests.checks.phases import FIX_TRIALS, leave_out
from tests.checks.small_inputs import as_text, claim, node, workload
from tests.checks.zone_inputs import TIED_TO_A_ZONE, in_values, volume, with_claim
from tests.support.paths import ROOT, TESTS
from wavetank.checks.advice import review_findings
from wavetank.checks.operation_findings import merge_findings
from wavetank.checks.routine_operations import simulate_operations
from wavetank.checks.runner import run_static_checks
from wavetank.cli import main
from wavetank.engine.answers import Question
from wavetank.engine.operations.plans import OperationKind
from wavetank.engine.questions import answer_questions
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.read import read_manifests_text
from wavetank.search.reduction.partitions import LARGE_CLUSTER_SIZE, partition_cluster

pytestmark = pytest.mark.slow

FOLDERS = (
    TESTS / "checks" / "reported_faults",
    TESTS / "checks" / "gate_cases",
    ROOT / "examples" / "outages",
)
FILES = {path.stem: path for each in FOLDERS for path in sorted(each.glob("*.yaml"))}
INVALID = {
    *("dra-container-claim-typo", "dra-request-twice", "job-name-too-long", "lease-strategy"),
    *("pdb-wrong-group", "policy-cidr-host-bits"),
}
VARIED = [name for name in FILES if "." not in name and name not in INVALID]
"""The valid inputs, without the fixed and the earlier version of each."""

BUILT = {**TIED_TO_A_ZONE, "assumed class": with_claim()}
WITH_TABLE = [
    "provisioned volume",
    "claim template",
    "pod anti-affinity",
    "assumed class",
    "dropped_requests",
    "keda-minimum-and-budget",
    "ordered-start-needs-quorum",
    "exhausted_node",
]

QUESTION_OF_ERROR = {
    "rollout": "rollout",
    "surge": "rollout",
    "drain": "drain",
    "install": "cold_start",
    "deadlock": "cold_start",
    "quorum": "cold_start",
}
"""The cell that a finding is about, by a word of its id."""

MAX_SECONDS_APART = 15
"""The nodes of a lost zone are tainted one by one, so more nodes take a little longer."""


def objects_of(name):
    return BUILT.get(name) or list(filter(None, yaml.safe_load_all(FILES[name].read_text())))


def subject_of(finding):
    """An outage is about the first of a workload's Services, so the workload stands for it."""
    return finding.mentions[0] if finding.type.id.endswith("-outage") else finding.about


def static_findings(objects):
    manifests = read_manifests_text([("app.yaml", as_text(objects))])
    config, _ = build_kube_config(manifests)
    found = review_findings(list(run_static_checks(manifests, config)), manifests, config, None)
    return sorted(
        (each.type.id, each.weight.value, with_former_names(subject_of(each)))
        for each in found
        if BYSTANDER not in each.about
    )


@pytest.mark.parametrize("name", [*VARIED, *BUILT])
def test_the_static_findings_stay(name):
    objects = objects_of(name)
    assert static_findings(with_harmless_edits(objects)) == static_findings(objects)


@pytest.fixture
def check(tmp_path, capsys, monkeypatch):
    """Return the findings as (id, severity, subject), and the cells by Service and question."""
    leave_out(monkeypatch, FIX_TRIALS)

    def run(objects):
        (path := tmp_path / "app.yaml").write_text(as_text(objects))
        options = ["--no-timelines", "--no-patch", "--no-save", "--steps=1", "--jobs=1"]
        main(["check", str(path), *options, "--format=json"])
        report = json.loads(with_former_names(capsys.readouterr().out))
        found = {
            (each["id"], each["severity"], about)
            for each in report["causes"]
            for about in (each["about"], *each["also_affects"])
            if BYSTANDER not in about
        }
        cells = {
            (row["service"], question): cell
            for row in report["answers"]
            for question, cell in row.items()
            if isinstance(cell, dict)
        }
        return found, cells

    return run


@pytest.mark.costly
@pytest.mark.parametrize("name", WITH_TABLE)
def test_the_table_and_all_findings_stay_and_agree(check, name):
    found, cells = check(objects_of(name))
    edited_found, edited_cells = check(with_harmless_edits(objects_of(name)))
    assert edited_found == found
    assert cells and edited_cells.keys() == cells.keys()
    for key, cell in cells.items():
        edited = edited_cells[key]
        if cell["down_seconds"] and edited["down_seconds"]:
            assert abs(edited["down_seconds"] - cell["down_seconds"]) <= MAX_SECONDS_APART, key
        else:
            assert edited["answer"] == cell["answer"], key

    words = {word for id, severity, _ in found if severity == "error" for word in id.split("-")}
    failing = {QUESTION_OF_ERROR[word] for word in words & QUESTION_OF_ERROR.keys()}
    surviving = {question for (_, question), cell in cells.items() if cell["answer"] == "survives"}
    assert not failing & surviving


@pytest.mark.costly
@pytest.mark.parametrize("name", ["assumed class", "claim template", "named volume"])
def test_a_large_unrelated_workload_changes_no_cell(name):
    def cells(objects):
        manifests = read_manifests_text([("app.yaml", as_text(objects))])
        answers = answer_questions(manifests, questions=[Question.DRAIN, Question.NODE_LOSS])
        return [each.describe() for each in answers]

    large = workload(name=BYSTANDER, replicas=LARGE_CLUSTER_SIZE)
    assert cells([*BUILT[name], large]) == cells(BUILT[name])


@pytest.mark.parametrize(("hosts", "is_stranded"), [("e", True), ("de", False)])
def test_a_partition_finds_the_drain_that_strands_a_pod_with_its_volume(hosts, is_stranded):
    local = volume(nodeAffinity={"required": in_values("kubernetes.io/hostname", *hosts)})
    objects = with_claim(local, *map(node, "abcde"), storageClassName="", volumeName="v")
    manifests = read_manifests_text([("app.yaml", as_text(objects))])
    config, _ = build_kube_config(manifests)

    def findings(parts):
        options = {"parts": parts, "kinds": [OperationKind.DRAIN], "all_traces": False}
        result = simulate_operations(config, None, lambda progress: None, **options)
        return {each.type.id for each in merge_findings((), result.outcomes)}

    found = findings(partition_cluster(manifests, config))
    assert found == findings(())
    assert ("drain-unschedulable" in found) == is_stranded


def test_a_workload_with_a_local_volume_represents_none_without():
    objects = list(map(node, "ab"))
    for name, hosts in (("web", "a"), ("api", "ab")):
        named = {"metadata": {"name": name}}
        affinity = {"required": in_values("kubernetes.io/hostname", *hosts)}
        volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]
        objects += [
            workload(name=name, pod={"volumes": volumes}),
            claim(storageClassName="") | named,
            volume(nodeAffinity=affinity, claimRef={"namespace": "default", "name": name}) | named,
        ]
    manifests = read_manifests_text([("app.yaml", as_text(objects))])
    parts = partition_cluster(manifests, build_kube_config(manifests)[0])
    assert [each.others for each in parts] == [(), ()]
