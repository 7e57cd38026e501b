"""An edit that reaches only some of what it changes in a fresh start fails, or is listed."""

from textwrap import dedent

import pytest

from tests.docs.output import assert_documented
from tests.programs.operators.support import CASES, WITH_PODS, case_config, find_scenario
from tests.programs.operators.test_accepted_findings import hunt as hunt
from tests.programs.operators.test_unapplied_edits import (
    STATUS_HASH,
    reconcile_body,
    site_hunt,
    verdict,
)
from wavetank import mock_http
from wavetank.checks.known_findings import KnownFindings
from wavetank.core.traces.replay import replay
from wavetank.programs.operators.cluster import UP_TO_DATE_INVARIANT
from wavetank.programs.operators.field_coverage import NO_EFFECT
from wavetank.programs.operators.findings import FindingLedger
from wavetank.programs.operators.hunt import OperatorHunt
from wavetank.programs.operators.program import OperatorProgram
from wavetank.programs.operators.screening import first_run_doubts
from wavetank.search.hunts.budget import Budget

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("shared_fork_server")]

PODS = """
data = {"level": spec["level"], "other": "x"}
ensure(site, "/api/v1", "configmaps", data=data)
wanted, reference = workload(), {"name": "home"}
pod, meta = wanted["template"]["spec"], child(site)["metadata"]
container = pod["containers"][0]
del container["envFrom"]
pod["volumes"] = [{"name": "v", "configMap": reference}]
mount = {"name": "v", "mountPath": "/etc/a"}
%s
ensure(site, "/apis/apps/v1", "deployments", spec=wanted, metadata=meta)
"""
ALL_KEYS = "container['envFrom'] = [{'configMapRef': reference}]"
ONE_KEY = (
    "container['env'] = [{'name': 'A', 'valueFrom': {'configMapKeyRef': dict(reference, key=%r)}}]"
)
MOUNT = "container['volumeMounts'] = [dict(mount, subPath=%r)]"
INIT = "pod['initContainers'] = [dict(name='i', image='i:1', volumeMounts=[mount])]"
INIT_VARIABLES = (
    "pod['initContainers'] = [dict(name='i', image='i:1', envFrom=[{'configMapRef': reference}])]"
)
RELOADER = ALL_KEYS + "; meta['annotations'] = {%r: %r}"
STALE_POD = "edit:spec.level/stale-Pod"


def pod_hunt(folder, usage):
    return site_hunt(folder, PODS % usage, WITH_PODS, level="a1")


def assumptions(hunt):
    return [each.reason for each in hunt.go(Budget(seconds=0), 0).coverage.assumed_fields]


@pytest.mark.costly
@pytest.mark.parametrize(
    ("usage", "expected"),
    [
        (ALL_KEYS, STALE_POD),
        (ONE_KEY % "level", STALE_POD),
        (ONE_KEY % "other", "held"),
        (MOUNT % "level", STALE_POD),
        (MOUNT % "other", "held"),
        (MOUNT % "a" + "; reference['items'] = [dict(key='level', path='a/b')]", STALE_POD),
        (INIT, STALE_POD),
        (INIT + "; pod['initContainers'][0]['restartPolicy'] = 'Always'", "assumed"),
        (MOUNT % "", "assumed"),
        (INIT_VARIABLES, STALE_POD),
        (INIT_VARIABLES + "; " + MOUNT % "", "assumed"),
        (ALL_KEYS + "; container['env'] = [{'name': 'level', 'value': 'x'}]", "held"),
        (MOUNT % "" + "; wanted['template']['metadata']['annotations'] = data", "held"),
        (RELOADER % ("wave.pusher.com/update-on-config-change", "true"), "assumed"),
        (ALL_KEYS + "; wanted['template']['metadata']['annotations'] = data", "held"),
        (RELOADER % ("configmap.reloader.stakater.com/reload", "a, home"), "assumed"),
        (RELOADER % ("configmap.reloader.stakater.com/reload", "ho.*"), "assumed"),
        (RELOADER % ("configmap.reloader.stakater.com/reload", "other"), STALE_POD),
        (RELOADER % ("secret.reloader.stakater.com/auto", "true"), STALE_POD),
        (
            RELOADER % ("reloader.stakater.com/auto", "true")
            + "; meta['annotations']['configmaps.exclude.reloader.stakater.com/reload'] = 'home'",
            STALE_POD,
        ),
        (RELOADER % ("reloader.stakater.com/auto", "false"), STALE_POD),
    ],
)
def test_pods_that_cannot_reload_a_value_must_be_restarted(tmp_path, usage, expected):
    assert verdict(pod_hunt(tmp_path, usage), "level") == expected


