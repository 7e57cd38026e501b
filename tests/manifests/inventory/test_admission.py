"""``whatif``, ``feasible`` and ``check`` on LimitRanges, quotas and classes."""

import json

import pytest

from tests.checks.whatif.dumps import (
    app_selector,
    budget,
    cluster,
    decode_items,
    node,
    object_json,
    pods,
    run_whatif,
    stateful_set_objects,
    zonal_storage_class,
)
from wavetank.checks.rules.budgets import check_budgets
from wavetank.checks.rules.quotas import check_quotas
from wavetank.cli import main
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.admission import AdmissionPolicy

NODES = node("n1", cpu=8), node("n2", cpu=8, zone="b")


def limit_range(kind="Container", **item):
    return object_json("LimitRange", "limits", spec={"limits": [{"type": kind, **item}]})


def quota(hard, **spec):
    return object_json("ResourceQuota", "q", spec={"hard": hard, **spec})


def container(name="a", **resources):
    return {"name": name, "image": name, "resources": {k: {"cpu": v} for k, v in resources.items()}}


def deployment(replicas, *containers, name="web", strategy=None, **pod):
    spec = {"containers": list(containers or [container()]), **pod}
    template = {"metadata": {"labels": {"app": name}}, "spec": spec}
    spec = {"replicas": replicas, "selector": app_selector(name), "template": template}
    return object_json(
        "Deployment", name, "apps", spec=spec | ({"strategy": strategy} if strategy else {})
    )


def running_pods(on, *containers, **spec):
    spec["containers"] = list(containers or [container()])
    return [pod | {"spec": pod["spec"] | spec} for pod in pods("web", on)]


@pytest.fixture
def run(tmp_path, capsys):
    """``run(command, *objects)`` returns the exit code and the output of the command."""

    def run(command, *objects):
        path = tmp_path / "cluster.json"
        path.write_text(
            json.dumps({"apiVersion": "v1", "kind": "List", "items": [*NODES, *objects]})
        )
        code = main([word.format(path) for word in command.split()])
        return code, " ".join(capsys.readouterr().out.split())

    return run


DEFAULTS = limit_range(default={"cpu": "500m"}, defaultRequest={"cpu": "100m"})
MAXIMUM = limit_range(max={"cpu": "500m"})
REJECTED = {
    "a default limit counts against a quota": (
        [DEFAULTS, quota({"limits.cpu": "1"})], [container()], 2, "limits.cpu",
    ),
    "above the maximum": ([MAXIMUM], [container(limits="1")], 0, "maximum cpu usage per Container"),
    "below the minimum": (
        [limit_range(min={"cpu": "200m"})], [container(requests="100m")], 0, "minimum cpu usage",
    ),
    "above the ratio": (
        [limit_range(maxLimitRequestRatio={"cpu": "2"})],
        [container(requests="100m", limits="1")], 0, "ratio",
    ),
    "above the maximum of a pod": (
        [limit_range("Pod", max={"cpu": "1"})],
        [container("a", limits="600m"), container("b", limits="600m")], 0, "per Pod",
    ),
    "a request above the default limit": (
        [DEFAULTS], [container(requests="700m")], 0, "than its limit of 500m",
    ),
    "no limit under a quota of limits": (
        [quota({"limits.cpu": "9"})], [container(requests="1")], 0, "must specify limits.cpu",
    ),
    "a scoped quota": ([quota({"pods": "3"}, scopes=["BestEffort"])], [container()], 3, "pods"),
    "no ReplicaSet": ([quota({"count/replicasets.apps": "0"})], [container()], 0, "replicasets"),
}  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("case", REJECTED)
def test_pods_rejected_by_admission_are_reported(case, run):
    policy, containers, admitted, reason = REJECTED[case]
    code, output = run("whatif scale {} web=4", *policy, deployment(2, *containers))
    assert code == 1 and f"{admitted} of 4 replicas ready" in output and reason in output
    code, output = run("feasible {}", *policy, deployment(4, *containers))
    assert code == 1 and f"rejects {4 - admitted} pod" in output and reason in output


