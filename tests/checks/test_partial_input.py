"""Input that is not one complete release: what is unknown in it, and what is still a fault."""

import pytest
from attrs import evolve

from tests.checks.small_inputs import (
    as_text,
    claim,
    claim_volumes,
    container,
    job,
    obj,
    service,
    workload,
)
from wavetank.checks.entry_point import check
from wavetank.checks.runner import run_static_checks
from wavetank.manifests.inventory.configuration import build_kube_config
from wavetank.manifests.inventory.placeholders import generate_storage_classes
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.manifests.read import read_manifests_text
from wavetank.manifests.unread import UnreadInput


def static_findings(*objects, unread=None):
    manifests = read_manifests_text([("input.yaml", as_text(objects))])
    if unread:
        release = UnreadInput(
            "HelmRelease x", "remote", SourceLocation("x", 1, 1), namespace=unread
        )
        manifests = evolve(manifests, unread=(release,))
    found = run_static_checks(manifests, build_kube_config(manifests)[0])
    return [each for each in found if each.type.id != "drain-outage"]


def verdicts(*objects, unread=None):
    return [f"{e.weight.label} {e.type.id}" for e in static_findings(*objects, unread=unread)]


def custom_resource(kind, name, **spec):
    kind, _, group = kind.partition(".")
    return obj(kind, name, spec=spec) | {"apiVersion": f"{group}/v1"}


def with_metadata(found, **fields):
    return found | {"metadata": found["metadata"] | fields}


def hook(found, event="pre-install", weight=0):
    marks = {"helm.sh/hook": event, "helm.sh/hook-weight": str(weight)}
    return with_metadata(found, annotations=marks)


def container_with_secret_env(name="store", key="token"):
    return container(env=[{"name": "A", "valueFrom": {"secretKeyRef": {"name": name, "key": key}}}])


def external_secret(**spec):
    return custom_resource("ExternalSecret.external-secrets.io", "store", **spec)


TOKEN, ALL = [{"secretKey": "token"}], [{"extract": {"key": "x"}}]
TEMPLATE = {"data": {"url": "x"}}
SECRET = obj("Secret", "store", stringData={"token": "x"})
CERTIFICATE = custom_resource("Certificate.cert-manager.io", "site", secretName="store")
SEALED = custom_resource(
    "SealedSecret.bitnami.com", "store", encryptedData={"a": "x"}, template=TEMPLATE
)
MAY_CREATE = (
    obj(
        "Role", "maker", rules=[{"apiGroups": [""], "resources": ["secrets"], "verbs": ["create"]}]
    ),
    obj("Role", "maker", subjects=[{"kind": "ServiceAccount", "name": "default"}])
    | {"kind": "RoleBinding", "roleRef": {"kind": "Role", "name": "maker"}},
)


@pytest.mark.parametrize(
    ("source", "key", "exists"),
    [
        (external_secret(dataFrom=ALL), "token", True),
        (external_secret(dataFrom=ALL, target={"template": TEMPLATE}), "token", False),
        (
            external_secret(data=TOKEN, target={"template": TEMPLATE | {"mergePolicy": "Merge"}}),
            "token",
            True,
        ),
        (external_secret(data=TOKEN, target={"creationPolicy": "Merge"}), "other", True),
        (SEALED, "url", True),
        (SEALED, "token", False),
        (CERTIFICATE, "tls.key", True),
        (CERTIFICATE, "keystore.jks", False),
    ],
)
def test_generated_secret_has_the_declared_keys(source, key, exists):
    assert verdicts(workload(container_with_secret_env(key=key)), source) == [
        "error missing-key"
    ] * (not exists)


@pytest.mark.parametrize(
    ("others", "unread", "supplier"),
    [
        ((), "default", "HelmRelease x"),
        ((), "other", "the cluster"),
        ((obj("Secret", "unrelated"),), "other", ""),
        ((obj("Secret", "store-v2"),), "default", ""),
        ((obj("Secret", "stores"),), "default", ""),
        (
            (custom_resource("Cluster.postgresql.cnpg.io", "store"),),
            None,
            "the operator of Cluster default/store",
        ),
        ((custom_resource("ServiceMonitor.monitoring.coreos.com", "store"),), None, ""),
        ((with_metadata(external_secret(data=TOKEN), namespace="other"),), None, ""),
        ((external_secret(data="of the wrong type"),), None, ""),
        ((job(cron={}), *MAY_CREATE), None, "CronJob run"),
        (
            (
                with_metadata(
                    SECRET, namespace="other", annotations={"kubed.appscode.com/sync": ""}
                ),
            ),
            None,
            "a copy of Secret other/store",
        ),
    ],
)
def test_absent_secret_is_a_note_if_something_may_supply_it(others, unread, supplier):
    (found,) = static_findings(workload(container_with_secret_env()), *others, unread=unread)
    assert (found.missing, found.supplier) == ("Secret default/store", supplier)
    assert found.weight.label == ("note" if supplier else "warning")