@pytest.mark.costly
def test_the_trace_of_an_unrestarted_pod_replays(tmp_path):
    hunt = pod_hunt(tmp_path, ALL_KEYS)
    cluster = hunt.judged(find_scenario(hunt, "level"), ()).cluster
    trace = cluster.trace(UP_TO_DATE_INVARIANT)
    assert_documented("\n".join(trace.evidence))
    assert [each.evidence for each in replay(trace).findings] == [trace.evidence]


@pytest.mark.costly
def test_a_pass_says_who_restarts_the_pods(tmp_path):
    hunt = pod_hunt(tmp_path, RELOADER % ("reloader.stakater.com/auto", "true"))
    assert verdict(hunt, "level") == "assumed"
    assert assumptions(hunt) == ["Reloader restarts the pods that use ConfigMap default/home"]


@pytest.mark.costly
def test_a_pass_says_that_the_application_must_reload_a_mounted_file(tmp_path):
    hunt = pod_hunt(tmp_path, MOUNT % "")
    assert verdict(hunt, "level") == "assumed"
    assert_documented("\n".join(hunt.go(Budget(seconds=0), 0).coverage.lines()))


@pytest.mark.costly
def test_a_stale_object_does_not_hide_an_unrestarted_pod(tmp_path):
    usage = ALL_KEYS + "\nis_new(site, 'secrets', stringData=data)"
    assert (
        verdict(pod_hunt(tmp_path, usage), "level") == f"{STALE_POD} edit:spec.level/stale-Secret"
    )


@pytest.mark.costly
def test_a_value_may_be_meant_only_for_new_replicas(tmp_path):
    source = """
    apply(); old or report(peers=spec["size"])
    ensure(site, "/apis/apps/v1", "deployments", spec=dict(workload(), replicas=spec["size"]))
    """
    hunt = site_hunt(tmp_path, source, WITH_PODS)
    assert verdict(hunt, "size") == "assumed"
    assert assumptions(hunt) == [
        "running pods do not need the new size of ConfigMap default/home",
        "Site default/home may differ from a fresh start in status.peers",
    ]


@pytest.mark.costly
def test_a_new_image_restarts_the_containers_of_a_bare_pod(tmp_path):
    source = """
    apply()
    container = dict(workload()["template"]["spec"]["containers"][0], image=f"a:{spec['size']}")
    pods = under(site, "/api/v1", "pods")
    if (pod := request("GET", f"{pods}/home", allow=(404,))) is None:
        request("POST", pods, child(site, spec={"containers": [container]}))
    elif pod["spec"]["containers"][0]["image"] != container["image"]:
        pod["spec"]["containers"][0]["image"] = container["image"]
        request("PUT", f"{pods}/home", pod)
    """
    assert verdict(site_hunt(tmp_path, source, WITH_PODS), "size") == "held"


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ("spec['level'] if turn == 1 else 'info'", "edit:spec.level/stale-ConfigMap"),
        ("spec['level'] if turn == 1 else None", "edit:spec.level/stale-ConfigMap"),
        (
            "f'#{turn} ' + (old['data']['v'][3:] if old else spec['level'])",
            "edit:spec.level/stale-ConfigMap",
        ),
        ("f'#{turn} ' + spec['level']", "assumed"),
        (
            "spec['level'] if turn == 1 else 'a1 ' + spec['level']",
            "assumed",
        ),
        (
            "old['data']['v'] if old else f'{token} max={spec[\"level\"][1]}mb'",
            "assumed",
        ),
        (
            "old['data']['v'] if old else token + secrets.token_hex(int(spec['level'][1]))",
            "assumed",
        ),
        ("spec['level'].upper() if turn == 1 else 'INFO'", "assumed"),
        (
            "old['data']['v'] if old else f'{token} {spec[\"level\"]}'",
            "assumed",
        ),
        ("(old['data']['v'][:16] if old else token) + ' ' + spec['level']", "held"),
    ],
)
def test_a_value_that_is_neither_the_old_nor_the_new_one_is_reported(tmp_path, value, expected):
    source = f"""
    import secrets
    turn, token = site["metadata"]["generation"], secrets.token_hex(8)
    ensure(site, "/api/v1", "configmaps", data={{"other": "x", "v": {value}}})
    """
    assert verdict(site_hunt(tmp_path, source, level="a1"), "level") == expected


