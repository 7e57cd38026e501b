"""Every name that a listing prints is accepted as input, and means what the listing says."""

import json
import re

import pytest

from wavetank.cli import _parse_arguments, main
from wavetank.cli.hunt import _hunt_request_kwargs
from wavetank.core.extensions import lookup_invariant
from wavetank.core.models import model_named, variants_of
from wavetank.core.variants.restrictions import (
    ETCD_OPERATIONS,
    USER_OPERATIONS,
    cluster_config,
    fault_limits,
)
from wavetank.search.explore.bounds import apply_settings, build_search_problem
from wavetank.search.hunts import DRIVER_NAMES
from wavetank.search.hunts.request import HuntRequest

MODELS = ("raft", "etcd", "kube", "network", "full")


@pytest.fixture
def output(capsys):
    def run(*arguments):
        assert main(arguments) == 0
        return capsys.readouterr().out

    return run


def fields_of(text):
    """Parse an entry that is shown in full."""
    lines = re.sub(r"\n {4}", " ", text).splitlines()[1:]
    return dict(line.strip().split(": ", 1) for line in lines if ": " in line)


def request(*arguments):
    return HuntRequest.of(**_hunt_request_kwargs(_parse_arguments(["hunt", *arguments])))


@pytest.mark.slow
def test_listed_models_are_accepted(output):
    names = re.findall(r"^  ([\w-]+)  ", output("models"), re.MULTILINE)
    assert {*MODELS, "served", "operations"} <= set(names)
    for name in names:
        assert output("models", name).startswith(f"{name}\n")
        assert output("invariants", "--model", name, "--quiet")
        assert request("--model", name, "--plain").model.name == name


@pytest.mark.slow
@pytest.mark.parametrize("model", MODELS)
def test_listed_faults_are_accepted(model, output):
    listed = dict(
        each.split("=") for each in fields_of(output("models", model))["faults"].split(", ")
    )
    assert listed.pop("container_crashes", None) == listed.get("lose_readiness")  # one limit
    assert fault_limits(model_named(model).config()) == {
        name: int(count) for name, count in listed.items() if count != "0"
    }
    overview = output("models")
    for name in listed:
        assert re.search(rf"\b{name}\b", overview)
        only = request("--model", model, "--plain", "--faults", f"{name}=7")
        assert fault_limits(only.config) == {name: 7}
        assert name not in fault_limits(request("--model", model, "--plain", f"{name}=0").config)
        assert fault_limits(request("--model", model, "--plain", f"{name}=7").config)[name] == 7
        assert build_search_problem(only.model, [], [], without=[name]).without


@pytest.mark.slow
@pytest.mark.parametrize("model", MODELS)
def test_listed_settings_actions_and_variants_are_accepted(model, output):
    fields, built_model = fields_of(output("models", model)), model_named(model)
    default = built_model.config()
    for setting in fields["settings"].split():
        assert apply_settings(built_model, [setting], default) == default, setting
    actions = fields["actions"].split(", ")
    assert len(build_search_problem(built_model, [], [], without=actions).without) == len(actions)
    for name in fields["variants"].split(", "):
        variant = variants_of(model)[name]
        for spelling in (name, name.replace(" ", "_")):
            assert request("--model", model, "--variant", spelling).config == variant


@pytest.mark.slow
@pytest.mark.parametrize("model", ["kube", "network", "full"])
def test_listed_user_operations_are_accepted(model, output):
    fields = fields_of(output("models", model))
    names = fields["user operations"].split(", ")
    assert names == [e for e in USER_OPERATIONS if model == "full" or e not in ETCD_OPERATIONS]
    assert set(names) <= set(fields["actions"].split(", "))
    for name in names:
        config = request("--model", model, "--plain", "--user-operations", name).config
        assert cluster_config(config).user_operations == (USER_OPERATIONS[name],)


@pytest.mark.costly
def test_listed_invariants_and_components_are_accepted(output):
    listing = output("invariants")
    names = re.findall(r"^  (\w+)", listing, re.MULTILINE)
    assert names == output("invariants", "--quiet").split()
    rows = json.loads(output("invariants", *names, "--format", "json"))
    assert [row["name"] for row in rows] == names
    for row in rows:
        assert lookup_invariant(model_named(row["models"][0]), row["name"]).doc == row["says"]
    selected = set()
    for component in re.findall(r"^(\S+):$", listing, re.MULTILINE):
        selected.update(output("invariants", "--component", component, "--quiet").split())
    assert selected == set(names)


@pytest.mark.costly
def test_listed_defects_are_accepted(output):
    rows = json.loads(output("defects", "--format", "json"))
    ids = [line.split()[0] for line in output("defects").splitlines()[:-1]]
    assert ids == [row["id"] for row in rows]
    assert output("defects", "--quiet", *(row["name"] for row in rows)).split() == ids
    violated = sorted({name for row in rows for name in row["breaks"]})
    assert output("invariants", "--quiet", *violated).split() == violated
    for row in rows:
        assert request("--defect", row["id"], "--model", row["world"]).defect.name == row["name"]


def test_one_entry_is_shown_with_its_source(output):
    invariant = fields_of(output("invariants", "leader_completeness"))
    assert invariant["component"] == "raft"
    assert invariant["source"]
    defect = fields_of(output("defects", "r3"))
    assert (defect["model"], defect["find it"]) == ("raft", "wavetank hunt --defect R3")
    assert defect["source"]


@pytest.mark.parametrize("name", DRIVER_NAMES)
def test_listed_drivers_are_accepted(name):
    assert request("--plain", "--driver", name).driver == name


@pytest.mark.slow
@pytest.mark.parametrize("model, bounds", [("raft", "crash=1"), ("kube", "lose_readiness=1")])
def test_bounds_printed_by_explore_are_accepted(model, bounds, capsys):
    def printed(*words):
        assert main(["explore", "--model", model, *words, "--states", "1", "--no-save"]) == 3
        return capsys.readouterr().out.splitlines()[0].removeprefix("bounds: ").split()

    words = printed(bounds)
    assert bounds in words
    assert printed(*(word for word in words if "[" not in word)) == words


def test_a_fault_that_shares_a_limit_is_listed_and_accepted(output):
    assert "container_crashes" in output("models")
    config = request("--model", "kube", "--plain", "--faults", "container_crashes=7").config
    assert fault_limits(config) == {"lose_readiness": 7}
    assert config.excluded_faults == ("lose_readiness",)
