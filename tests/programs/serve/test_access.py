"""Users, Pod Security and subresource webhooks in a session, and the invariants that guard them."""

import json

import pytest

from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import dump_trace, read_trace
from wavetank.http_api.handler import IncomingRequest, WatchStream, handle_request
from wavetank.model.api.rbac import User, service_account_user
from wavetank.model.apiserver import rbac
from wavetank.model.apiserver.admission import pod_security
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session

ROBOT = service_account_user("default", "robot")
PODS = "/api/v1/namespaces/default/pods"
POD = {"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "image": "a:1"}]}}


def send(session, method, path, body=None, user=None, **headers):
    content = b"" if body is None else json.dumps(body).encode()
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    return handle_request(session, IncomingRequest(method, path, headers, content, user))


def session_with_viewer():
    session = Session(empty_cluster_config())
    binding = {
        "metadata": {"name": "view"},
        "roleRef": {"kind": "ClusterRole", "name": "view"},
        "subjects": [{"kind": "Group", "name": "system:serviceaccounts:default"}],
    }
    path = "/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings"
    assert send(session, "POST", path, binding).code == 201
    return session


def restricted_session():
    session, labels = Session(empty_cluster_config()), {pod_security.ENFORCE_LABEL: "restricted"}
    patch, merge = {"metadata": {"labels": labels}}, "application/merge-patch+json"
    send(session, "PATCH", "/api/v1/namespaces/default", patch, content_type=merge)
    return session


@pytest.mark.slow
def test_an_authenticated_user_is_authorized_and_replayed(tmp_path):
    session = session_with_viewer()
    assert isinstance(send(session, "GET", f"{PODS}?watch=true", user=ROBOT), WatchStream)
    assert send(session, "GET", "/api/v1/secrets?watch=true", user=ROBOT).code == 403
    assert send(session, "POST", PODS, POD, ROBOT).code == 403
    assert not session.broken
    path = tmp_path / "session.json"
    path.write_text(dump_trace(session.trace()))
    assert read_trace(path).actions == session.trace().actions
    assert replay(read_trace(path)).outcome == "holds"


def test_impersonation_needs_a_permission():
    session = session_with_viewer()
    as_root = {"impersonate_user": "root", "impersonate_group": "system:masters"}
    assert b"cannot impersonate" in send(session, "GET", PODS, user=ROBOT, **as_root).content
    assert send(session, "GET", PODS, user=User("a", ("system:masters",)), **as_root).code == 200
    assert send(session, "GET", PODS, impersonate_group="system:masters").code == 400


def test_the_invariant_notices_an_authorizer_that_ignores_verbs(monkeypatch):
    allows = rbac.rule_allows
    monkeypatch.setattr(
        rbac, "rule_allows", lambda rule, what: allows(rule, what._replace(verb="get"))
    )
    session = session_with_viewer()
    assert send(session, "POST", PODS, POD, ROBOT).code == 201
    assert [each.trace.invariant for each in session.broken] == [
        "rbac_allows_only_requests_granted_by_role"
    ]


def test_the_invariant_notices_a_level_that_is_not_enforced(monkeypatch):
    monkeypatch.setattr(pod_security.LevelVersion, "violations", lambda *arguments: ())
    session = restricted_session()
    assert send(session, "POST", PODS, POD).code == 201
    (broken,) = session.broken
    assert broken.trace.invariant == "pod_security_level_is_enforced"


def test_a_controller_gets_no_pod_past_pod_security():
    session = restricted_session()
    context = {"securityContext": {"seLinuxOptions": {"type": "\u20ac\r\nX: y"}}}
    template = {"metadata": {"labels": {"app": "a"}}, "spec": POD["spec"] | context}
    spec = {"selector": {"matchLabels": {"app": "a"}}, "template": template}
    path = "/apis/apps/v1/namespaces/default/replicasets"
    response = send(session, "POST", path, {"metadata": {"name": "web"}, "spec": spec})
    warning = dict(response.headers)["Warning"]
    assert "would violate PodSecurity" in warning
    assert "X: y" in warning
    assert warning.isascii()
    assert warning.isprintable()
    session.settle()
    assert not session.plane.objects("Pod")


def test_webhooks_are_called_for_bindings_and_evictions():
    session = Session(empty_cluster_config())
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"]}
    hook = {
        "name": "a.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {"service": {"name": "gone", "namespace": "default"}},
        "rules": [rule | {"resources": ["pods/binding", "pods/eviction"]}],
    }
    metadata = {"name": "a", "annotations": {"webhook.wavetank/a.example.com": "in-cluster"}}
    path = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
    send(session, "POST", path, {"metadata": metadata, "webhooks": [hook]})
    assert send(session, "POST", PODS, POD).code == 201
    session.settle()
    assert session.plane.object("Pod", "default/p").spec.node_name == ""
    bodies = {"binding": {"target": {"name": "n1"}}, "eviction": {}}
    for subresource, body in bodies.items():
        response = send(
            session, "POST", f"{PODS}/p/{subresource}", {"metadata": {"name": "p"}} | body
        )
        assert json.loads(response.content)["message"].endswith('service "gone" not found')


def test_a_write_that_creates_an_object_needs_create():
    session = Session(empty_cluster_config())
    rbac_path = "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
    rules = [
        {"apiGroups": ["*"], "resources": ["*"], "verbs": ["update", "patch"]},
        {"apiGroups": ["*"], "resources": ["*"], "verbs": ["create"], "resourceNames": ["mine"]},
    ]
    head, subject = {"metadata": {"name": "edit"}}, {"kind": "User", "name": "bob"}
    send(session, "POST", f"{rbac_path}/roles", head | {"rules": rules})
    binding = {"roleRef": {"kind": "Role", "name": "edit"}, "subjects": [subject]}
    send(session, "POST", f"{rbac_path}/rolebindings", head | binding)
    lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease"}

    def write(method, name, query="", **spec):
        path = (
            f"/apis/coordination.k8s.io/v1/namespaces/default/leases/{name}?fieldManager=x{query}"
        )
        type = "application/json" if method == "PUT" else "application/apply-patch+yaml"
        body = lease | {"metadata": {"name": name}, "spec": spec}
        return send(session, method, path, body, User("bob", ()), content_type=type)

    assert write("PUT", "new").code == write("PATCH", "new", "&dryRun=All").code == 403
    assert json.loads(write("PATCH", "new").content)["message"].startswith(
        'leases.coordination.k8s.io "new" is forbidden: User "bob" cannot create resource "leases"'
    )
    assert write("PUT", "new", leaseDurationSeconds=-1).code == 422  # validation comes first
    assert [write("PATCH", "mine", holderIdentity=each).code for each in "ab"] == [201, 200]
    assert not session.broken
