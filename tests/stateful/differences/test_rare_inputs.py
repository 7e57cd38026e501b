"""The differences that only an unusual input meets, each with a run that comes close."""

import json
from urllib.request import Request, urlopen

import pytest
from attrs import evolve

from tests.fidelity.test_apply import manifest, pod_spec
from tests.stateful.differences.runs import warnings_of
from tests.stateful.kubelet.test_node_rules import app
from wavetank import KubeConfig
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.api.times import parse_time
from wavetank.stateful import RunbookMachine, procedure
from wavetank.stateful.differences import jobs, services
from wavetank.stateful.differences.detected import DETECTED
from wavetank.stateful.differences.history import RunHistory

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::wavetank.stateful.WeakPassWarning"),
    pytest.mark.filterwarnings(*(f"ignore:{each.name}" for each in DETECTED)),
]

HELD = {"finalizers": ["example.com/hold"]}


def service(name, **spec):
    return manifest("Service", name, spec={"ports": [{"port": 80}], **spec})


def has_met(cluster, name):
    return f"ignore:{name}" in warnings_of(cluster)


def test_a_deleted_slice_with_a_finalizer(start, is_met):
    cluster = start(*app("web"))
    (name,) = (
        e.metadata.name for e in cluster.state.objects("EndpointSlice") if e.metadata.generate_name
    )
    assert cluster.kubectl.patch(f"endpointslice/{name}", {"metadata": HELD})
    if is_met:
        assert cluster.kubectl.delete(f"endpointslice/{name}")
    else:  # the controller expects the deletion of a slice that it deletes itself
        assert cluster.kubectl.patch(
            "service/web", {"spec": {"ports": [{"port": 81}]}}, type="merge"
        )
    cluster.kubectl.scale("web", 3)
    cluster.run_for(10)
    assert has_met(cluster, "held-endpoint-slice") is is_met


@pytest.mark.parametrize(
    ("initial", "added", "cidr", "is_met"),
    [(2, 3, "", False), (2, 4, "", True), (6, 4, "", False), (2, 4, "10.0.0.0/20", False)],
)
def test_more_services_than_addresses(start, monkeypatch, initial, added, cidr, is_met):
    monkeypatch.setattr(services, "SMALLEST_SERVICE_RANGE", 8)
    stated = manifest("ServiceCIDR", "own", "networking.k8s.io/v1", spec={"cidrs": [cidr]})
    cluster = start(*(service(f"a{n}") for n in range(initial)), *([stated] if cidr else []))
    assert cluster.kubectl.apply(service("headless", clusterIP="None"))
    assert cluster.kubectl.apply(service("brief"))
    assert cluster.kubectl.delete("service/brief")
    for number in range(added):
        assert cluster.kubectl.apply(service(f"b{number}"))
    assert has_met(cluster, "full-service-range") is is_met


def test_endpoints_with_too_many_addresses(start, is_met, monkeypatch):
    monkeypatch.setattr(services, "MAX_ENDPOINTS_ADDRESSES", 3)
    cluster = start(*app("web"), config=KubeConfig(extra_controllers=("endpoint-controller",)))
    cluster.kubectl.scale("web", 4 if is_met else 3)
    cluster.run_for(30)
    assert has_met(cluster, "truncated-endpoints") is is_met


def test_a_job_that_finishes_while_it_is_suspended(start, is_met):
    labels = {"labels": {"app": "once"}}
    pod = pod_spec(restartPolicy="Never")
    cluster = start(manifest("Pod", "done", metadata=labels, spec=pod), durations={"run": 5})
    cluster.kubectl.patch("pod/done", {"status": {"phase": "Succeeded"}}, subresource="status")
    spec = {
        "manualSelector": True,
        "selector": {"matchLabels": labels["labels"]},
        "template": {"metadata": labels, "spec": pod},
        "suspend": is_met,
    }
    assert cluster.kubectl.apply(manifest("Job", "once", "batch/v1", spec=spec))
    cluster.run_for(30)
    assert cluster.state.get("Job", "once").status.succeeded
    assert has_met(cluster, "inconsistent-job-status") is is_met


