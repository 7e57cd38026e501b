"""The ids of findings about dumps, webhooks and upgrades are stable, and hide no other cause."""

import json
from pathlib import Path

import pytest

from tests.checks.git_inputs import write_files
from tests.checks.small_inputs import (
    as_text,
    container,
    job,
    node,
    obj,
    service,
    workload,
)
from tests.checks.test_refined_triggers import MAX_CPU, failing, validated_by
from tests.checks.test_triggers import WEB, A, sized, triggers_of
from tests.checks.test_triggers import check as check
from tests.checks.test_triggers import only_type as only_type
from tests.checks.test_triggers import results as results
from wavetank.cli import main

pytestmark = pytest.mark.slow


FAILING = "containers-failing"


def controlled(child, kind, name):
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": name, "uid": name, "controller": True}
    child["metadata"]["ownerReferences"] = [owner]
    return child


def failing_pod(name, reason="CrashLoopBackOff", kind="ReplicaSet"):
    owner = name.rpartition("-")[0]
    pod = controlled(failing(reason)[1], kind, owner)
    labels = {"app": "web", "pod-template-hash": owner.rpartition("-")[2]}
    pod["metadata"] |= {"name": name, "labels": labels}
    return pod


def failing_run(name):
    run = controlled(job() | {"metadata": {"name": name, "uid": name}}, "CronJob", "run")
    return [job(cron={}), run, failing_pod(f"{name}-x", kind="Job")]


def gated_pod(name):
    pod = failing_pod(name)
    pod["spec"]["readinessGates"] = [{"conditionType": "example.com/open"}]
    pod["status"] = {"conditions": [{"type": "ContainersReady", "status": "True"}]}
    return pod


@pytest.mark.parametrize(
    ("first", "second", "stable_id"),
    [
        (
            [failing_pod("web-1-a", "ErrImagePull")],
            [failing_pod("web-2-b", "ImagePullBackOff"), failing_pod("web-2-c", "ErrImagePull")],
            f"{FAILING}={WEB}#container main ImagePullBackOff",
        ),
        (
            failing_run("run-1"),
            failing_run("run-2"),
            f"{FAILING}=CronJob default/run#container main CrashLoopBackOff",
        ),
        (
            [gated_pod("web-1-a")],
            [gated_pod("web-2-b")],
            f"readiness-gate-closed={WEB}#example.com/open",
        ),
    ],
)
def test_id_is_the_same_in_the_next_dump(check, first, second, stable_id):
    type_id = stable_id.partition("=")[0]
    for pods in (first, second):
        assert [e["stable_id"] for e in check([A, *pods]) if e["id"] == type_id] == [stable_id]
    assert not triggers_of(type_id, check([A, *second], f"--accept={stable_id}"))
    by_pod = f"--accept={type_id}=Pod default/{first[-1]['metadata']['name']}"
    assert not triggers_of(type_id, check([A, *first], by_pod))
    assert triggers_of(type_id, check([A, *second], by_pod))


def test_static_pod_keeps_its_own_name(check):
    (found,) = (e for e in check([A, failing_pod("a-etcd", kind="Node")]) if e["id"] == FAILING)
    assert found["about"] == "Pod default/a-etcd"


def test_failing_container_hides_no_startup_failure_of_another_workload(check):
    def about(*others):
        found = check([node("a", "8"), workload(), failing_pod("web-1-a"), *others])
        return {(each["id"], each["about"]) for each in found if each["severity"] == "error"}

    assert about(workload(name="same-image")) == {(FAILING, "Pod default/web-1-a")}
    rejected = sized("2", name="db")
    assert about(MAX_CPU, rejected) == {
        (FAILING, "Pod default/web-1-a"),
        ("pods-rejected", "Deployment default/db"),
    }


NO_BACKEND = "webhook-no-backend"


def calling_absent(**services):
    *_, configuration = validated_by(*services)
    for hook, name in zip(configuration["webhooks"], services.values(), strict=True):
        hook["clientConfig"] = {"service": {"namespace": "hooks", "name": name}}
    return [workload(name="api"), workload(), configuration]


@pytest.mark.costly
def test_webhooks_without_a_backend_have_an_id_for_each_service(check):
    both = calling_absent(a="x", b="y", c="y")
    assert triggers_of(NO_BACKEND, check(both)) == ["Service hooks/x", "Service hooks/y"]
    check(calling_absent(a="x"), "--write-accepted")
    assert triggers_of(NO_BACKEND, check(both)) == ["Service hooks/y"]
    check(both, "--write-accepted")
    assert not triggers_of(NO_BACKEND, check(calling_absent(b="y", c="y")))
    assert triggers_of(NO_BACKEND, check(calling_absent(a="x", b="z"))) == ["Service hooks/z"]


