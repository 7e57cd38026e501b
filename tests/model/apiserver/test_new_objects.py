"""What admission makes of new claims, volumes, Ingresses and nodes; and of a claim that grows."""

from __future__ import annotations

from typing import Any

from tests.model.apiserver.conftest import Client

CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
STORAGE = "/apis/storage.k8s.io/v1/storageclasses"
NETWORK = "/apis/networking.k8s.io/v1"
MERGE = "application/merge-patch+json"


def claim(name: str = "data", **spec: Any) -> dict[str, Any]:
    asked = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    return {"metadata": {"name": name}, "spec": asked | spec}


def class_object(name: str, default: str = "", **said: Any) -> dict[str, Any]:
    annotations = {f"{default}.kubernetes.io/is-default-class": "true"} if default else {}
    return {"metadata": {"name": name, "annotations": annotations}, **said}


def test_a_claim_that_names_no_class_has_the_newest_default_one(client: Client) -> None:
    _, made = client.ask("POST", CLAIMS, claim("early"))
    assert "storageClassName" not in made["spec"]
    for name in ("slow", "fast"):
        client.server.now += 1
        client.ask("POST", STORAGE, class_object(name, "storageclass", provisioner="a.example/b"))
    for name, said, has in (("a", {}, "fast"), ("b", {"storageClassName": ""}, "")):
        _, made = client.ask("POST", CLAIMS, claim(name, **said))
        assert made["spec"]["storageClassName"] == has


def test_claims_and_volumes_begin_with_a_finalizer(client: Client) -> None:
    _, made = client.ask("POST", CLAIMS, claim())
    assert made["metadata"]["finalizers"] == ["kubernetes.io/pvc-protection"]
    volume = {
        "metadata": {"name": "disk"},
        "spec": {
            "accessModes": ["ReadWriteOnce"],
            "capacity": {"storage": "1Gi"},
            "hostPath": {"path": "/data"},
        },
    }
    _, made = client.ask("POST", "/api/v1/persistentvolumes", volume)
    assert made["metadata"]["finalizers"] == ["kubernetes.io/pv-protection"]


def test_claim_expands_only_if_its_class_allows_it(client: Client) -> None:
    more = {"spec": {"resources": {"requests": {"storage": "2Gi"}}}}
    for name, may in (("rigid", False), ("elastic", True)):
        made = class_object(name, provisioner="a.example/b", allowVolumeExpansion=may)
        client.ask("POST", STORAGE, made)
        client.ask("POST", CLAIMS, claim(name, storageClassName=name, volumeName="disk"))
        bound = {"status": {"phase": "Bound"}}
        assert client.ask("PATCH", f"{CLAIMS}/{name}/status", bound, MERGE)[0] == 200
        code, answer = client.ask("PATCH", f"{CLAIMS}/{name}", more, MERGE)
        assert code == (200 if may else 403), answer


def test_an_ingress_that_names_no_class_has_the_default_one(client: Client) -> None:
    made = class_object("outer", "ingressclass", spec={"controller": "a.example/b"})
    assert client.ask("POST", f"{NETWORK}/ingressclasses", made)[0] == 201
    service = {"service": {"name": "web", "port": {"number": 80}}}
    for name, said, has in (
        ("new", {}, "outer"),
        ("old", {"kubernetes.io/ingress.class": "own"}, None),
    ):
        ingress = {
            "metadata": {"name": name, "annotations": said},
            "spec": {"defaultBackend": service},
        }
        code, made = client.ask("POST", f"{NETWORK}/namespaces/default/ingresses", ingress)
        assert (code, made["spec"].get("ingressClassName")) == (201, has)


