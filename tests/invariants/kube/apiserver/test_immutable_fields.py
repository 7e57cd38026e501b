"""Mistakes that change a fixed field are reported, and the changes that the API allows are not."""

import pytest

from tests.invariants.kube.apiserver.test_updates import (
    POD,
    updated,
    with_meta,
    with_status,
)
from tests.invariants.kube.controllers.planted_faults import (
    ROUND,
    STATEFUL_SET,
    WEB,
    assert_detected,
    cluster,
    edit,
)
from wavetank.core.defects.source_edit import SourceEdit
from wavetank.invariants.kube.apiserver.deletion import (
    deletion_timestamp_never_cleared_or_postponed,
)
from wavetank.invariants.kube.apiserver.immutable_fields import (
    RECORDED,
    VALIDATED,
    immutable_fields_never_change,
)
from wavetank.invariants.kube.oracle.field_changes import FieldRule
from wavetank.model.api.batch import JobSpec
from wavetank.model.api.codec import decode
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.schema import openapi
from wavetank.model.api.storage_validation import volume_change
from wavetank.model.cluster.config import batch_job
from wavetank.model.cluster.edit_operations import PatchObject
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.cluster.users import Scale

GATED = {"schedulingGates": [{"name": "a"}]}


def container(**fields):
    return {"containers": [{"name": "a", "image": "a:1", **fields}]}


def csi(**fields):
    return {"csi": {"driver": "a", "volumeHandle": "a", **fields}}


def scratch(size):
    return {"volumes": [{"name": "a", "emptyDir": {"sizeLimit": size}}]}


EXPANDABLE = csi(controllerExpandSecretRef={"name": "a", "namespace": "a"})


@pytest.mark.parametrize(
    ("kind", "old", "allowed", "forbidden"),
    [
        ("Pod", container(), container(image="a:2"), container(command=["sh"])),
        ("Pod", {}, {"nodeName": "n1"}, {"hostname": "other"}),
        ("Pod", {}, {"tolerations": [{"key": "a"}]}, {"nodeSelector": {"a": "b"}}),
        ("Pod", GATED, {"nodeSelector": {"a": "b"}}, {"schedulingGates": [{"name": "b"}]}),
        ("Pod", {"activeDeadlineSeconds": 9}, {"activeDeadlineSeconds": 8}, {}),
        ("Job", {"completions": 1}, {"completions": 1, "parallelism": 2}, {"completions": 2}),
        ("Node", {"providerID": "a"}, {"providerID": "a", "podCIDRs": ["10.0.0.0/8"]}, {}),
        ("PersistentVolumeClaim", {}, {"volumeName": "a"}, {"accessModes": ["ReadOnlyMany"]}),
        ("Pod", scratch("1Ki"), scratch("1024"), scratch("1k")),
        ("PersistentVolume", csi(), EXPANDABLE, csi(volumeHandle="b")),
        ("PersistentVolume", EXPANDABLE, EXPANDABLE, csi()),
        ("Service", {"healthCheckNodePort": 1}, {}, {"healthCheckNodePort": 2}),
        ("ResourceQuota", {"scopes": ["a", "b"]}, {"scopes": ["b", "a"]}, {"scopes": ["a"]}),
        ("ResourceSlice", {"pool": {}}, {"pool": {"generation": 2}}, {"pool": {"name": "b"}}),
    ],
)
def test_spec_changes(kind, old, allowed, forbidden):
    cls = kind_named(kind).cls
    was, good, bad = (
        decode(cls, {"metadata": {"name": "a"}, "spec": spec}) for spec in (old, allowed, forbidden)
    )
    assert not updated(immutable_fields_never_change, was, good)
    assert len(updated(immutable_fields_never_change, was, bad)) == 1


def test_the_api_server_lets_a_volume_get_its_first_expansion_secret():
    cls = kind_named("PersistentVolume").cls
    old, new = (decode(cls, {"metadata": {}, "spec": spec}) for spec in (csi(), EXPANDABLE))
    assert not list(volume_change(old, new))
    assert list(volume_change(new, old))


def test_a_dropped_qos_class():
    dropped = with_status(POD, rest=POD.status.rest.discard("qosClass"))
    (message,) = updated(immutable_fields_never_change, POD, dropped)
    assert "status.qosClass cannot change once it is set" in message


def test_the_deletion_of_any_kind_is_final():
    was = with_meta(STATEFUL_SET, deletion_timestamp=5)
    assert updated(deletion_timestamp_never_cleared_or_postponed, was, STATEFUL_SET)


def test_an_api_server_that_skips_a_validation():
    patch = ObjectPatch("StatefulSet", "*", {"spec": {"serviceName": "other"}})
    module = "wavetank.model.api.workload_validation"
    assert_detected(
        "immutable_fields_never_change",
        cluster(STATEFUL_SET, patches=(patch,)),
        [PatchObject(0, "default/db"), ROUND],
        [SourceEdit(module, "_fixed", "service_name=spec.service_name,", "")],
        "spec.serviceName is immutable",
    )


@pytest.mark.parametrize(
    ("mistake", "expected"),
    [
        (
            ("job.controller", "_with_counts", "status.start_time is None and ", ""),
            "status.startTime cannot change",
        ),
        (
            ("kubelet.status", "reported_status", "=sandbox.start_time", "=sandbox.ready_since"),
            "status.startTime cannot change",
        ),
        (
            ("replica_set", "status_of", "=rs.metadata.generation", "=rs.metadata.generation % 2"),
            "status.observedGeneration never decreases",
        ),
    ],
)
def test_a_component_that_rewrites_its_record(mistake, expected):
    config = cluster(WEB, batch_job(JobSpec(completions=3)))
    script = [ROUND, ROUND, Scale("default/web", 0), ROUND, ROUND]
    name = "monotonic_status_fields_never_regress"
    assert_detected(name, config, script, [edit(*mistake)], expected)


def unknown_fields(type_name, rules):
    fields = openapi.struct(type_name)
    for name, rule in rules.items():
        if name and name not in fields:
            yield name
        elif not isinstance(rule, FieldRule):
            yield from unknown_fields(fields[name].type, rule)


def test_every_rule_names_a_field_of_the_api():
    statuses = ((kind, {"status": rules}) for kind, rules in RECORDED.items())
    for kind, rules in (*VALIDATED.items(), *statuses):
        name = openapi.struct_of(kind_named(kind).api_version, kind)
        assert not list(unknown_fields(name, rules)), kind
