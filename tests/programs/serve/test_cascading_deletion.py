"""How things end in a served cluster: with their owners, with their namespace, or not at all."""

from __future__ import annotations

import json
from typing import Any

import pytest

from wavetank.core.extensions import lookup_invariant
from wavetank.core.traces.replay import replay
from wavetank.model.api.json_mapping import thaw
from wavetank.model.apiserver.atomic_runner import handle_atomically
from wavetank.model.apiserver.rendering import HttpResponse
from wavetank.model.apiserver.requests import Delete
from wavetank.model.cluster.clients import Call
from wavetank.model.controllers.deployment import DEPLOYMENT_CONTROLLER
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session

CONFIGS = "/api/v1/namespaces/default/configmaps"


class Client:
    """Somebody who makes and deletes ConfigMaps; after each request everybody works."""

    def __init__(self) -> None:
        self.session = Session(empty_cluster_config())
        self.session.settle()

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        sent = "" if body is None else json.dumps(body)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        call = Call("somebody", method, path, content_type=kind, body=sent)
        answer = self.session.call(call)
        assert isinstance(answer, HttpResponse) and answer.code < 300, answer
        self.session.settle()
        return thaw(answer.body)

    def make(self, name: str, *owners: Any, blocks: bool = True, **metadata: Any) -> Any:
        references = [
            {
                "apiVersion": "v1",
                "kind": "ConfigMap",
                "name": owner["metadata"]["name"],
                "uid": owner["metadata"]["uid"],
                "blockOwnerDeletion": blocks,
            }
            for owner in owners
        ]
        metadata |= {"name": name, "ownerReferences": references}
        return self.ask("POST", CONFIGS, {"metadata": metadata})

    def delete(self, name: str, policy: str = "Background") -> None:
        self.ask("DELETE", f"{CONFIGS}/{name}?propagationPolicy={policy}")

    @property
    def there(self) -> list[str]:
        names = (each.metadata.name for each in self.session.plane.objects("ConfigMap"))
        return [name for name in names if name != "kube-root-ca.crt"]


@pytest.fixture
def client() -> Client:
    return Client()


def test_owner_deletion_cascades_transitively(client: Client) -> None:
    owner = client.make("a")
    client.make("c", client.make("b", owner))
    client.delete("a")
    assert client.there == []


def test_dependent_stays_while_any_owner_exists(client: Client) -> None:
    first, second = client.make("a"), client.make("b")
    client.make("c", first, second)
    client.delete("a")
    assert client.there == ["b", "c"]
    (left,) = client.session.plane.object("ConfigMap", "default/c").metadata.owner_references
    assert left.name == "b"
    client.delete("b")
    assert client.there == []


def test_dependent_of_a_nonexistent_owner_is_collected(client: Client) -> None:
    client.make("a", {"metadata": {"name": "b", "uid": "no such uid"}})
    assert client.there == []


def test_dependent_of_an_unknown_owner_kind_is_not_collected(client: Client) -> None:
    unknown = {"apiVersion": "example.com/v1", "kind": "Website", "name": "w", "uid": "u"}
    client.ask("POST", CONFIGS, {"metadata": {"name": "a", "ownerReferences": [unknown]}})
    assert client.there == ["a"]


def test_orphans_stay_and_have_no_owner(client: Client) -> None:
    client.make("b", client.make("a"))
    client.delete("a", "Orphan")
    assert client.there == ["b"]
    assert client.session.plane.object("ConfigMap", "default/b").metadata.owner_references == ()


def test_foreground_deletion_waits_for_blocking_dependents(client: Client) -> None:
    owner = client.make("a")
    client.make("b", owner, finalizers=["example.com/held"])
    client.make("c", owner, blocks=False, finalizers=["example.com/held"])
    client.delete("a", "Foreground")
    assert client.there == ["a", "b", "c"]
    client.ask("PATCH", f"{CONFIGS}/b", {"metadata": {"finalizers": None}})
    assert client.there == ["c"]


def test_ownership_cycle_does_not_block_deletion(client: Client) -> None:
    first = client.make("a")
    second = client.make("b", first)
    reference = {"apiVersion": "v1", "kind": "ConfigMap", "name": "b", "blockOwnerDeletion": True}
    reference["uid"] = second["metadata"]["uid"]
    client.ask("PATCH", f"{CONFIGS}/a", {"metadata": {"ownerReferences": [reference]}})
    client.delete("a", "Foreground")
    assert client.there == []


@pytest.mark.slow
def test_terminating_namespace_is_removed_once_empty(client: Client) -> None:
    client.ask("POST", "/api/v1/namespaces", {"metadata": {"name": "x"}})
    held = {"metadata": {"name": "a", "finalizers": ["example.com/held"]}}
    client.ask("POST", "/api/v1/namespaces/x/configmaps", held)
    client.ask("DELETE", "/api/v1/namespaces/x")
    namespace = client.session.plane.object("Namespace", "x")
    reported = [(each.type, each.message) for each in namespace.status.conditions]
    assert ("NamespaceFinalizersRemaining", "left: example.com/held in 1") in reported
    free = {"metadata": {"finalizers": None}}
    client.ask("PATCH", "/api/v1/namespaces/x/configmaps/a", free)
    client.session.pass_time(10)
    assert client.session.plane.object("Namespace", "x") is None
    client.session.rest()
    assert not client.session.broken


def test_a_controller_deletes_a_namespace_as_a_client_does(client: Client) -> None:
    client.ask("POST", "/api/v1/namespaces", {"metadata": {"name": "x"}})
    plane = client.session.plane
    store, _, answer = handle_atomically(plane.store, plane.mint, Delete("Namespace", "x"), 9)
    assert answer.obj.phase == "Terminating"
    assert store.get("/registry/namespaces/x") is not None


@pytest.mark.slow
def test_unmet_liveness_invariant_is_reported_and_replays(monkeypatch) -> None:
    ignore_events = (lambda view, event: ()).__code__
    monkeypatch.setattr(DEPLOYMENT_CONTROLLER.keys, "__code__", ignore_events)
    monkeypatch.setattr(
        "wavetank.programs.serve.session.invariants_for",
        lambda model: [lookup_invariant(model, "deployment_rollout_completes")],
    )
    session = Session(empty_cluster_config())
    labels = {"app": "web"}
    spec = {
        "selector": {"matchLabels": labels},
        "template": {
            "metadata": {"labels": labels},
            "spec": {"containers": [{"name": "web", "image": "web:1"}]},
        },
    }
    body = json.dumps({"metadata": {"name": "web"}, "spec": spec})
    session.call(Call("us", "POST", "/apis/apps/v1/namespaces/default/deployments", body=body))
    before = session.plane
    session.rest()
    (broken,) = session.broken
    assert broken.words.startswith(
        "deployment_rollout_completes is not satisfied after the recovery"
    )
    assert session.plane is before
    assert replay(broken.trace).outcome == "same"