def test_new_node_gets_the_not_ready_taint(client: Client) -> None:
    _, made = client.ask("POST", "/api/v1/nodes", {"metadata": {"name": "n9"}})
    taint = {"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}
    assert made["spec"]["taints"] == [taint]


def test_a_status_keeps_the_qos_class(client: Client) -> None:
    pod = {"metadata": {"name": "web"}, "spec": {"containers": [{"name": "c", "image": "web:1"}]}}
    pods = "/api/v1/namespaces/default/pods"
    client.ask("POST", pods, pod)
    change = {"status": {"qosClass": "Guaranteed"}}
    code, refused = client.ask("PATCH", f"{pods}/web/status", change, MERGE)
    assert (code, refused["details"]["causes"][0]["field"]) == (422, "status.qosClass")
    change = {"status": {"qosClass": None, "phase": "Running"}}
    code, kept = client.ask("PATCH", f"{pods}/web/status", change, MERGE)
    assert (code, kept["status"]["qosClass"]) == (200, "BestEffort")


PODS = "/api/v1/namespaces/default/pods"


def pod(name: str = "web", **spec: Any) -> dict[str, Any]:
    return {
        "metadata": {"name": name},
        "spec": {"containers": [{"name": "c", "image": "web:1"}]} | spec,
    }


def test_a_pod_with_gates_waits_until_they_are_gone(client: Client) -> None:
    _, made = client.ask("POST", PODS, pod(schedulingGates=[{"name": "example.com/quota"}]))
    (condition,) = made["status"]["conditions"]
    assert (condition["type"], condition["reason"]) == ("PodScheduled", "SchedulingGated")
    to_node = {"metadata": {"name": "web"}, "target": {"kind": "Node", "name": "n1"}}
    assert client.ask("POST", f"{PODS}/web/binding", to_node)[0] == 409
    assert client.ask("PATCH", f"{PODS}/web", {"spec": {"schedulingGates": None}}, MERGE)[0] == 200
    assert client.ask("POST", "/api/v1/namespaces/default/bindings", to_node)[0] == 201
    _, bound = client.ask("GET", f"{PODS}/web")
    assert bound["spec"]["nodeName"] == "n1"
    assert [each["status"] for each in bound["status"]["conditions"]] == ["True"]


def test_single_stack_service_cannot_have_two_ip_families(client: Client) -> None:
    two = {"ports": [{"port": 80}], "ipFamilies": ["IPv4", "IPv6"]}
    services = "/api/v1/namespaces/default/services"
    _, refused = client.ask("POST", services, {"metadata": {"name": "web"}, "spec": two})
    assert refused["details"]["causes"][0]["field"] == "spec.ipFamilyPolicy"
    two["ipFamilyPolicy"] = "PreferDualStack"
    assert client.ask("POST", services, {"metadata": {"name": "web"}, "spec": two})[0] == 201


def test_suspicious_fields_produce_warnings(client: Client) -> None:
    env = [{"name": "A", "value": "1"}, {"name": "A", "value": "2"}]
    made = pod("a.b", containers=[{"name": "c", "image": "web:1", "env": env}])
    warning = client.answer("POST", PODS, made).headers["Warning"]
    assert "metadata.name: is used in pod hostnames" in warning
    assert 'spec.containers[0].env[1]: hides previous definition of \\"A\\"' in warning


def test_duplicate_field_produces_a_warning(client: Client) -> None:
    maps = "/api/v1/namespaces/default/configmaps"
    text = '{"metadata": {"name": "a"}, "data": {"k": "1", "k": "2"}}'
    code, refused = client.ask("POST", f"{maps}?fieldValidation=Strict", text)
    assert (code, refused["message"]) == (400, 'strict decoding error: duplicate field "data.k"')
    assert 'duplicate field \\"data.k\\"' in client.answer("POST", maps, text).headers["Warning"]


def test_a_pod_status_is_served_as_it_was_written(client: Client) -> None:
    client.ask("POST", PODS, pod())
    running = {"name": "c", "ready": False, "state": {"running": {}}, "image": "web:1"}
    reported = {"startTime": "2026-01-01T00:00:00Z", "phase": "Running", "podIP": "10.0.1.2"}
    said = {"status": {**reported, "containerStatuses": [running | {"restartCount": 0}]}}
    _, now = client.ask("PATCH", f"{PODS}/web/status", said, MERGE)
    assert "conditions" not in now["status"]
    assert now["status"]["podIPs"] == [{"ip": "10.0.1.2"}]


def test_pod_conditions_that_a_client_writes_back_are_not_a_change(client: Client) -> None:
    client.ask("POST", PODS, pod())
    running = {"name": "c", "ready": True, "state": {"running": {}}, "image": "web:1"}
    status = {"startTime": "2026-01-01T00:00:00Z", "containerStatuses": [running]}
    status["conditions"] = [{"type": "Ready", "status": "True"}]
    _, read = client.ask("PATCH", f"{PODS}/web/status", {"status": status}, MERGE)
    _, written = client.ask("PUT", f"{PODS}/web/status", read)
    assert written["metadata"]["resourceVersion"] == read["metadata"]["resourceVersion"]
    read["status"]["conditions"].append({"type": "DisruptionTarget", "status": "True"})
    _, written = client.ask("PUT", f"{PODS}/web/status", read)
    assert [each["type"] for each in written["status"]["conditions"]] == [
        each["type"] for each in read["status"]["conditions"]
    ]


def test_label_values_in_the_node_selectors_of_devices_are_validated(client: Client) -> None:
    group, name = "/apis/resource.k8s.io/v1", {"metadata": {"name": "a"}}
    claims = f"{group}/namespaces/default/resourceclaims"
    client.ask("POST", claims, name | {"spec": {}})
    pool = {"driver": "a.b", "pool": {"name": "p", "generation": 1, "resourceSliceCount": 1}}
    for value, codes in (("-1", (422, 422)), ("ok", (201, 200))):
        term = {"matchExpressions": [{"key": "a", "operator": "In", "values": [value]}]}
        nodes = {"nodeSelector": {"nodeSelectorTerms": [term]}}
        created, _ = client.ask("POST", f"{group}/resourceslices", name | {"spec": pool | nodes})
        patched, _ = client.ask(
            "PATCH", f"{claims}/a/status", {"status": {"allocation": nodes}}, MERGE
        )
        assert (created, patched) == codes