def test_absent_secret_is_reported_once_for_all_its_users():
    (found,) = static_findings(
        workload(container_with_secret_env()), workload(container_with_secret_env(), name="api")
    )
    assert (found.about, found.others) == ("Deployment default/api", ("Deployment default/web",))


@pytest.mark.parametrize(("app", "severity"), [("database", "note"), ("wbe", "error")])
def test_unread_release_may_have_pods_but_excuses_no_typo(app, severity):
    found = verdicts(workload(), service("front", {"app": app}), unread="default")
    assert found == [f"{severity} service-selects-no-pods"]


@pytest.mark.parametrize(
    ("secret", "errors"),
    [(SECRET, 1), (hook(SECRET, weight=1), 1), (hook(SECRET), 1), (hook(SECRET, weight=-1), 0)],
)
def test_hook_deadlock_is_reported_once(secret, errors):
    assert (
        verdicts(hook(job(container_with_secret_env())), secret)
        == ["error helm-hook-deadlock"] * errors
    )


@pytest.mark.parametrize(("event", "warnings"), [("pre-install", 0), ("post-install", 1)])
def test_secret_of_a_job_exists_from_its_phase_on(event, warnings):
    maker = hook(job(container(args=["--secret-name=store"])), event)
    found = verdicts(workload(container_with_secret_env()), maker, *MAY_CREATE)
    assert found == ["warning install-waits-for-hook"] * warnings


def test_blocked_call_from_a_secret_reveals_nothing_of_it():
    secret = obj(
        "Secret", "store", stringData={"file": "url: http://me:hunter2@db.default.svc:80/x"}
    )
    policy = custom_resource("NetworkPolicy.networking.k8s.io", "closed", podSelector={})
    mounts = container(volumeMounts=[{"name": "v", "mountPath": "/v"}])
    caller = workload(mounts, pod={"volumes": [{"name": "v", "secret": {"secretName": "store"}}]})
    database = custom_resource("Database.example.com", "db"), service("db", {"app": "db"})
    (found,) = static_findings(caller, secret, policy, *database)
    assert found.type.id == "network-policy-blocks-call"
    assert "hunter2" not in repr(found)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("provisioner", "errors"),
    [("rancher.io/local-path", 0), ("a.example.com", 0), ("b.example.com", 1)],
)
def test_rollout_waits_only_for_an_attached_volume(provisioner, errors, tmp_path):
    objects = (
        custom_resource("CSIDriver.storage.k8s.io", "a.example.com", attachRequired=False),
        obj("StorageClass", "fast", provisioner=provisioner),
        claim(storageClassName="fast"),
        workload(pod=claim_volumes()),
    )
    (path := tmp_path / "input.yaml").write_text(as_text(objects))
    found = check([str(path)], budget="1", all_traces=False).causes
    assert [each.type.id for each in found] == ["rollout-blocked-by-volume"] * errors


def volume(**spec):
    spec |= {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"]}
    return obj("PersistentVolume", "given", spec=spec)


@pytest.mark.parametrize(
    ("given", "wanted", "classes"),
    [
        (
            volume(storageClassName="fast", csi={"driver": "a", "volumeHandle": "b"}),
            {"storageClassName": "fast"},
            ["fast"],
        ),
        (
            volume(storageClassName="fast", hostPath={"path": "/a"}),
            {"storageClassName": "fast"},
            [],
        ),
        (volume(hostPath={"path": "/a"}), {"volumeName": "given"}, []),
    ],
)
def test_generated_classes_let_claims_bind(given, wanted, classes):
    manifests = read_manifests_text([("input.yaml", as_text((given, claim(**wanted))))])
    assert [each.metadata.name for each in generate_storage_classes(manifests)] == classes


@pytest.mark.parametrize(("variable", "warnings"), [("CACHE_URL", 0), ("DATABASE_URL", 1)])
def test_migration_calls_only_the_database_of_its_shared_variables(variable, warnings):
    client = container(env=[{"name": variable, "value": "tcp://web:80"}])
    found = verdicts(hook(job(client)), workload(client, name="app"), workload(), service())
    assert found == ["warning install-waits-for-hook"] * warnings


@pytest.mark.parametrize(
    ("release", "severity"), [("chart charts/keys", "note"), ("Application keys", "warning")]
)
def test_undeployed_chart_may_be_installed_into_any_namespace(release, severity):
    user, other = (
        with_metadata(e, namespace="shop")
        for e in (workload(container_with_secret_env()), obj("Secret", "x"))
    )
    manifests = read_manifests_text([("input.yaml", as_text((SECRET, user, other)))])
    names = zip(manifests.places, (release, "Application web", "Application web"), strict=True)
    manifests = evolve(manifests, places=tuple(evolve(place, release=e) for place, e in names))
    (found,) = run_static_checks(manifests, build_kube_config(manifests)[0])
    assert found.weight.label == severity