def test_a_variable_with_a_generated_password_needs_a_restart_too(tmp_path):
    source = PODS.replace('spec["level"]', "f'{password}@db/{spec[\"level\"]}'") % ALL_KEYS
    source = (
        "import secrets\npassword = old['data']['level'][:16] if old else secrets.token_hex(8)"
        + source
    )
    assert verdict(site_hunt(tmp_path, source, WITH_PODS, level="a1"), "level") == STALE_POD


def test_an_annotation_that_describes_the_edit_is_no_violation(tmp_path):
    source = """
    cause = "updated" if site["metadata"]["generation"] > 1 else f"created with {spec['level']}"
    meta = dict(child(site)["metadata"], annotations={"example.com/cause": cause})
    ensure(site, "/api/v1", "configmaps", data={"level": spec["level"]}, metadata=meta)
    """
    hunt = site_hunt(tmp_path, source, level="a1")
    assert verdict(hunt, "level") == "assumed"


@pytest.mark.parametrize("padding", [0, 200])
def test_the_reason_of_an_accepted_finding_has_no_part_of_a_secret(tmp_path, padding):
    source = f"""
    password = "hunter-" * 6
    ensure(site, "/api/v1", "secrets", stringData={{"password": password}})
    text = f"size={{spec['size']}} {{password}}"
    is_new(site, "configmaps", data={{"a": text + " " * {padding}}})
    """
    hunt = site_hunt(tmp_path, source)
    plan = find_scenario(hunt, "size")
    ledger = FindingLedger(KnownFindings("operator"), hunt.oracle, lambda: [plan.operations])
    (sighting,) = ledger.sightings(plan, hunt.judged(plan, ()))
    assert "size=1 <secret>" in sighting.description and "hunter" not in sighting.description


def test_a_hash_in_a_pod_template_excuses_no_job(tmp_path):
    source = """
    start_job()
    ensure(site, "/apis/apps/v1", "deployments", spec=workload({"h": str(spec).encode().hex()}))
    """
    assert verdict(site_hunt(tmp_path, source, image="a:1"), "image") == "edit:spec.image/stale-Job"


@pytest.mark.parametrize(
    ("count", "expected"), [("size or 1", "assumed"), ("size", "held"), ("2 * size + 1", "held")]
)
def test_a_count_of_zero_that_is_replaced_is_listed(tmp_path, count, expected):
    source = f"""
    size = spec["size"]
    ensure(site, "/apis/apps/v1", "deployments", spec=dict(workload(), replicas={count}))
    """
    assert verdict(site_hunt(tmp_path, source, size=1), "to 0") == expected


@pytest.mark.costly
@pytest.mark.parametrize(
    ("strategy", "expected"), [("OnDelete", "assumed"), ("RollingUpdate", "held")]
)
def test_pods_that_keep_an_old_template_are_listed(tmp_path, strategy, expected):
    source = f"""
    apply()
    wanted = dict(workload({{"level": spec["level"]}}), updateStrategy={{"type": {strategy!r}}})
    ensure(site, "/apis/apps/v1", "statefulsets", spec=wanted)
    """
    assert verdict(site_hunt(tmp_path, source, WITH_PODS, level="a1"), "level") == expected


URL = "report(url=f'http://host{spec[\"size\"]}')"
REPLICATED = "conditions=[dict(type='Replicated', status=str(spec['size'] > 1))]"


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        (f"apply(); old or {URL}", "assumed"),
        (f"apply(); {URL}", "held"),
        (f"apply(); old or report({REPLICATED})", "assumed"),
        ("apply(); spec['size'] == 1 and report(standalone=True)", "assumed"),
        ("apply(); report(last='updated' if old else 'created')", "held"),
    ],
)
def test_a_stale_status_beside_an_applied_edit_is_listed(tmp_path, source, expected):
    assert verdict(site_hunt(tmp_path, source), "size") == expected


def test_a_derived_status_value_is_not_excused_by_an_updated_one(tmp_path):
    source = STATUS_HASH + "old or report(limit=60 * spec['days'])"
    assert verdict(site_hunt(tmp_path, source, days=30), "days") == "assumed"