@pytest.mark.costly
def test_entries_for_merged_webhooks_still_accept_and_are_in_use(check, capsys):
    names = ("ValidatingWebhookConfiguration hooks", "webhook b.example.com", WEB)
    entries = [{"id": NO_BACKEND, "object": e, "trigger": "Service hooks/x"} for e in names]
    write_files({".wavetank.yaml": json.dumps({"version": 3, "accept": entries})})
    assert not triggers_of(NO_BACKEND, check(calling_absent(a="x", b="y")))
    main(["check", "all.yaml", "--format=json", "--no-save", "--steps=1"])
    assert json.loads(capsys.readouterr().out)["unused_acceptances"] == []


def listening(*targets):
    ports = [{"name": f"p{n}", "port": n, "targetPort": e} for n, e in enumerate(targets, 80)]
    pods = container(ports=[{"containerPort": each} for each in targets])
    return [workload(pods, replicas=2), service(ports=ports)]


def selecting(*labels):
    added, web = dict.fromkeys(labels, "x"), workload(replicas=2)
    web["spec"]["template"]["metadata"]["labels"] |= added
    return [web, service(selector={"app": "web"} | added)]


def hooked(*needs):
    """A pre-upgrade hook needs these ConfigMaps, or keys of the one that the old version has."""
    keys = [each.removeprefix("settings.") for each in needs if "." in each]
    names = [each for each in needs if "." not in each]
    refs = ({"configMapKeyRef": {"name": "settings", "key": key}} for key in keys)
    env = [{"name": f"V{n}", "valueFrom": ref} for n, ref in enumerate(refs)]
    hook = job(container(env=env, envFrom=[{"configMapRef": {"name": each}} for each in names]))
    hook["metadata"]["annotations"] = {"helm.sh/hook": "pre-upgrade"}
    settings = obj("ConfigMap", "settings", data=dict.fromkeys(("old", *keys), "1"))
    return [hook, settings, *(obj("ConfigMap", each) for each in names)]


def renamed_to(name, objects):
    return [objects[0] | {"metadata": {"name": name}}, *objects[1:]]


@pytest.mark.parametrize(
    ("type_id", "running", "old", "new", "trigger", "earlier"),
    [
        (
            "upgrade-outage",
            listening(1, 2),
            listening(3, 2),
            listening(3, 4),
            "port 81/TCP",
            "#spec.ports",
        ),
        (
            "upgrade-outage",
            selecting(),
            selecting("a"),
            selecting(*"ab"),
            "label b",
            "#spec.selector",
        ),
        (
            "upgrade-outage",
            listening(1, 2),
            listening(3, 2),
            renamed_to("next", listening(3, 2)),
            f"deletion of {WEB}",
            "",
        ),
        ("upgrade-hook-stuck", hooked(), hooked("a"), hooked(*"ab"), "ConfigMap default/b", ""),
        (
            "upgrade-hook-stuck",
            hooked(),
            hooked("settings.a"),
            hooked("settings.a", "settings.b"),
            "ConfigMap default/settings key b",
            "",
        ),
    ],
)
@pytest.mark.usefixtures("only_type")
def test_second_cause_in_an_upgrade_is_new(check, type_id, running, old, new, trigger, earlier):
    write_files({"running.yaml": as_text(running)})
    flags = "--from=running.yaml", "--apply-with=helm"
    check(old, *flags, "--write-accepted")
    assert type_id in Path(".wavetank.yaml").read_text()
    assert not triggers_of(type_id, check(old, *flags))
    assert triggers_of(type_id, check(new, *flags)) == [trigger]
    Path(".wavetank.yaml").unlink()
    assert not triggers_of(type_id, check(new, *flags, f"--accept={type_id}=*{earlier}"))


@pytest.mark.costly
def test_hook_deadlock_hides_only_the_objects_that_it_names(check):
    def stuck(*needs):
        objects = hooked(*needs)
        objects[0]["metadata"]["annotations"] = {"helm.sh/hook": "pre-install,pre-upgrade"}
        objects[1]["metadata"]["annotations"] = {
            "helm.sh/hook": "pre-install",
            "helm.sh/hook-weight": "-1",
        }
        found = check(objects, "--from=running.yaml", "--apply-with=helm")
        assert triggers_of("helm-hook-deadlock", found) == ["ConfigMap default/a"]
        return triggers_of("upgrade-hook-stuck", found)

    write_files({"running.yaml": as_text(hooked())})
    assert not stuck("a")
    assert stuck("a", "settings.b") == ["ConfigMap default/a, ConfigMap default/settings key b"]


@pytest.mark.costly
def test_deleted_object_hides_no_stalled_rollout_of_another_workload(check):
    reader = workload(container(envFrom=[{"configMapRef": {"name": "settings"}}]), name="reader")
    write_files(
        {"running.yaml": as_text([A, sized("1500m"), reader, obj("ConfigMap", "settings")])}
    )
    reader["spec"]["template"]["spec"]["containers"][0]["image"] = "example/main:2"
    found = check([A, sized("900m"), reader], "--from=running.yaml", "--apply-with=helm")
    assert triggers_of("upgrade-removes-used-object", found) == ["deletion"]
    assert [each["about"] for each in found if each["id"] == "upgrade-stalls"] == [WEB]
