"""The table classifies exactly the fields of the schema, and a pass names the ignored ones."""

import re
from functools import cache

import pytest
import yaml

from tests.conventions.sources import TEXTS
from wavetank.manifests.field_table import (
    CLASSIFIED_KINDS,
    IGNORED,
    MODELLED,
    NO_EFFECT,
    entries_of,
    field_table,
    ignored_fields_of,
)
from wavetank.manifests.read import read_manifests_text
from wavetank.model.api.schema.openapi import struct_fields, struct_name_of


@cache
def reachable_structs():
    """The structs of the classified kinds, except those within an ignored field or a status."""
    found = [struct_name_of(v, kind) for v, kinds in CLASSIFIED_KINDS.items() for kind in kinds]
    for struct in found:
        for field, schema in struct_fields(struct).items():
            inner = schema.type.lstrip("[]{}")
            is_open = any(each.status != IGNORED for each in entries_of(struct, field))
            if "/" in inner and is_open and field != "status" and inner not in found:
                found.append(inner)
    return found


def test_every_field_of_the_schema_has_one_class():
    wrong = [
        f"{struct}.{field}"
        for struct in reachable_structs()
        for field in struct_fields(struct)
        if sum(each.sign != "=" for each in entries_of(struct, field)) != 1
    ]
    assert not wrong, "classify these in wavetank/manifests/field_table.yaml"


def test_every_entry_is_a_field_of_the_schema():
    known = {
        (name, field)
        for struct in reachable_structs()
        for name in (struct.partition("/")[2], struct.rpartition("/")[2])
        for field in struct_fields(struct)
    }
    entries = [(struct, each) for struct, row in field_table().items() for each in row]
    assert {(struct, each.field) for struct, each in entries} - known == set()
    assert {each.status for _, each in entries} == {MODELLED, NO_EFFECT, IGNORED}


@pytest.mark.slow
def test_the_model_mentions_every_modelled_field_outside_its_schema_and_validation():
    skipped = re.compile("/schema/|validation|client_rules|feature_gates|/raft/|/etcd/")
    source = "".join(
        t for n, t in TEXTS.items() if n.startswith("model/") and not skipped.search(n)
    )
    words = {each.replace("_", "").lower() for each in re.findall(r'[."](\w+)', source)}
    entries = [each for row in field_table().values() for each in row if each.status == MODELLED]
    assert [each.field for each in entries if each.field.lower() not in words] == []
    assert [each.pattern for each in entries if each.pattern not in source] == []


def ignored_in(kind, spec, **metadata):
    version = next(v for v, kinds in reversed(CLASSIFIED_KINDS.items()) if kind in kinds)
    data = {
        "apiVersion": version,
        "kind": kind,
        "metadata": {"name": "a", **metadata},
        "spec": spec,
    }
    (obj,) = read_manifests_text([("a.yaml", yaml.safe_dump(data))]).objects
    return sorted(ignored_fields_of(obj))


@pytest.mark.parametrize(
    ("pod", "container", "named"),
    [
        ({"imagePullSecrets": [], "setHostnameAsFQDN": False}, {"workingDir": "/srv"}, None),
        ({}, {"imagePullPolicy": "IfNotPresent"}, None),
        ({}, {"image": "a:latest", "imagePullPolicy": "Always"}, None),
        ({}, {"imagePullPolicy": "Always"}, "imagePullPolicy"),
        ({"volumes": [{"name": "v", "emptyDir": {}}]}, {}, None),
        (
            {"volumes": [{"name": "v", "emptyDir": {"sizeLimit": "1Gi"}}]},
            {},
            "volumes.emptyDir.sizeLimit",
        ),
        ({"volumes": [{"name": "v", "nfs": {"server": "s", "path": "/"}}]}, {}, "volumes.nfs"),
        ({}, {"resources": {"limits": {"cpu": "1"}}}, None),
        (
            {},
            {"resources": {"limits": {"ephemeral-storage": "1Gi"}}},
            "resources.limits[ephemeral-storage]",
        ),
        (
            {},
            {"livenessProbe": {"tcpSocket": {"host": "db", "port": 80}}},
            "livenessProbe.tcpSocket.host",
        ),
    ],
)
def test_a_field_of_a_pod_is_named_unless_it_has_its_default(pod, container, named):
    spec = {"containers": [{"name": "a", "image": "a:1", **container}], **pod}
    job = {"template": {"spec": {"restartPolicy": "Never", **spec}}}
    cron_job = {"schedule": "@daily", "jobTemplate": {"spec": job}}
    assert ignored_in("Pod", spec) == ignored_in("CronJob", cron_job) == [named] * bool(named)


def test_fields_and_annotations_of_a_service_are_named():
    spec = {"type": "LoadBalancer", "ports": [{"port": 80}], "ipFamilies": ["IPv4"]}
    assert ignored_in("Service", spec | {"allocateLoadBalancerNodePorts": True}) == []
    spec |= {"allocateLoadBalancerNodePorts": False, "externalIPs": ["192.0.2.1"]}
    annotations = {"cloud.google.com/neg": "{}", "example.com/team": "shop"}
    assert ignored_in("Service", spec, annotations=annotations) == [
        "allocateLoadBalancerNodePorts",
        "annotations[cloud.google.com/neg]",
        "externalIPs",
    ]
