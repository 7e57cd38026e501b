"""What the dumps of living clusters hold: ``feasible`` and ``whatif`` are asked the same."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.checks.whatif.dumps import app_selector, budget, node, object_json, pods, with_disk
from wavetank.cli import main
from wavetank.manifests.dump import LARGE_DUMP_CHARS

Says = Callable[..., None]
FEASIBLE, WHATIF = "feasible {} --drain n1", "whatif drain n1 {} --force --no-save"
WEB, ONE_MAY_GO = pods("web", "n1 n2"), budget("web", maxUnavailable=1)
GOES = {"deletionTimestamp": "2026-01-01T00:00:00Z"}


def dump_json(items: list[Any]) -> str:
    return json.dumps(
        {"apiVersion": "v1", "kind": "List", "items": [node("n1"), node("n2"), *items]}
    )


@pytest.fixture
def says(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> Says:
    def run(command: str, items: list[Any], code: int, words: str = "", size: int = 0) -> None:
        (path := tmp_path / "dump.json").write_text(dump_json(items).ljust(size))
        found = main([word.format(path) for word in command.split()])
        said = " ".join(" ".join(capsys.readouterr()).split())
        assert found == code and words in said, said

    return run


def with_fields(obj: Any, part: str, **fields: Any) -> Any:
    return obj | {part: obj.get(part, {}) | fields}


def workload(kind: str, cpu: int = 1, on: str = "-", **more: Any) -> Any:
    template = {"metadata": {"labels": {"app": "web"}}, "spec": pods("web", on, cpu)[0]["spec"]}
    return object_json(
        kind, "web", "apps", spec={"selector": app_selector("web"), "template": template, **more}
    )


ILL = pods("web", "n1 n2 n2", ready=False)
MEMBERS = pods("web", "n1 n2", owner="StatefulSet")
DRAINS = {
    "a budget without a bound": ([*WEB, budget("web")], 1),
    "a Job has no scale": ([*pods("web", "n1 n2", owner="Job"), ONE_MAY_GO], 1),
    "nor have bare pods": ([*pods("web", "n1 n2", owner=""), ONE_MAY_GO], 1),
    "nor this owner, says the status": (
        [*WEB, with_fields(ONE_MAY_GO, "status", conditions=[{"reason": "SyncFailed"}])],
        1,
    ),
    "only the status knows of a missing pod": (
        [*WEB, with_fields(ONE_MAY_GO, "status", expectedPods=3)],
        1,
    ),
    "a member is on its way back": (
        [MEMBERS[0], with_fields(MEMBERS[1], "metadata", **GOES), budget("web", minAvailable=1)],
        0,
    ),
    "the only pod crashes": ([ILL[0], ONE_MAY_GO], 1),
    "no budget holds a pod that has not started": (
        [with_fields(ILL[0], "status", phase="Pending"), ONE_MAY_GO, budget("web", "too")],
        0,
    ),
    "the surge pod of a stuck rollout": (
        [*WEB, ILL[2], workload("Deployment", replicas=2), ONE_MAY_GO],
        0,
    ),
    "a terminating pod gives its room": (
        [WEB[0], with_fields(pods("log", "n2", 4)[0], "metadata", **GOES)],
        0,
    ),
    "the successor of an unready pod frees no budget": (
        [ILL[0], *pods("web", "n1 n1 n2")[1:], ONE_MAY_GO],
        1,
    ),
    "nor does it use one": (
        [ILL[0], *pods("web", "n1 n1 n1")[1:], budget("web", maxUnavailable=2)],
        0,
    ),
    "a daemon is yet to come": (
        [*pods("web", "n1", owner="DaemonSet"), workload("DaemonSet"), *pods("db", "n1 n2", 2)],
        1,
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", DRAINS)
def test_feasible_and_whatif_agree_on_whether_a_drain_completes(says: Says, case: str) -> None:
    says(FEASIBLE, *DRAINS[case])
    says(WHATIF, *DRAINS[case])


@pytest.mark.parametrize("size", [0, LARGE_DUMP_CHARS])
def test_ephemeral_containers_and_unread_fields_are_not_errors(says: Says, size: int) -> None:
    debugged = with_fields(WEB[0], "spec", ephemeralContainers=[{"name": "debug", "image": "sh"}])
    cut_down = with_fields(WEB[1], "spec", containers=[{"name": "a"}])
    says(
        FEASIBLE, [debugged, cut_down, with_fields(node("n3"), "status", brandNew=1)], 0, size=size
    )
    says(FEASIBLE, [with_fields(node("n3"), "status", alocatable={})], 2, "did you mean", size)


@pytest.mark.parametrize("change", [{"cpu": 4}, {"on": "n1"}])
def test_replacement_pod_comes_from_the_template(says: Says, change: Any) -> None:
    items = [*MEMBERS, workload("StatefulSet", replicas=2, **change)]
    says(FEASIBLE, items, 3, "not evaluated: replacement pods whose template")
    says(WHATIF, items, 1, "cannot schedule 1 pod")


def test_the_pods_of_a_lost_node_may_preempt(says: Says) -> None:
    items = [*pods("db", "n1", 3, priority=9), *pods("agent", "n2", 3, "DaemonSet")]
    says("feasible {} --lose 1", items, 1)
    says("feasible {} --lose 1 --preempt", items, 0, "any 1 node, with preemption")
    says(
        "feasible {} --drain n1 --preempt", items, 2, "cannot be combined with --drain or --rollout"
    )


@pytest.mark.parametrize(("cpu", "suspend", "code"), [(3, False, 0), (4, False, 3), (4, True, 0)])
def test_feasible_checks_capacity_for_the_next_cron_job_run(
    says: Says, cpu: int, suspend: bool, code: int
) -> None:
    pod = pods("backup", "-", cpu, restartPolicy="Never")[0]["spec"]
    job = {"spec": {"template": {"spec": pod}}}
    spec = {"schedule": "0 3 * * *", "suspend": suspend, "jobTemplate": job}
    words = "CronJob backup" if code else "one Job at a time"
    says("feasible {}", [*WEB, object_json("CronJob", "backup", "batch", spec=spec)], code, words)


def test_added_replicas_come_from_the_template(says: Says) -> None:
    says("whatif scale web=3 {}", [*WEB, workload("Deployment", 4, replicas=2)], 1, "cpu 4")


@pytest.mark.slow
def test_exceeded_quota_admits_no_replacement_pod(says: Says) -> None:
    three = pods("web", "n1 n1 n2")
    full, overdrawn = (object_json("ResourceQuota", "q", spec={"hard": {"pods": n}}) for n in "32")
    says(WHATIF, [*three, full], 0)
    says(WHATIF, [*three, overdrawn], 1, "2 evictions, 1 pod pending")


@pytest.mark.slow
def test_new_node_gets_the_daemon_pod_that_did_not_fit_the_old_one(says: Says) -> None:
    items = [*pods("web", "n1", owner="DaemonSet"), workload("DaemonSet"), *pods("db", "n2", 4)]
    says("whatif upgrade --surge 1 {}", items, 1, "cannot schedule 1 pod of ReplicaSet default/db")


RESIZED = with_fields(WEB[0], "status", conditions=[{"type": "PodResizePending", "status": "True"}])
TWO_CONTAINERS = with_fields(WEB[0], "spec", containers=[{"name": "a"}, {"name": "proxy"}])


@pytest.mark.parametrize(
    ("command", "items", "words"),
    [
        (
            FEASIBLE,
            [with_fields(WEB[1], "metadata", **GOES)],
            "terminating pods finish terminating in time",
        ),
        (
            "feasible {}",
            [with_fields(WEB[1], "metadata", **GOES)],
            "Terminating pods still use node capacity",
        ),
        (FEASIBLE, [workload("Deployment"), ONE_MAY_GO], "need no eviction"),
        (FEASIBLE, [ILL[0], WEB[1], ONE_MAY_GO], "their replacements stay unready"),
        (FEASIBLE, [RESIZED], "keeps its size if it is replaced"),
        ("feasible {} --rollout", [TWO_CONTAINERS, workload("Deployment")], "were injected"),
        (WHATIF, [TWO_CONTAINERS], "pods have no resource requests"),
        (
            WHATIF,
            [*WEB, with_fields(node("n3"), "status", allocatable={"memory": "1"})],
            "a node without cpu",
        ),
        (WHATIF, [], "the nodes are empty"),
        (WHATIF, with_disk("db", "n1 n1"), "(Multi-Attach error): default/db"),
        ("whatif lose 1 {}", MEMBERS, "only after the lost Node is deleted"),
    ],
)
def test_suspicious_dump_content_is_reported(
    says: Says, command: str, items: list[Any], words: str
) -> None:
    says(command, items, 0, words)


def test_remedy_names_the_node_loss_it_was_simulated_for(says: Says) -> None:
    says("whatif lose 1 {}", pods("db", "n1 n2", 3), 1, "like n1, for the loss of n1")


@pytest.fixture
def as_if_large(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("wavetank.checks.whatif.node_loss.MAX_MOVES_WITHOUT_SOLVER", 0)
    monkeypatch.setattr("wavetank.checks.whatif.node_loss.CASES_BEFORE_SOLVER", 1)


@pytest.mark.parametrize("lose", ["1", "kubernetes.io/hostname"])
def test_node_loss_can_fail_although_every_pod_fits(
    says: Says, as_if_large: None, lose: str
) -> None:
    first = pods("web", "n1", owner="StatefulSet", ready=False)
    items = [*first, MEMBERS[1], workload("StatefulSet", replicas=2)]
    says(f"whatif lose {lose} {{}}", items, 1, "OrderedReady")


@pytest.mark.parametrize(
    ("answer", "code", "words"),
    [("Refusal(('not here',))", 1, "1 not here"), ("False", 2, "mine.py:2: plugin Mine: filter")],
)
def test_scheduler_plugin_is_consulted_for_each_node_loss(
    wavetank: Any, as_if_large: None, tmp_path: Path, answer: str, code: int, words: str
) -> None:
    (path := tmp_path / "mine.py").write_text(
        "from wavetank import Plugin, Refusal, add_plugin\n"
        f"add_plugin(Plugin('Mine', filter=lambda p, n, s: {answer} if n.name == 'n1' else None))"
    )
    done = wavetank("whatif", "lose", "1", "-", "--with", str(path), text=dump_json(WEB))
    assert done.returncode == code and words in done.stdout + done.stderr
