"""Mistakes that change a fixed field are reported, and the changes that the API allows are not."""

import pytest

from tests.invariants.kube.apiserver.test_updates import (
    POD,
    update_violations,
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
    STATUS_FIELD_RULES,
    UPDATE_VALIDATION_RULES,
    immutable_fields_never_change,
)
from wavetank.invariants.kube.oracle.field_changes import FieldRule
from wavetank.model.api.batch import JobSpec
from wavetank.model.api.codec import decode
from wavetank.model.api.kinds import kind_by_name
from wavetank.model.api.schema import openapi
from wavetank.model.api.storage_validation import validate_pv_update
from wavetank.model.cluster.config import batch_job
from wavetank.model.cluster.edit_operations import PatchObject
from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.cluster.users import Scale

GATED = {"schedulingGates": [{"name": "a"}]}


def container(**fields):
    return {"containers": [{"name": "a", "image": "a:1", **fields}]}


def csi(**fields):
    return {"csi": {"driver": "a", "volumeHandle": "a", **fields}}


def empty_dir_volumes(size):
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
        ("Pod", empty_dir_volumes("1Ki"), empty_dir_volumes("1024"), empty_dir_volumes("1k")),
        ("PersistentVolume", csi(), EXPANDABLE, csi(volumeHandle="b")),
        ("PersistentVolume", EXPANDABLE, EXPANDABLE, csi()),
        ("Service", {"healthCheckNodePort": 1}, {}, {"healthCheckNodePort": 2}),
        ("ResourceQuota", {"scopes": ["a", "b"]}, {"scopes": ["b", "a"]}, {"scopes": ["a"]}),
        ("ResourceSlice", {"pool": {}}, {"pool": {"generation": 2}}, {"pool": {"name": "b"}}),
    ],
)
def test_only_immutable_spec_changes_are_reported(kind, old, allowed, forbidden):
    cls = kind_by_name(kind).cls
    was, good, bad = (
        decode(cls, {"metadata": {"name": "a"}, "spec": spec}) for spec in (old, allowed, forbidden)
    )
    assert not update_violations(immutable_fields_never_change, was, good)
    assert len(update_violations(immutable_fields_never_change, was, bad)) == 1


def test_the_api_server_lets_a_volume_get_its_first_expansion_secret():
    cls = kind_by_name("PersistentVolume").cls
    old, new = (decode(cls, {"metadata": {}, "spec": spec}) for spec in (csi(), EXPANDABLE))
    assert not list(validate_pv_update(old, new))
    assert list(validate_pv_update(new, old))


def test_dropped_qos_class_is_reported():
    dropped = with_status(POD, rest=POD.status.rest.discard("qosClass"))
    (message,) = update_violations(immutable_fields_never_change, POD, dropped)
    assert "status.qosClass cannot change once it is set" in message


def test_the_deletion_of_any_kind_is_final():
    was = with_meta(STATEFUL_SET, deletion_timestamp=5)
    assert update_violations(deletion_timestamp_never_cleared_or_postponed, was, STATEFUL_SET)


def test_skipped_api_server_validation_is_detected():
    patch = ObjectPatch("StatefulSet", "*", {"spec": {"serviceName": "other"}})
    module = "wavetank.model.api.workload_validation"
    assert_detected(
        "immutable_fields_never_change",
        cluster(STATEFUL_SET, patches=(patch,)),
        [PatchObject(0, "default/db"), ROUND],
        [SourceEdit(module, "_immutable_spec_fields", "service_name=spec.service_name,", "")],
        "spec.serviceName is immutable",
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mistake", "expected"),
    [
        (
            ("job.controller", "_with_pod_counts", "status.start_time is None and ", ""),
            "status.startTime cannot change",
        ),
        (
            (
                "kubelet.status",
                "generate_api_pod_status",
                "=sandbox.start_time",
                "=sandbox.ready_since",
            ),
            "status.startTime cannot change",
        ),
        (
            (
                "replica_set",
                "compute_replica_set_status",
                "=rs.metadata.generation",
                "=rs.metadata.generation % 2",
            ),
            "status.observedGeneration never decreases",
        ),
    ],
)
def test_component_rewriting_an_immutable_record_is_detected(mistake, expected):
    config = cluster(WEB, batch_job(JobSpec(completions=3)))
    script = [ROUND, ROUND, Scale("default/web", 0), ROUND, ROUND]
    name = "monotonic_status_fields_never_regress"
    assert_detected(name, config, script, [edit(*mistake)], expected)


def unknown_fields(type_name, rules):
    fields = openapi.struct_fields(type_name)
    for name, rule in rules.items():
        if name and name not in fields:
            yield name
        elif not isinstance(rule, FieldRule):
            yield from unknown_fields(fields[name].type, rule)


def test_every_rule_names_a_field_of_the_api():
    statuses = ((kind, {"status": rules}) for kind, rules in STATUS_FIELD_RULES.items())
    for kind, rules in (*UPDATE_VALIDATION_RULES.items(), *statuses):
        name = openapi.struct_name_of(kind_by_name(kind).api_version, kind)
        assert not list(unknown_fields(name, rules)), kind
