"""What a dump's statuses, Events and PodMetrics say about containers that run now."""

import json

import pytest

from tests.checks.small_inputs import as_text, container, findings, node, obj, service, workload
from wavetank.checks.answer_table import AnswerTable
from wavetank.checks.options import CheckOptions
from wavetank.checks.rules.cluster_health import check_cluster_health
from wavetank.checks.rules.container_history import DAY, HOUR, check_container_history
from wavetank.checks.runner import check_manifests
from wavetank.checks.starter_tests import format_test_file
from wavetank.engine.answers import Question
from wavetank.engine.questions import answer_questions
from wavetank.manifests.data_paths import walk_values
from wavetank.manifests.fixes.edits import with_value_at_path
from wavetank.manifests.read import read_manifests_text
from wavetank.model.api.times import format_time

NOW = 1_780_000_000
HTTP = {"httpGet": {"path": "/", "port": 80}}
PROBED = {"readinessProbe": HTTP | {"periodSeconds": 2}, "livenessProbe": HTTP}
MAIN = container(**PROBED, resources={"limits": {"memory": "256Mi"}})
SLOW = container(**PROBED | {"livenessProbe": HTTP | {"initialDelaySeconds": 60}})

TIMEOUT = "probe failed: Get http://10.0.0.1/: context deadline exceeded"
REFUSED = "probe failed: dial tcp 10.0.0.1:80: connect: connection refused"


def ago(seconds):
    return format_time(NOW - seconds)


def pod(main=MAIN, *, app="web", age=2 * DAY, started=HOUR, startup=3, restarts=0, **fields):
    """A running pod. ``reason``, ``code`` and ``lasted`` describe its container's last run."""
    last = {
        "reason": fields.pop("reason", "Error"),
        "exitCode": fields.pop("code", 1),
        "startedAt": ago(started + fields.pop("lasted", HOUR)),
        "finishedAt": ago(started),
    }
    status = {
        "name": "main",
        "image": main["image"],
        "imageID": "",
        "ready": True,
        "restartCount": restarts,
        "state": fields.pop("state", {"running": {"startedAt": ago(started)}}),
        "lastState": {"terminated": last} if restarts else {},
    }
    ready = {"type": "Ready", "status": "True", "lastTransitionTime": ago(started - startup)}
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": f"{app}-abc", "uid": "rs"}
    found = obj(
        "Pod",
        f"{app}-abc-1",
        spec={"containers": [main], "nodeName": "n1", **fields},
        status={"phase": "Running", "conditions": [ready], "containerStatuses": [status]},
    )
    found["metadata"] |= {
        "uid": "pod",
        "creationTimestamp": ago(age),
        "labels": {"app": app, "pod-template-hash": "abc"},
        "ownerReferences": [owner | {"controller": True}],
    }
    return found


def ready_node(since=90 * DAY):
    found = node("n1")
    times = {"lastHeartbeatTime": ago(0), "lastTransitionTime": ago(since)}
    found["status"]["conditions"] = [{"type": "Ready", "status": "True", **times}]
    return found


def event(message, count=40, first=3 * HOUR, last=60, uid="pod"):
    about = {"kind": "Pod", "name": "web-abc-1", "namespace": "default", "uid": uid}
    found = obj("Event", "e", reason="Unhealthy", message=message, count=count)
    found["metadata"] |= {"uid": "e", "resourceVersion": "1"}
    return found | {
        "involvedObject": about | {"fieldPath": "spec.containers{main}"},
        "firstTimestamp": ago(first),
        "lastTimestamp": ago(last),
    }


def new_style_event(message):
    old = event(message)
    return {
        "apiVersion": "events.k8s.io/v1",
        "kind": "Event",
        "metadata": old["metadata"],
        "regarding": old["involvedObject"],
        "reason": "Unhealthy",
        "note": message,
        "series": {"count": 40, "lastObservedTime": ago(60).replace("Z", ".000000Z")},
    }


def metrics(memory):
    usage = [{"name": "main", "usage": {"cpu": "1m", "memory": memory}}]
    found = obj("PodMetrics", "web-abc-1", timestamp=ago(0), containers=usage)
    return found | {"apiVersion": "metrics.k8s.io/v1beta1"}


def dump(running, *others):
    """Complete a dump with the pod's Deployment and node, unless ``others`` has such a kind."""
    kinds = {each["kind"] for each in others}
    defaults = workload(*running["spec"]["containers"]), ready_node()
    return [running, *others, *(each for each in defaults if each["kind"] not in kinds)]


def read(objects):
    return read_manifests_text([("dump.yaml", as_text(objects))], keep_going=True)


def history(*objects):
    return list(check_container_history(read(dump(*objects))))


OOM = {"reason": "OOMKilled", "code": 137}
BACK_OFF = {"waiting": {"reason": "CrashLoopBackOff"}}

