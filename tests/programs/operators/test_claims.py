"""The claims of a StatefulSet: their names in the final state, and when they are in use."""

import json

import pytest

from tests.programs.operators.support import case_config
from wavetank.invariants.served.final_state import final_state
from wavetank.invariants.served.reconciliation import _live_claim_consumer
from wavetank.model.cluster.clients import Call
from wavetank.programs.serve.session import Session

CORE = "/api/v1/namespaces/default"


def create(session, path, **data):
    response = session.call(Call("user", "POST", path, body=json.dumps(data)))
    assert response.code == 201, response
    return response.body


@pytest.fixture
def session():
    session = Session(case_config(controllers="statefulset"))
    uid = create(session, f"{CORE}/configmaps", metadata={"name": "owner"})["metadata"]["uid"]
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": uid}
    labels, containers = {"app": "db"}, [{"name": "db", "image": "db:1"}]
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    spec = {
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": {"containers": containers}},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    }
    metadata = {"name": "db", "ownerReferences": [owner]}
    create(session, "/apis/apps/v1/namespaces/default/statefulsets", metadata=metadata, spec=spec)
    session.settle()
    return session


def test_ordinal_is_not_mistaken_for_a_generated_suffix(session):
    create(session, f"{CORE}/configmaps", metadata={"generateName": "db-"})
    claim = "PersistentVolumeClaim default/data-db-0"
    assert claim in dict(final_state(session.plane, (), [claim]))


def test_a_workload_needs_its_claims_until_its_owner_is_deleted(session):
    assert _live_claim_consumer(session.plane, "default/data-db-0") == "StatefulSet default/db"
    session.call(Call("user", "DELETE", f"{CORE}/configmaps/owner"))
    assert session.plane.stored_objects("StatefulSet")
    assert _live_claim_consumer(session.plane, "default/data-db-0") == ""
