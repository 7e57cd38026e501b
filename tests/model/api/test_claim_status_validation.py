"""A ResourceClaim is reserved only while it is allocated, and its allocation does not change."""

import pytest

from wavetank.model.api.devices import ResourceClaim
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta, UntypedStruct
from wavetank.model.api.status_validation import validate_status_update

POD = {"resource": "pods", "name": "a", "uid": "1"}
ALLOCATED = {"allocation": {"devices": {"results": [{"device": "d0"}]}}}
RESERVED = ALLOCATED | {"reservedFor": [POD]}


@pytest.mark.parametrize(
    ("old", "new", "deleted_at", "fields"),
    [
        ({}, RESERVED, None, []),
        (RESERVED, RESERVED, 5, []),
        (RESERVED, {}, 5, []),
        ({}, {"reservedFor": [POD]}, None, ["status.reservedFor"]),
        (ALLOCATED, RESERVED, 5, ["status.reservedFor"]),
        (RESERVED, ALLOCATED | {"reservedFor": [POD, POD]}, None, ["status.reservedFor[1]"]),
        (ALLOCATED, {"allocation": {"devices": {}}}, None, ["status.allocation"]),
    ],
)
def test_status_update_of_a_claim(old, new, deleted_at, fields):
    metadata = ObjectMeta("gpu", deletion_timestamp=deleted_at)
    claims = (ResourceClaim(metadata, status=UntypedStruct(freeze(each))) for each in (old, new))
    assert [each.field for each in validate_status_update(*claims, of_jobs=True)] == fields