SYMPTOMS = {
    "OOM kills": (
        [pod(restarts=31, **OOM), metrics("250Mi")],
        "containers-restarting",
        "has had 31 restarts, and last terminated with OOMKilled",
        "a memory limit of 512Mi",
    ),
    "liveness kills": (
        [pod(restarts=2, code=137), event(f"Liveness {TIMEOUT}")],
        "containers-restarting",
        "exit code 137; Events show that its liveness probe times out (40 times)",
        "timeoutSeconds: 5",
    ),
    "kills during the start": (
        [pod(restarts=6, code=143, lasted=30)],
        "containers-restarting",
        "soon after the 20 s that its probe allows",
        "add a startupProbe",
    ),
    "readiness timeouts": (
        [pod(), new_style_event(f"Readiness {TIMEOUT}")],
        "probe-failing",
        "its readiness probe times out (40 times)",
        "timeoutSeconds: 5",
    ),
    "probe behind a crash loop": (
        [pod(restarts=9, code=137, state=BACK_OFF), event(f"Liveness {TIMEOUT}")],
        "probe-failing",
        "is down",
        "timeoutSeconds: 5",
    ),
    "memory": (
        [pod(), metrics("258048Ki")],
        "memory-near-limit",
        "uses 252Mi of its memory limit of 256Mi",
        "a memory limit of 512Mi",
    ),
    "limit from a LimitRange": (
        [pod(), metrics("250Mi"), workload(container(**PROBED))],
        "memory-near-limit",
        "uses 250Mi",
        "a memory limit of 512Mi",
    ),
    "injected container": (
        [pod(), metrics("250Mi"), workload(container("other"))],
        "memory-near-limit",
        "of Deployment default/web",
        "a memory limit of 512Mi",
    ),
    "slow start": (
        [pod(SLOW, startup=78)],
        "start-near-probe-limit",
        "ready after 78 s, and its liveness probe restarts it if it needs over 80 s",
        "add a startupProbe",
    ),
}


@pytest.mark.parametrize("name", SYMPTOMS)
def test_symptom_is_one_warning_with_its_evidence(name):
    objects, type_id, evidence, fix = SYMPTOMS[name]
    (found,) = history(*objects)
    assert (found.type.id, found.weight.value) == (type_id, "warning")
    assert evidence in found.story[0]
    assert fix in found.suggestion


@pytest.mark.slow
@pytest.mark.parametrize("name", [each for each in SYMPTOMS if each != "probe behind a crash loop"])
def test_fix_is_tried_in_a_simulation(name):
    objects, type_id, _, _ = SYMPTOMS[name]
    found = findings(*dump(*objects))[type_id]
    assert found.verified
    assert found.verification[0].startswith("tried: ")


def events(*messages_and_counts):
    found = [event(message, count, first=600) for message, count in messages_and_counts]
    for number, each in enumerate(found):
        each["metadata"] |= {"name": f"e{number}", "uid": f"e{number}"}
    return found


def test_the_events_of_a_probe_are_added_up():
    single = [(f"Liveness probe failed: check {number}", 1) for number in range(9)]
    combined = "(combined from similar events): Liveness probe failed: check 300"
    (found,) = history(pod(), *events(*single, (combined, 290)))
    assert "its liveness probe fails (299 times)" in found.story[0]
    wordings = [(f"Readiness {TIMEOUT} {number}", 9) for number in range(4)]
    (found,) = history(pod(), *events(*wordings, (f"Liveness {REFUSED}", 2)))
    assert "its readiness probe times out (36 times)" in found.story[0]


@pytest.mark.parametrize("fields", [{"started": 10}, {"state": BACK_OFF}])
def test_a_probe_that_never_passes_is_not_taken_for_a_slow_start(fields):
    killed = pod(restarts=400, code=137, lasted=30, **fields)
    (found,) = history(killed, event(f"Liveness {REFUSED}", count=1200))
    assert "the probe never passed in that run" in found.story[0]
    assert "a slow start is only one possible cause" in found.suggestion
    assert not found.fixes


def test_a_slow_start_is_a_note_if_the_liveness_probe_checks_something_else():
    alive = {"exec": {"command": ["alive"]}, "initialDelaySeconds": 60}
    (found,) = history(pod(container(**PROBED | {"livenessProbe": alive}), startup=78))
    assert found.weight.value == "note"
    assert "checks something else" in found.story[0]


def test_a_reboot_of_another_node_excuses_nothing():
    lost = pod(app="dns", restarts=1, reason="Unknown", code=255, nodeName="n2")
    (found,) = history(pod(restarts=9), lost)
    assert "has had 9 restarts" in found.story[0]


@pytest.mark.parametrize(
    ("condition", "status", "problem"),
    [
        ("EtcdIsVoter", "True", None),
        ("NetworkingReady", "True", None),
        ("KernelDeadlock", "False", None),
        ("NetworkingReady", "False", "Node n1 has NetworkingReady=False"),
        ("KubeletUnhealthy", "True", "Node n1 has KubeletUnhealthy"),
        ("DiskPressure", "True", "Node n1 has DiskPressure"),
    ],
)
def test_only_a_bad_node_condition_is_reported(condition, status, problem):
    found = ready_node()
    found["status"]["conditions"].append({"type": condition, "status": status})
    stories = [each.story[0] for each in check_cluster_health(read([found]))]
    assert stories == ([problem] if problem else [])


