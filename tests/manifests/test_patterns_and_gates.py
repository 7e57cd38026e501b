"""Patterns of custom resources, cron schedules, feature gates, and Secrets in messages."""

import json
import re
from random import Random

import pytest

from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.invariants.kube.oracle.api_custom import schema_errors
from wavetank.manifests.gated_fields import override_feature_gates
from wavetank.manifests.read import read_manifests_text
from wavetank.model.api.cron_syntax import cron_schedule_error
from wavetank.model.api.feature_gates import FEATURE_GATES, disabled_gates
from wavetank.model.api.schema.openapi import struct_fields
from wavetank.model.api.structural.patterns import may_match
from wavetank.model.controllers.cron_job.schedule import parse_schedule


def read(*objects):
    return read_manifests_text([("a.json", "\n".join(map(json.dumps, objects)))])


def make_object(api_version, kind, name="web", **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def read_site(pattern, host):
    schema = {"type": "object", "properties": {"host": {"type": "string", "pattern": pattern}}}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    names = {"kind": "Site", "plural": "sites"}
    spec = {"group": "a.io", "scope": "Namespaced", "names": names, "versions": [version]}
    definition = make_object(
        "apiextensions.k8s.io/v1", "CustomResourceDefinition", "sites.a.io", spec=spec
    )
    return read(definition, make_object("a.io/v1", "Site", host=host))


@pytest.mark.parametrize(
    ("pattern", "good", "bad"),
    [
        ("^[[:alnum:]]+$", "shop1", "shop-1"),
        (r"^\p{L}+$", "Straße", "123"),
        ("^([a-z0-9]+-?)+$", "a" * 5000, "a" * 5000 + "!"),
        (r"^\d+$|^x\z", "12", "12\n"),
        (r"^\w+$", "a_1", "é"),
        (r"^a(?i)b\Q.*\E[^\W\d]{2}$", "aB.*xy", "AB.*xy"),
        (r"^\p{Greek}+$", "αβ", "ab"),
        (r"^\pL{1,500}$", "é" * 500, "é" * 501),
        (r"^(?<name>a)\\C\Q\C\E$", r"a\C\C", "a"),
    ],
    ids=["posix", "unicode", "linear", "end", "ascii", "flags", "script", "large", "quoted"],
)
def test_a_pattern_has_the_meaning_that_it_has_in_go(pattern, good, bad):
    assert read_site(pattern, good).warnings == ()
    with pytest.raises(BadInput, match="host in body should match"):
        read_site(pattern, bad)
    schema = {"type": "string", "pattern": pattern}
    assert not list(schema_errors(good, schema))
    assert list(schema_errors(bad, schema))


def test_half_a_surrogate_pair_is_the_replacement_character():
    assert may_match(r"^\x{FFFD}$", "\ud800")
    assert not may_match("\ud800", "a")
    assert not list(schema_errors("\ud800", {"type": "string", "pattern": r"^\x{FFFD}$"}))


@pytest.mark.parametrize(
    "pattern", ["^(?!kube)", r"(a)\1", "a**", "a{1001}", "[z-a]", r"a\Z", "(", r"\C"]
)
def test_a_definition_with_a_pattern_that_go_refuses_is_refused(pattern, capfd):
    with pytest.raises(BadInput, match="pattern: must be a valid regular expression"):
        read_site(pattern, "a")
    assert capfd.readouterr().err == ""


@pytest.mark.parametrize("pattern", [r"^\p{ASCII}+$", r"[\P{^Letter}]", r"\p{greek}"])
def test_a_unicode_class_that_only_go_knows_is_a_warning(pattern):
    (warning,) = read_site(pattern, "abc").warnings
    assert (warning.id, warning.place.path) == ("pattern-not-understood", "host")


@pytest.mark.slow
def test_patterns_agree_with_python_where_the_two_syntaxes_agree():
    random = Random(0)

    def draw(depth):
        if not depth:
            return random.choice(["a", "b", ".", "[^a]", r"\b", "^", "-", ""])
        left, right = draw(depth - 1), draw(depth - 1)
        repeat = random.choice(["*", "+", "?", "{2}", "{1,2}", "{2,}", "*?"])
        return random.choice([left + right, f"(?:{left}|{right})", f"({left}){repeat}"])

    for _ in range(300):
        pattern = f"^{draw(3)}$"
        for _ in range(10):
            text = "".join(random.choices("aab-", k=random.randint(1, 4)))
            assert may_match(pattern, text) == bool(re.search(pattern, text)), pattern


@pytest.mark.parametrize(
    ("text", "same"),
    [
        ("0,30, * * * *", "0,30 * * * *"),
        ("+5 * * * *", "5 * * * *"),
        ("*-5 * *-2 * 1", "* * * * 1"),
        ("@every .5h", "@every 30m"),
        ("@every 500µs", "@every 1s"),
        ("@every -1h", "@every 1s"),
    ],
)
def test_unusual_schedules_that_cron_accepts(text, same):
    assert cron_schedule_error(text) is None
    assert parse_schedule(text) == parse_schedule(same)


@pytest.mark.parametrize("text", ["-5 * * * *", "*/0 * * * *", "1-2-3 * * * *", "@every 1d"])
def test_schedules_that_cron_refuses(text):
    assert cron_schedule_error(text)


def pod(container=(), **spec):
    containers = [{"name": "web", "image": "web:1", **dict(container)}]
    return make_object("v1", "Pod", spec={"containers": containers, **spec})


def test_each_gate_guards_fields_that_exist():
    for gate in FEATURE_GATES.values():
        assert gate.fields or gate.values
        for name, _, key in (field.rpartition(".") for field in gate.fields):
            assert key in struct_fields(name)
    assert "ImageVolume" in disabled_gates(release="1.34") - disabled_gates()


def test_a_field_behind_a_disabled_gate_is_rejected_unless_the_gate_is_set(tmp_path, capsys):
    stopping = pod({"lifecycle": {"stopSignal": "SIGUSR1"}}, os={"name": "linux"})
    with pytest.raises(
        BadInput, match=r"\.stopSignal: needs the feature gate ContainerStopSignals"
    ):
        read(stopping)
    path = tmp_path / "pod.json"
    node = make_object(
        "v1", "Node", status={"allocatable": {"cpu": "1", "memory": "1Gi", "pods": "9"}}
    )
    path.write_text(json.dumps(stopping) + json.dumps(node))
    assert main(["feasible", str(path), "--feature-gates", "ContainerStopSignals=true"]) == 0
    assert main(["feasible", str(path), "--feature-gates", "ContainerStopSignal=true"]) == 2
    assert "did you mean 'ContainerStopSignals'" in capsys.readouterr().err


def test_a_gate_that_is_on_by_default_can_be_turned_off():
    assert read(pod(hostUsers=False)).objects
    with (
        override_feature_gates("UserNamespacesSupport=false"),
        pytest.raises(BadInput, match="hostUsers"),
    ):
        read(pod(hostUsers=False))


def test_a_value_behind_a_gate_is_rejected_with_its_name():
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    spec = {"minReplicas": 0, "maxReplicas": 2, "scaleTargetRef": target}
    with pytest.raises(BadInput, match="HPAScaleToZero"):
        read(make_object("autoscaling/v2", "HorizontalPodAutoscaler", spec=spec))
    with pytest.raises(BadInput, match="TaintTolerationComparisonOperators"):
        read(pod(tolerations=[{"key": "sla", "operator": "Gt", "value": "9"}]))


@pytest.mark.parametrize(
    "fields",
    [
        {"data": {"password": "4711-hunter!"}},
        {"data": "password=4711"},
        {"stringData": {"pin": 4711}},
        {"metadata": {"name": "db", "annotations": {"copy": 4711}}},
    ],
)
def test_an_error_in_a_secret_does_not_quote_the_value(fields):
    with pytest.raises(BadInput, match="expected") as raised:
        read(make_object("v1", "Secret", **fields))
    assert "4711" not in str(raised.value)


def test_a_topology_key_that_no_node_can_have_is_an_error_with_its_line(tmp_path, capsys):
    spread = {"maxSkew": 1, "topologyKey": "rack name", "whenUnsatisfiable": "DoNotSchedule"}
    (tmp_path / "pod.json").write_text(json.dumps(pod(topologySpreadConstraints=[spread])))
    assert main(["check", str(tmp_path), "--steps", "1", "--no-save"]) == 2
    assert "line 1: topologyKey 'rack name' is not a valid label name" in capsys.readouterr().err