@pytest.mark.costly
@pytest.mark.parametrize("key", ["created", "summary"])
def test_a_status_that_only_a_kopf_creation_handler_writes_is_listed(tmp_path, key):
    pytest.importorskip("kopf")
    source = f"""
    import sys
    sys.path.insert(0, {str(CASES)!r})
    import kopf
    from tiny import ensure

    @kopf.on.update("sites")
    def apply(body, spec, **_):
        ensure(body, "/api/v1", "configmaps", data={{"size": str(spec["size"])}})

    @kopf.on.create("sites")
    def created(body, spec, patch, **_):
        apply(body, spec)
        patch.status[{key!r}] = {{"size": spec["size"]}}
    """
    (path := tmp_path / "sites.py").write_text(dedent(source))
    hunt = OperatorHunt(OperatorProgram(str(path)), case_config())
    assert verdict(hunt, "size") == "assumed"
    assert assumptions(hunt) == [
        f"Site default/home may differ from a fresh start in status.{key}.size"
    ]


def test_a_stale_status_shows_no_former_value_of_a_secret(tmp_path):
    source = """
    password = f'hunter"{spec["size"] * 111}'
    ensure(site, "/api/v1", "secrets", stringData={"password": password})
    "status" in site or report(dsn=f"app:{password}@db")
    """
    hunt = site_hunt(tmp_path, source)
    assert verdict(hunt, "size") == "assumed"
    assert assumptions(hunt) == ["Site default/home may differ from a fresh start in status.dsn"]


DATABASE = """
import json, urllib.request
def call(method, body=None):
    url, data = "http://db.example.test/", json.dumps(body).encode()
    sent = urllib.request.Request(url, data, method=method)
    return json.load(urllib.request.urlopen(sent))
password = f"secret-{spec['size']}"
ensure(site, "/api/v1", "secrets", stringData={"password": password})
"""


@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        ("call('GET') or call('PUT', {'password': password})", "assumed"),
        ("call('PUT', {'password': password})", "held"),
        (
            "call('PUT', {'a': spec['size'], 'b': call('GET').get('b', spec['size'])})",
            "assumed",
        ),
        (
            "log, new = call('GET').get('log', []), {'n': spec['size']}\n"
            "new in log or call('PUT', {'log': [*log, new]})",
            "assumed",
        ),
    ],
)
def test_the_state_of_a_mock_that_misses_an_edit_is_listed(tmp_path, calls, expected):
    @mock_http("db.example.test")
    def database(request, state):
        state.update(request.json() or {})
        return 200, dict(state)

    assert verdict(site_hunt(tmp_path, DATABASE + calls), "size") == expected


def test_a_field_that_only_sets_a_time_is_listed_as_unchecked(tmp_path):
    source = "import time; apply(); old or report(due=int(time.time() + spec['ttl']))"
    hunt = site_hunt(tmp_path, source, ttl=600)
    assert verdict(hunt, "ttl") == "held"
    fields = hunt.go(Budget(seconds=0), 0).coverage.untested_fields
    assert ("spec.ttl", NO_EFFECT) in [(each.field, each.reason) for each in fields]


def test_a_job_that_only_a_fresh_start_has_is_listed(tmp_path):
    source = "apply(); expose(); old or spec['size'] == 1 or start_job()"
    assert verdict(site_hunt(tmp_path, source, image="a:1"), "size") == "assumed"


@pytest.mark.parametrize("name", ["'home'", "f'size-{spec[\"size\"]}'"])
def test_a_pass_says_which_jobs_do_not_run_again(tmp_path, name):
    hunt = site_hunt(tmp_path, f"apply(); expose(); old or start_job({name})", image="a:1")
    assert verdict(hunt, "size") == "assumed"
    (assumption,) = assumptions(hunt)
    assert "Job default/" in assumption


def test_a_report_of_completion_does_not_excuse_an_unready_workload(tmp_path):
    source = "apply(); ensure(site, '/apis/apps/v1', 'deployments', spec=workload())\n"
    hunt = site_hunt(tmp_path, source + "ready(False, 'Down'); report(done=True)")
    outcome = hunt.judged(find_scenario(hunt, "creates"), ())
    assert first_run_doubts(hunt.oracle, outcome) == [
        "Site default/home ends with Ready=False (Down)"
    ]


@pytest.mark.costly
def test_a_stale_status_passes_as_an_assumption(hunt):
    body = reconcile_body(f"apply(); 'status' in site or {URL}")
    code, printed = hunt(body, "--steps", "1", output="text")
    assert code == 0
    assert_documented(printed)