def test_crash_of_unknown_cause_gets_no_edit():
    (found,) = history(pod(restarts=12))
    assert "12 restarts, and last terminated with exit code 1" in found.story[0]
    assert "kubectl logs" in found.suggestion
    assert not found.fixes


def test_output_of_a_probe_is_not_quoted():
    (found,) = history(pod(), event("Readiness probe failed: wrong password hunter2"))
    assert "hunter2" not in repr(found)


HEALTHY = {
    "few restarts": [pod(restarts=3)],
    "old restarts": [pod(restarts=31, age=60 * DAY, started=3 * DAY)],
    "old OOM kill": [pod(restarts=1, age=60 * DAY, started=20 * DAY, **OOM)],
    "rare restarts": [pod(restarts=6, age=80 * DAY)],
    "restarts at the installation": [pod(restarts=6, age=3 * HOUR + 300, started=3 * HOUR)],
    "power loss": [pod(restarts=9, reason="Unknown", code=255)],
    "reboot": [pod(restarts=9, code=143), ready_node(since=HOUR + 30)],
    "quick reboot": [pod(restarts=9), pod(app="dns", restarts=1, reason="Unknown", code=255)],
    "Job": [pod(restarts=9, restartPolicy="OnFailure"), metrics("255Mi")],
    "one failed probe": [pod(), event(f"Liveness {TIMEOUT}", count=1)],
    "rare failed probes": [pod(), event(f"Liveness {TIMEOUT}", count=12, first=2 * DAY)],
    "old failed probes": [
        pod(age=9 * DAY, started=9 * DAY),
        event(f"Liveness {TIMEOUT}", first=3 * DAY + HOUR, last=3 * DAY),
    ],
    "readiness during the start": [
        pod(container(readinessProbe=HTTP), startup=200),
        event(f"Readiness {REFUSED}", first=HOUR, last=HOUR - 190),
    ],
    "startup probe during the start": [
        pod(container(startupProbe=HTTP | {"failureThreshold": 90})),
        event(f"Startup {REFUSED}"),
    ],
    "Event of an earlier pod": [pod(), event(f"Liveness {TIMEOUT}", uid="earlier")],
    "memory to spare": [pod(), metrics("200Mi")],
    "no memory limit": [pod(container()), metrics("9Gi")],
    "limit already raised": [
        pod(restarts=31, **OOM),
        workload(container(resources={"limits": {"memory": "1Gi"}})),
    ],
    "time to spare": [pod(SLOW, startup=40)],
    "live long before ready": [pod(SLOW, startup=300)],
    "ready at the first probe": [
        pod(SLOW | {"readinessProbe": HTTP | {"initialDelaySeconds": 70}}, startup=78)
    ],
}


@pytest.mark.parametrize("name", HEALTHY)
def test_healthy_cluster_is_quiet(name):
    manifests = read(dump(*HEALTHY[name]))
    assert not manifests.unread
    assert not list(check_container_history(manifests))


@pytest.mark.slow
@pytest.mark.parametrize("junk", [None, "x", -1, [1], {"a": []}], ids=json.dumps)
def test_malformed_record_does_not_hide_another_pod(junk):
    other = pod(app="api", restarts=1, **OOM)
    records = [pod(restarts=2, code=137), event(f"Liveness {TIMEOUT}"), metrics("250Mi")]
    records[1]["series"] = new_style_event("")["series"]
    for number, record in enumerate(records):
        for path, _ in walk_values(record):
            if path and path[0] not in ("apiVersion", "kind", "metadata", "spec"):
                broken = with_value_at_path(record, [*map(str, path)], junk)
                found = history(*records[:number], broken, *records[number + 1 :], other)
                assert any("default/api" in each.story[0] for each in found), path


@pytest.mark.slow
def test_table_uses_the_start_of_each_workload():
    manifests = read(
        [
            *dump(pod(SLOW, startup=78)),
            pod(SLOW, app="api", startup=5),
            workload(SLOW, name="api"),
            service(),
            service("api", {"app": "api"}),
        ]
    )
    answers = answer_questions(manifests, questions=[Question.COLD_START])
    seconds = {each.service: each.down_seconds for each in answers}
    assert seconds["Service default/api"] < 30 < 78 <= seconds["Service default/web"]
    *_, line = AnswerTable.of(answers, (), manifests).describe_scope()
    assert line == "start-up is as long as in the dump: web 78 s, api 5 s"


@pytest.mark.costly
def test_a_change_and_a_written_test_use_the_starts_of_a_dump():
    others = pod(SLOW, app="api", startup=5), workload(SLOW, name="api")
    manifests = read([*dump(pod(SLOW, startup=78)), *others, service()])
    options = CheckOptions(("dump.yaml",), timelines=False)
    checked = check_manifests(
        manifests, options, focus=["Deployment default/web"], inject_faults=False
    )
    assert [*checked.table.describe_scope()][-1] == "start-up is as long as in the dump: web 78 s"
    assert '"default/web": {"startup": 78}' in format_test_file(checked, checked.table.rows[0])