@pytest.mark.parametrize(
    ("schedule", "zone", "extra"),
    [
        ("0 12 5 9 *", "America/Santiago", "2026-09-06T15:00:00Z"),  # as recorded
        ("30 2 * * 6", "America/Santiago", "2026-09-06T05:30:00Z"),
        ("0 12 * * *", "America/Santiago", ""),
        ("0 12,23 5 9 *", "America/Santiago", ""),
        ("0 0 5 9 *", "America/Santiago", ""),
        ("0 12 * * 6", "Europe/Berlin", ""),
    ],
)
def test_a_cron_job_before_a_skipped_midnight(start, schedule, zone, extra):
    template = {"spec": {"template": {"spec": pod_spec(restartPolicy="Never")}}}
    spec = {"schedule": schedule, "timeZone": zone, "jobTemplate": template}
    plane = start(manifest("CronJob", "report", "batch/v1", spec=spec)).state
    times = (parse_time(f"2026-{day}T00:00:00Z") for day in ("01-01", "12-01"))
    history = RunHistory(*(evolve(plane, clock=each) for each in times))
    found = list(jobs.runs_after_skipped_midnight(history))
    assert [extra in each for each in found] == ([True] if extra else [])


def test_a_dependent_of_an_owner_that_waits(start, is_met):
    cluster = start(manifest("ConfigMap", "owner"))
    uid = cluster.state.get("ConfigMap", "owner").metadata.uid
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid}
    owned = {"ownerReferences": [owner | {"blockOwnerDeletion": True}]}
    late = manifest("ConfigMap", "late", metadata=owned)
    assert cluster.kubectl.apply(manifest("ConfigMap", "slow", metadata=owned | HELD))
    if not is_met:
        assert cluster.kubectl.apply(late)
    assert cluster.kubectl.delete("configmap/owner", cascade="foreground")
    cluster.run_for(5)
    if is_met:
        assert cluster.kubectl.apply(late)
    cluster.run_for(5)
    assert cluster.state.get("ConfigMap", "late") is None
    assert has_met(cluster, "late-dependent") is is_met


def test_a_pod_with_the_name_of_a_static_pod(tank_simulation, is_met):
    static = Pod(ObjectMeta("proxy"), PodSpec((Container("proxy", "proxy:1"),), "n1"))
    ordinary = manifest("Pod", "proxy-n1" if is_met else "other", spec=pod_spec(nodeName="n1"))
    cluster = tank_simulation(config=KubeConfig(objects=(), static_pods=(static,)))
    assert cluster.kubectl.delete("pod/proxy-n1", force=True)
    cluster.kubectl.create(ordinary)
    cluster.run_for(90)
    assert has_met(cluster, "ended-mirror-pod") is is_met


def test_a_reboot_ends_no_static_pod(tank_simulation):
    static = Pod(ObjectMeta("proxy"), PodSpec((Container("proxy", "proxy:1"),), "n1"))
    cluster = tank_simulation(config=KubeConfig(objects=(), static_pods=(static,)))
    cluster.workers.reboot("n1")
    cluster.run_for(200)
    assert not has_met(cluster, "ended-mirror-pod")


@pytest.mark.costly
def test_a_patch_of_a_revision_with_spaces(tank_simulation, is_met):
    class Patches(RunbookMachine):
        @procedure
        def patch(self):
            url = f"{self.api_url}/apis/apps/v1/namespaces/default/controllerrevisions"
            body = manifest("ControllerRevision", "a", "apps/v1", data={"a": "b c"}, revision=1)
            text = json.dumps(body, separators=None if is_met else (",", ":"))
            urlopen(Request(url, text.encode(), {"Content-Type": "application/json"})).close()
            merge = {"Content-Type": "application/merge-patch+json"}
            urlopen(Request(f"{url}/a", b'{"revision":2}', merge, method="PATCH")).close()

    cluster = tank_simulation(machine=Patches, config=KubeConfig(objects=()))
    cluster.patch()
    assert cluster.state.get("ControllerRevision", "a").revision == 2
    assert has_met(cluster, "revision-with-spaces") is is_met


def test_a_removed_default_of_the_storage_version(tank_simulation, is_met):
    def definition(**size):
        spec = {"type": "object", "properties": {"size": {"type": "integer", **size}}}
        schemas = {
            "v1": {"type": "object", "properties": {"spec": spec}},
            "v2": {"type": "object", "x-kubernetes-preserve-unknown-fields": True},
        }
        versions = [
            {"name": n, "served": True, "storage": n == "v1", "schema": {"openAPIV3Schema": each}}
            for n, each in schemas.items()
        ]
        names = {"kind": "Ship", "plural": "ships"}
        fields = {"group": "a.example", "scope": "Namespaced", "names": names, "versions": versions}
        return manifest(
            "CustomResourceDefinition", "ships.a.example", "apiextensions.k8s.io/v1", spec=fields
        )

    cluster = tank_simulation(config=KubeConfig(objects=()))
    assert cluster.kubectl.apply(definition(default=3))
    cluster.run_for(5)
    version = "a.example/v2" if is_met else "a.example/v1"
    assert cluster.kubectl.apply(manifest("Ship", "a", version, spec={}))
    assert cluster.kubectl.apply(definition())
    assert has_met(cluster, "stored-defaults") is is_met
