"""The search varies durations and placements only if a library's requests can depend on them."""

import json

import pytest
from hypothesis.stateful import invariant

from tests.stateful.concurrency.machines import failure_of, once, replays, summary_of
from tests.stateful.libraries.machines import CONFIG_MAPS, Kube
from wavetank import ConfigMap, FrozenMap, KubeConfig, ObjectMeta, Pod, evolve
from wavetank.model.api.meta import OwnerReference
from wavetank.model.apiserver.rbac import AccessAttributes
from wavetank.stateful.libraries.kube_uses import use_of
from wavetank.stateful.uses import NO_USE, Use

pytestmark = pytest.mark.costly

PODS = "/api/v1/namespaces/default/pods"
SITES = "/apis/example.com/v1/namespaces/default/sites"
VARIED = "with shortest and longest durations"

SITE_KIND = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "sites.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Site", "plural": "sites"},
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "schema": {"openAPIV3Schema": {"type": "object"}},
            }
        ],
    },
}

BACKUP_POD = {
    "metadata": {"labels": {"app": "backup"}},
    "spec": {"restartPolicy": "Never", "containers": [{"name": "backup", "image": "backup:v1"}]},
}

BACKUP = {
    "apiVersion": "batch/v1",
    "kind": "CronJob",
    "metadata": {"name": "backup"},
    "spec": {
        "schedule": "0 3 * * *",
        "suspend": True,
        "jobTemplate": {"spec": {"template": BACKUP_POD}},
    },
}


def sending(method, path):
    def go(self):
        assert self.send("GET", CONFIG_MAPS)[0] == 200
        self.send(method, path)

    return go


def with_manifests(folder, *documents):
    path = folder / "app.yaml"
    path.write_text("\n---\n".join(map(json.dumps, documents)))
    return type("WithManifests", (Kube,), {"manifests": str(path)})


def is_varied(machine, method, path):
    return VARIED in summary_of(sending(method, path), machine)


@pytest.mark.parametrize("path", [CONFIG_MAPS, f"{PODS}?labelSelector=app%3Ddb"])
def test_a_request_that_cannot_see_pods_has_the_shortest_durations(path):
    summary = summary_of(sending("GET", path), Kube)
    assert VARIED not in summary
    assert "assumed: instant start-up" in summary


@pytest.mark.parametrize(
    "path",
    [
        f"{PODS}?labelSelector=app%3Dweb",
        f"{PODS}?labelSelector=job-name%3Dlater",
        f"{PODS}?fieldSelector=status.phase%3DPending",
        "/apis/apps/v1/namespaces/default/deployments",
        "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases",
    ],
)
def test_durations_are_varied_if_a_request_can_see_pods(path):
    assert is_varied(Kube, "GET", path)


def test_a_template_counts_before_it_has_pods(tmp_path):
    machine = with_manifests(tmp_path, BACKUP)
    assert is_varied(machine, "GET", f"{PODS}?labelSelector=app%3Dbackup")
    assert not is_varied(machine, "GET", f"{PODS}?labelSelector=app%3Ddb")


def test_a_custom_resource_depends_on_pods_only_through_a_conversion_webhook(tmp_path):
    assert not is_varied(with_manifests(tmp_path, SITE_KIND, BACKUP), "GET", SITES)
    client = {"service": {"name": "converter", "namespace": "default"}}
    webhook = {"conversionReviewVersions": ["v1"], "clientConfig": client}
    spec = SITE_KIND["spec"] | {"conversion": {"strategy": "Webhook", "webhook": webhook}}
    assert is_varied(with_manifests(tmp_path, SITE_KIND | {"spec": spec}, BACKUP), "GET", SITES)


OWNER = OwnerReference(api_version="v1", kind="ConfigMap", name="a", uid="1")
OWNED = ConfigMap(ObjectMeta("a", uid="1")), ConfigMap(ObjectMeta("b", owner_references=(OWNER,)))


@pytest.mark.parametrize(
    "options",
    [
        {"config": KubeConfig(objects=(*KubeConfig().objects, *OWNED))},
        {"config": KubeConfig(extra_controllers=("database-operator",))},
        {"margins": True},
    ],
    ids=["owners", "operator", "margins"],
)
def test_some_options_tie_every_request_to_pods(options):
    assert is_varied(type("Tied", (Kube,), options), "GET", CONFIG_MAPS)


def test_an_invariant_has_the_durations_varied():
    class Claims(Kube):
        @invariant()
        def has_nodes(self):
            assert self.state.nodes

    assert is_varied(Claims, "GET", CONFIG_MAPS)


def test_a_script_that_needs_a_quick_start_fails_and_its_trace_repeats():
    def go(self):
        def names():
            pods = self.send("GET", PODS)[1]["items"]
            statuses = {e["metadata"]["name"]: e["status"].get("containerStatuses") for e in pods}
            return [name for name, each in statuses.items() if each and each[0]["ready"]]

        before = names()
        self.send("DELETE", f"{PODS}/{before[0]}")
        self.run_for(3)
        assert set(names()) - set(before)

    trace = failure_of(go, Kube)
    assert trace.machine.assumptions
    assert replays(trace, go, Kube)


def test_a_static_pod_counts_before_it_has_a_mirror_pod():
    plane = once(lambda self: self._wavetank.plane, Kube)
    static = Pod(ObjectMeta("db", labels=FrozenMap({"app": "db"})))
    with_static = evolve(plane, config=evolve(plane.config, static_pods=(static,)))
    request = AccessAttributes("list", resource="pods"), "labelSelector=app%3Ddb"
    assert use_of(plane, *request) == NO_USE
    assert use_of(with_static, *request) == Use.PODS