def test_a_request_defaults_to_its_limit_before_a_limit_range_applies():
    items = [
        *NODES,
        DEFAULTS,
        quota({"requests.cpu": "1"}),
        deployment(1, container(limits="500m")),
    ]
    assert run_whatif("scale web=4", cluster(*items)).figures == "2 of 4 replicas ready"


def test_claims_count_against_a_quota():
    items = [
        *NODES,
        zonal_storage_class(),
        *stateful_set_objects("db", "n1 n2"),
        quota({"requests.storage": "3Gi"}),
    ]
    answer = run_whatif("scale db=5", cluster(*items))
    assert answer.figures == "3 of 5 replicas ready"
    assert (
        answer.problems[0].why
        == "requests.storage: limited to 3Gi, used 2Gi, requested per pod 1Gi"
    )


def test_a_scale_down_frees_quota_for_a_scale_up():
    items = [*NODES, deployment(3), deployment(1, name="api"), quota({"pods": "4"})]
    assert run_whatif("scale api=3 web=1", cluster(*items)).verdict == "works"
    assert run_whatif("scale api=4 web=1", cluster(*items)).verdict == "fails"


def test_a_missing_class_is_an_assumption(run):
    code, output = run("whatif scale {} web=3", DEFAULTS, deployment(1, priorityClassName="gold"))
    assert code == 0 and "a PriorityClass missing from the input" in output


def test_a_helm_test_pod_uses_no_quota(run):
    hook = {"annotations": {"helm.sh/hook": "test"}}
    pod = object_json("Pod", "test", metadata=hook, spec={"containers": [container()]})
    items = pod, deployment(2), quota({"pods": "2"})
    assert run("whatif scale {} web=2", *items)[0] == run("feasible {}", *items)[0] == 0


def test_a_dump_without_its_limit_range_has_the_defaults_in_its_pods(run):
    items = deployment(2), *running_pods("n1 n2", container(limits="1")), quota({"limits.cpu": "3"})
    assert run("feasible {} --rollout", *items)[0] == run("whatif scale {} web=3", *items)[0] == 0
    assert run("whatif scale {} web=4", *items)[0] == 1


def test_a_live_workload_keeps_the_pods_that_the_dump_omits():
    web = deployment(4, container(limits="1")) | {"status": {"replicas": 4}}
    web["metadata"]["uid"] = "web"
    assert run_whatif("drain n1", cluster(*NODES, MAXIMUM, web)).verdict == "fails"


NOT_REPLACED = {
    "above a later maximum": [MAXIMUM, *running_pods("n1 n2", container(limits="1"))],
    "an init container above it": [
        MAXIMUM,
        *running_pods(
            "n1 n2", container(limits="100m"), initContainers=[container("i", limits="1")]
        ),
    ],
    "a request above a later default limit": [
        DEFAULTS,
        *running_pods("n1 n2", container(requests="1")),
    ],
    "later defaults exceed the quota": [
        DEFAULTS,
        quota({"limits.cpu": "700m"}),
        *running_pods("n1 n1"),
    ],
}


@pytest.mark.slow
@pytest.mark.parametrize("case", NOT_REPLACED)
@pytest.mark.parametrize(
    "command",
    [
        "whatif drain n1 {} --no-save",
        "whatif upgrade {} --no-save",
        "whatif upgrade {} --plan-only",
        "whatif lose 1 {}",
        "feasible {} --drain n1",
        "feasible {} --lose 1",
        "feasible {} --lose zone",
    ],
)
def test_rejected_replacement_pods_are_reported(case, command, run):
    code, output = run(command, *NOT_REPLACED[case])
    assert code == 1 and ("cannot be created" in output or "rejects the replacement" in output)


