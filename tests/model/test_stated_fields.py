"""Public fields hold plain values, and a configuration still knows which of them were stated."""

import json
import pickle

import attrs
import pytest
import yaml

import wavetank
from wavetank import Behaviour, ControlPlaneConfig, KubeConfig, NetworkConfig, RaftConfig
from wavetank.core.traces.codec import to_json_data
from wavetank.model.api.condition_status import ConditionStatus
from wavetank.model.digest import digest
from wavetank.model.evolve import evolve
from wavetank.model.stated_fields import is_stated
from wavetank.stateful import within_seconds

FIELDS = [
    (ControlPlaneConfig, "lease_duration", {"hosts": 3}),
    (RaftConfig, "members", {"terms": 9}),
    (KubeConfig, "api_servers", {"warm_up": 1}),
    (NetworkConfig, "apply_with", {"warm_up": 1}),
    (Behaviour, "opens_after", {"exit_code": 1}),
]


@pytest.mark.parametrize("copy", [attrs.evolve, evolve])
@pytest.mark.parametrize(("kind", "name", "other"), FIELDS)
def test_a_stated_default_survives_copies_and_changes_no_value(kind, name, other, copy):
    default = {name: getattr(kind(), name)}
    stated = kind(**default)
    assert not is_stated(copy(kind(), **other), name)
    assert is_stated(copy(stated, **other), name)
    assert is_stated(copy(kind(), **other, **default), name)
    assert is_stated(pickle.loads(pickle.dumps(stated)), name)
    for view in (hash, repr, digest, to_json_data):
        assert view(stated) == view(kind())


def test_a_positional_argument_is_stated():
    assert is_stated(RaftConfig(3), "members")


@pytest.mark.slow
def test_no_public_default_is_a_subclass_of_a_number_or_string():
    classes = (getattr(wavetank, name) for name in wavetank.__all__)
    defaults = {
        type(each.default)
        for kind in classes
        if isinstance(kind, type) and attrs.has(kind)
        for each in attrs.fields(kind)
        if isinstance(each.default, int | str)
    }
    assert defaults - {ConditionStatus} == {bool, int, str}


@pytest.mark.costly
def test_a_default_timeout_is_a_duration(tank_simulation):
    seconds = ControlPlaneConfig().lease_duration
    within_seconds(seconds)
    cluster = tank_simulation()
    start = cluster.state.clock
    cluster.run_for(seconds)
    assert cluster.state.clock == start + 15


@pytest.mark.parametrize("dump", [json.dumps, yaml.safe_dump, yaml.dump])
@pytest.mark.parametrize("text", ["True", "False", "Unknown"])
def test_a_condition_status_is_written_as_its_text(dump, text):
    status = ConditionStatus(text)
    assert dump({status: [status, status]}) == dump({text: [text, text]})
