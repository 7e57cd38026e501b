"""Who calls whom: Service names and ports in settings, DNS policies and the order of an install."""

import pytest

from tests.checks.call_inputs import ORDERS, app, findings, obj, read_objects, service, verdicts
from wavetank.checks.reproduction import reproduce_finding
from wavetank.manifests.inventory.configuration import build_kube_config

MISSING, PORT = "wrong called-service-missing", "wrong called-port-missing"
NO_DNS, OWN_DNS = "wrong dns-policy-hides-services", "warning dns-policy-hides-services"
CALL = {"ORDERS_URL": "http://orders"}


@pytest.mark.parametrize(
    ("caller", "expected"),
    [
        ({"env": {"A_URL": "http://user:pw@orders.shop.svc.cluster.local/v1"}}, None),
        ({"env": {"A_URL": "http://orders.shop.svc.corp.example:80"}}, None),
        ({"env": {"A_URL": "https://orders.example.com", "IMAGE": "orders:123"}}, None),
        ({"env": {"A_URL": "http://orders.$(UNKNOWN):81", "PUBLIC_URL": "http://orders:1"}}, None),
        ({"env": {"HOST": "orders", "PORT": "3000"}}, None),
        ({"env": {"A_URL": "http://orders:8080"}}, PORT),
        ({"env": {"A_URL": "https://orders"}}, PORT),
        ({"env": {"USER_SERVICE_URL": "http://orders:81", "RUN_AS_USER": "orders:1000"}}, PORT),
        ({"wait": "until pg_isready -h orders-db; do :; done"}, "warning called-service-missing"),
        ({"env": {"DB_HOST": "orders", "DB_PORT": "81"}}, PORT),
        ({"env": {"H": "orders", "TARGETS": "$(H):80,$(H):81"}}, PORT),
        ({"args": ["--db-host", "orders", "--db-port=81"]}, PORT),
        ({"args": ["--upstream=dns:///ordres:80"]}, MISSING),
        ({"env": {"A_HOST": "orders-svc"}}, MISSING),
        ({"env": {"A_URL": "http://orders.default.svc"}}, MISSING),
        ({"env": {"A_URL": "http://orders.svc.cluster.local"}}, MISSING),
        ({"env": {"A_URL": "http://orders.shop.cluster.local"}}, MISSING),
        ({"env": CALL, "space": "front"}, MISSING),
        ({"env": {"A_URL": "http://orders.shop"}, "space": "front"}, None),
        ({"env": {"A_URL": "http://jaeger.tracing.svc:4317"}}, None),
        ({"env": {"A_URL": "redis://cache"}}, "note called-service-external"),
        ({"env": CALL, "pod": {"dnsPolicy": "Default"}}, NO_DNS),
        ({"env": CALL, "pod": {"hostNetwork": True}}, NO_DNS),
        ({"env": {"A": "orders.shop.svc.cluster.local"}, "pod": {"dnsPolicy": "Default"}}, OWN_DNS),
        ({"wait": "until nc -z orders.old.svc 80; do :; done"}, MISSING),
        ({"env": {"A_URL": "http://orders.old.svc"}}, "warning called-service-missing"),
        ({"env": CALL, "pod": {"hostNetwork": True, "dnsPolicy": "ClusterFirstWithHostNet"}}, None),
        (
            {
                "env": CALL,
                "pod": {"dnsPolicy": "None", "dnsConfig": {"nameservers": ["10.0.0.10"]}},
            },
            OWN_DNS,
        ),
        ({"wait": "until nc -z -w 2 orders 80; do echo 'no orders:81'; sleep 1; done"}, None),
        ({"wait": "until nc -z -w 2 orders 8080; do sleep 1; done"}, PORT),
        ({"wait": 'while ! pg_isready -h "$DB"; do :; done', "env": {"DB": "orders"}}, PORT),
        ({"wait": "until nslookup old-orders; do sleep 1; done"}, "warning called-service-missing"),
        ({"wait": "./wait-for-it.sh db:5432 -t 0"}, "warning called-service-missing"),
        ({"wait": "until </dev/tcp/orders/81; do sleep 1; done"}, PORT),
    ],
)
def test_service_call_findings(tmp_path, caller, expected):
    assert verdicts(tmp_path, *ORDERS, app("web", **caller)) == [expected] * bool(expected)


@pytest.mark.parametrize(
    ("image", "env", "expected"),
    [
        ("postgres:17", {"DB_HOST": "prod-web-db"}, MISSING),
        ("postgres:17", {"DB_HOST": "prod-web-db:80"}, MISSING),
        ("postgres:17", {"DB_HOST": "db"}, "warning called-service-missing"),
        ("app:1", {"DB_HOST": "prod-web-db"}, "warning called-service-missing"),
        ("postgres:17", {"DB_HOST": "prod-web-db", "OTHER_HOST": "prod-db"}, None),
        ("postgres:17", {"DB_HOST": "prod-web-db:81"}, "note called-service-external"),
        ("postgres:17", {"DB_HOST": "test-web-db"}, None),
    ],
)
def test_service_name_with_extra_or_missing_parts(tmp_path, image, env, expected):
    objects = app("prod-db", image=image), service("prod-db"), app("web", env=env)
    assert verdicts(tmp_path, *objects) == [expected] * bool(expected)