@pytest.mark.slow
def test_a_rejected_replacement_has_a_trace(run, tmp_path):
    items = NOT_REPLACED["an init container above it"]
    assert "replay it" in run(f"whatif drain n1 {{}} --save {tmp_path}", *items)[1]


def test_admitted_init_containers_run_beside_a_rejected_workload():
    """Only n2 has a pod that is rejected, so the LimitRange is in the run that drains n1."""
    spec = {"initContainers": [container("i", limits="400m")], "overhead": {"cpu": "400m"}}
    web = running_pods(
        "n1 n1", container("a", limits="400m"), container("b", limits="400m"), **spec
    )
    items = [*NODES, MAXIMUM, *web, budget("web", maxUnavailable=1), *pods("db", "n2", 1)]
    assert run_whatif("drain n1", cluster(*items)).verdict == "works"


@pytest.mark.slow
def test_a_replacement_gets_the_present_defaults(run):
    old = running_pods("n1 n2", container(requests="1", limits="1"))
    assert run("whatif drain n1 {} --no-save", MAXIMUM, deployment(2), *old)[0] == 0
    large = limit_range(default={"cpu": "8"})
    code, output = run("whatif drain n1 {} --no-save", large, deployment(2), *old)
    assert code == 1 and "Insufficient cpu" in output
    code, output = run("feasible {} --drain n1", large, deployment(2), *old)
    assert code == 3 and "whose requests a LimitRange increases" in output


@pytest.mark.parametrize(("unavailable", "code"), [(0, 1), (1, 0)])
def test_a_rollout_needs_quota_for_its_surge(unavailable, code, run):
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": unavailable}}
    web = deployment(2, strategy=strategy)
    assert run("feasible {} --rollout", web, quota({"pods": "2"}))[0] == code


def test_a_cron_job_beyond_the_quota_leaves_feasible_undecided(run):
    template = {"spec": {"containers": [container()], "restartPolicy": "Never"}}
    spec = {"schedule": "0 * * * *", "jobTemplate": {"spec": {"template": template}}}
    items = (
        deployment(2),
        object_json("CronJob", "backup", "batch", spec=spec),
        quota({"pods": "2"}),
    )
    code, output = run("feasible {}", *items)
    assert code == 3 and "rejects 1 pod of CronJob backup" in output


@pytest.mark.slow
def test_admission_runs_once_for_each_template(monkeypatch):
    calls, create = [], AdmissionPolicy.create
    monkeypatch.setattr(
        AdmissionPolicy, "create", lambda *args: calls.append(args) or create(*args)
    )
    base = cluster(*NODES, DEFAULTS, quota({"pods": "100"}), deployment(1))
    assert run_whatif("scale web=200", base).figures == "100 of 200 replicas ready"
    assert len(calls) < 20


def findings(check, *items):
    return [cause.story[0] for cause in check(Manifests(decode_items(*items)))]


def test_check_counts_default_limits_and_scopes():
    (finding,) = findings(check_quotas, DEFAULTS, quota({"limits.cpu": "1"}), deployment(4))
    assert "caps limits.cpu at 1, but Deployment web needs 2" in finding
    for scope, count in (("BestEffort", 1), ("NotBestEffort", 0)):
        scoped = quota({"pods": "1"}, scopes=[scope])
        assert len(findings(check_quotas, scoped, deployment(2))) == count


def test_check_reports_a_rejected_pod_manifest():
    pod = object_json("Pod", "debug", spec={"containers": [container(limits="1")]})
    (finding,) = findings(check_quotas, MAXIMUM, pod)
    assert "rejects Pod debug: maximum cpu usage" in finding


def test_a_percentage_budget_blocks_drains_after_a_scale_down():
    items = [*NODES, deployment(5), budget("web", minAvailable="60%")]
    assert not findings(check_budgets, *items)
    assert (
        "(minAvailable 60%) blocks drains" in run_whatif("scale web=2", cluster(*items)).warnings[0]
    )