@pytest.mark.parametrize("host", ["prod-redis", "release-name-redis-master"])
def test_another_name_for_a_database_that_nothing_calls(tmp_path, host):
    redis = app("prod-redis-master", image="redis:7"), service("prod-redis-master")
    caller, user = app("web", env={"A_HOST": host}), app("b", env={"A_HOST": "prod-redis-master"})
    assert verdicts(tmp_path, *redis, caller) == ["warning called-service-missing"]
    assert verdicts(tmp_path, *redis, caller, user) == []


def test_a_wrong_port_is_blamed_on_its_own_variable(tmp_path):
    env = {"PORT": "8080", "ORDERS_HOST": "orders", "ORDERS_PORT": "8080"}
    (found,) = findings(read_objects(tmp_path, *ORDERS, app("web", env=env)))
    assert "ORDERS_PORT" in found.story[0]
    assert found.field_path.endswith("env[2]")


@pytest.mark.parametrize(("url", "notes"), [("http://loki:3100/push", 1), ("http://upstream", 0)])
def test_an_absent_service_in_a_mounted_file_is_a_note(tmp_path, url, notes):
    settings = obj("v1", "ConfigMap", "logs", data={"logs.conf": f"Url {url}"})
    pod = {"volumes": [{"name": "c", "configMap": {"name": "logs"}}]}
    caller = app("web", pod=pod, volumeMounts=[{"name": "c", "mountPath": "/etc/logs"}])
    assert verdicts(tmp_path, settings, caller) == ["note called-service-external"] * notes


def test_an_external_name_is_followed(tmp_path):
    spec = {"type": "ExternalName", "externalName": "orders.shop.svc.cluster.local"}
    alias = obj("v1", "Service", "orders", "front", spec=spec)
    assert verdicts(tmp_path, *ORDERS, alias, app("web", "front", CALL)) == []
    assert verdicts(tmp_path, *ORDERS, alias, app("web", "front", {"A": "orders:81"})) == [PORT]


def test_a_workload_without_its_service_is_named(tmp_path):
    (found,) = findings(read_objects(tmp_path, app("orders"), app("web", env=CALL)))
    assert "no Service orders in namespace shop, although Deployment shop/orders" in found.story[0]


def test_addresses_come_from_config_maps_and_credentials_stay_out(tmp_path):
    settings = obj("v1", "ConfigMap", "settings", data={"DB_URL": "tcp://me:hunter2@orders:81"})
    web = app("web", envFrom=[{"configMapRef": {"name": "settings"}}])
    (found,) = findings(read_objects(tmp_path, *ORDERS, settings, web))
    assert found.field_path == "spec.template.spec.containers[0].envFrom[0]"
    assert "orders:81" in found.story[0]
    assert "hunter2" not in found.story[0]


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("db-1.db:8080", []),
        ("db-1.db:80", [PORT]),
        ("db-2.db:8080", ["warning called-service-missing"]),
        ("database-0.db.shop.svc:8080", [MISSING]),
    ],
)
def test_pods_of_a_headless_service(tmp_path, address, expected):
    db = app("db", kind="StatefulSet"), service("db", clusterIP="None")
    assert verdicts(tmp_path, *db, app("web", env={"DB": address})) == expected


@pytest.mark.parametrize(
    ("caller", "outcome"),
    [
        ({"env": {"A_URL": "http://orders:8080"}}, "Service shop/orders has no port 8080/TCP"),
        ({"wait": "until nslookup order; do sleep 1; done"}, "the DNS name does not resolve"),
        ({"env": CALL, "kind": "Job", "pod": {"dnsPolicy": "Default"}}, "its node's resolver"),
    ],
)
def test_the_simulated_call_fails(tmp_path, caller, outcome):
    manifests = read_objects(tmp_path, *ORDERS, app("web", **caller))
    found = reproduce_finding(*findings(manifests), build_kube_config(manifests)[0])
    assert found.shown is not None
    assert outcome in found.happened[-1]


@pytest.mark.parametrize(
    ("annotations", "expected"),
    [
        ({}, []),
        ({"helm.sh/hook": "pre-install"}, []),
        ({"helm.sh/hook": "post-install"}, ["warning install-waits-for-hook"]),
        ({"argocd.argoproj.io/hook": "PostSync"}, ["wrong install-waits-for-hook"]),
        ({"argocd.argoproj.io/sync-wave": "1"}, ["wrong install-waits-for-hook"]),
    ],
)
def test_waiting_for_a_job(tmp_path, annotations, expected):
    web = app("web", wait="kubectl wait --for=condition=complete job/seed")
    assert verdicts(tmp_path, web, app("seed", kind="Job", meta=annotations)) == expected


def test_a_pre_install_hook_cannot_wait_for_the_release(tmp_path):
    hook = {"helm.sh/hook": "pre-install"}
    job = app("seed", kind="Job", meta=hook, wait="until nc -z orders 80; do sleep 1; done")
    assert verdicts(tmp_path, *ORDERS, job) == ["wrong install-waits-for-hook"]


@pytest.mark.parametrize(
    ("test", "expected"), [("nc -z b 80", ["wrong init-containers-deadlock"]), ("nslookup b", [])]
)
def test_init_containers_that_wait_for_each_other(tmp_path, test, expected):
    a = app("a", wait=f"until {test}; do sleep 1; done")
    b = app("b", wait="until wget -qO- http://a/ready; do sleep 1; done")
    assert verdicts(tmp_path, a, b, service("a"), service("b")) == expected
