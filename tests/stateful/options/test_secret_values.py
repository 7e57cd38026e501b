"""A test's Secrets have their values, and nothing that is printed or saved has them."""

import re
from base64 import b64decode, b64encode

import pytest
import yaml
from attrs import evolve
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import rule

from tests.core.traces.test_secret_copies import trace_of
from tests.core.variants.shared_starts import shared_starts  # noqa: F401
from tests.report.explanation.scenarios import resource
from tests.support.apart import run_pytest_in_fork
from wavetank import KubeConfig, load_manifest_model
from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.core.traces.replay import replay, run_enabled_steps
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.manifests.inventory.initial_objects import as_initial_object
from wavetank.plugin.safe_comparisons import explain_without_values
from wavetank.stateful import EtcdMachine, KubeMachine, procedure
from wavetank.stateful.passes.statistics import pop_totals
from wavetank.stateful.runner import run_machine_test
from wavetank.stateful.traces.corrections import has_saved_configuration

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("no_margins", "shared_starts")]

VALUES = {
    "password": b"Made-Up-Qz9fK2x7Qa41",
    "similar": b"Made-Up-Qz9fK2x7Qa41" * 4 + b"Qz1",
    "nearly": b"Made-Up-Qz9fK2x7Qa41" * 4 + b"Qz2",
    "pin": b"Qz71",
    "user": b"Qzadmin",
    "file": b"first line of Qz file\n  second line of Qz file\n",
    "binary": b"\xff\x00Qz\xfe\x01binaryQz",
    ".dockerconfigjson": b'{"auths": {"registry.example": {"auth": "Qz0Qz0Qz0"}}}',
}


def encoded(value):
    return b64encode(value).decode()


@pytest.fixture
def manifest(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    data = {key: encoded(value) for key, value in VALUES.items()}
    secret = resource("v1", "Secret", "db", data=data, type="kubernetes.io/dockerconfigjson")
    secret["metadata"]["annotations"] = {"example.com/former": "an-earlier-Qz-password"}
    other = resource("v1", "Secret", "replica", stringData={"password": "Other-Qz3hT8c1Zb77"})
    (tmp_path / "db.yaml").write_text(yaml.safe_dump_all([secret, other]))
    return secret


@pytest.mark.parametrize("source", ["manifests", "config"])
def test_a_secret_has_its_values(manifest, tank_simulation, source):
    given = "db.yaml" if source == "manifests" else load_manifest_model(["db.yaml"]).config
    cluster = tank_simulation(**{source: given})
    secret = cluster.state.get("Secret", "db")
    assert secret.data == manifest["data"]
    assert secret.metadata.annotations == manifest["metadata"]["annotations"]
    assert cluster.kubectl.patch("secret/db", {"stringData": {"pin": "6432"}})
    assert cluster.state.get("Secret", "db").data["pin"] == encoded(b"6432")


def test_a_trace_keeps_which_values_are_equal(manifest, tank_simulation):
    cluster = tank_simulation("db.yaml", config=KubeConfig(apply_with="strategic"))
    cluster.kubectl.apply(manifest)
    cluster.kubectl.patch("secret/replica", {"stringData": {"pin": "Qz71", "new": "Qz72"}})
    cluster.kubectl.patch("secret/db", {"immutable": True})
    with cluster.kubectl.expect_rejection("immutable"):
        cluster.kubectl.patch("secret/db", {"stringData": {"pin": "Qz72"}})
    text = dump_trace(trace_of(cluster))
    assert_has_no_value(text)
    saved = load_trace(text, "trace")
    assert replay(saved).drifted is None
    assert dump_trace(saved) == text
    state = run_enabled_steps(saved, saved.config, ()).state
    db, replica = (state.get("Secret", name).data for name in ("db", "replica"))
    assert db["pin"] == replica["pin"] != replica["new"]
    assert len({*db.values(), replica["password"]}) == len(VALUES) + 1


def test_an_earlier_trace_with_blank_secrets_has_the_same_configuration(manifest, tank_simulation):
    cluster = tank_simulation("db.yaml")
    trace = trace_of(cluster)
    objects = (as_initial_object(e) if e.kind == "Secret" else e for e in trace.config.objects)
    blank = evolve(trace, config=evolve(trace.config, objects=tuple(objects)))
    assert has_saved_configuration(evolve(blank, version=16), cluster._wavetank.run)
    assert not has_saved_configuration(blank, cluster._wavetank.run)


def test_a_value_that_is_a_name_stays_in_reports_as_that_name(tmp_path, tank_simulation):
    values = {"password": "postgres", "namespace": "default"}
    secret = resource("v1", "Secret", "postgres", stringData=values)
    (tmp_path / "db.yaml").write_text(yaml.safe_dump(secret))
    cluster = tank_simulation(tmp_path / "db.yaml")
    assert hide_in_message("get('postgres', 'default')") == "get('postgres', 'default')"
    assert hide_in_message('stringData.password="postgres"') == 'stringData.password="redacted"'
    assert encoded(b"postgres") not in hide_in_message(repr(cluster.state.objects("Secret")))


PROJECT = """
import logging
from base64 import b64decode

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule
from kubernetes import client, config

from wavetank.stateful import KubeMachine


def values_of(secret):
    return {key: b64decode(each) for key, each in secret.data.items()}


def test_plain(tank_simulation):
    cluster = tank_simulation("db.yaml")
    secret = cluster.state.get("Secret", "db")
    values = values_of(secret)
    print(secret, values, *secret.data.values())
    logging.warning("%s", values["file"].decode())
    cluster.kubectl.patch("secret/replica", {"stringData": {"a": values["pin"].decode() + "0"}})
    assert values == {}, values["file"].decode()


def test_diff(tank_simulation):
    values = values_of(tank_simulation("db.yaml").state.get("Secret", "db"))
    assert values["similar"].decode() == values["nearly"].decode()


@pytest.mark.tank(manifests="db.yaml")
def test_library(tank):
    config.load_kube_config()
    api = client.CoreV1Api()
    secret = api.read_namespaced_secret("db", "default")
    api.replace_namespaced_secret("db", "default", secret)
    copy = {"metadata": {"name": "copy"}, "data": {"a": values_of(secret)["password"].decode()}}
    api.create_namespaced_config_map("default", copy)
    assert secret == api.read_namespaced_secret("replica", "default")


class Drawn(KubeMachine):
    manifests = "db.yaml"
    faults = {}
    user_operations = []
    vary = ()
    fix_seconds = 0

    @rule(data=st.data())
    def inspect(self, data):
        secret = data.draw(st.sampled_from(self.state.objects("Secret")))
        assert values_of(secret)["password"][-2:] != b"41"


TestDrawn = Drawn.TestCase
"""


def assert_has_no_value(text):
    """Each value has the letters Qz, also in every piece that a diff could show."""
    words = re.findall(r"[A-Za-z0-9+/]{4,}", text)
    known = [each for each in words if any(each[:4] in encoded(e) for e in VALUES.values())]
    decoded = [b64decode(each[: len(each) // 4 * 4]).decode("latin-1") for each in known]
    everything = "\n".join([re.sub(r"[A-Za-z0-9+/]{60,}", "", text), *decoded])
    found = re.finditer(r"Qz(?:[\d \\-]|admin|$)", everything)
    assert [everything[max(each.start() - 80, 0) : each.end() + 20] for each in found] == []


def test_no_output_and_no_file_has_a_value(manifest, tmp_path, wavetank):
    (tmp_path / "test_db.py").write_text(PROJECT)
    options = "--junitxml=junit.xml", "-o", "junit_logging=all", "-vv", "--showlocals"
    result = run_pytest_in_fork(tmp_path, *options)
    result.assert_outcomes(failed=4)
    assert "assert 'redacted_1' == 'redacted_2'" in result.stdout.str()
    assert_has_no_value(result.stdout.str())
    traces = list(tmp_path.glob("traces/*.json"))
    assert len(traces) == 4
    for path in (tmp_path / "junit.xml", *traces, *tmp_path.glob(".hypothesis/examples/*/*")):
        assert_has_no_value(path.read_text("latin-1"))
    again = run_pytest_in_fork(tmp_path, *(e for e in map(str, traces) if "test_diff" not in e))
    again.assert_outcomes(failed=3)
    assert again.stdout.str().count("still violated") >= 2
    assert_has_no_value(again.stdout.str())


def test_a_value_in_base64_is_visibly_hidden(manifest, tank_simulation, pytestconfig):
    tank_simulation(manifests="db.yaml")
    first = {"value": encoded(VALUES["password"])}
    second = {"value": encoded(b"app:" + VALUES["password"])}
    assert hide_in_message(f"{first} {second}") == "{'value': 'redacted'} {'value': 'redacted'}"
    explanations = explain_without_values(pytestconfig, "==", first, second, hide_in_message)
    assert explanations[0][0] == "{'value': 'redacted_1'} == {'value': 'redacted_2'}"


def stored_by(machine):
    database = InMemoryExampleDatabase()
    wanted = settings(machine.TestCase.settings, database=database, derandomize=False)
    with pytest.raises(AssertionError):
        run_machine_test(machine, wanted)
    pop_totals()
    return [entry for entries in database.data.values() for entry in entries]


@pytest.mark.parametrize("password", ["Qzopen", "Qz1", "Qz-Made-Üp-9fK2x7"])
def test_the_example_database_has_no_drawn_password(password):
    class Stores(EtcdMachine):
        start_converged = True
        faults = {}
        built_in_rules = False

        @procedure(value=st.builds(lambda: password), lost_replies=True)
        def store(self, value):
            assert self.etcd_client().put("/db/password", value)

    (entry,) = stored_by(Stores)
    assert b"Qz" not in entry


def test_the_example_database_has_no_drawn_value_of_a_secret(tmp_path):
    secret = resource("v1", "Secret", "db", stringData={"pin": "QPQ"})
    (tmp_path / "db.yaml").write_text(yaml.safe_dump(secret))

    class LogsIn(KubeMachine):
        manifests = tmp_path / "db.yaml"
        faults = {}
        user_operations = []
        vary = ()
        fix_seconds = 0

        @rule(word=st.text("PQ", min_size=3, max_size=3))
        def log_in(self, word):
            assert encoded(word.encode()) != self.state.get("Secret", "db").data["pin"]

    (entry,) = stored_by(LogsIn)
    assert b"QPQ" not in entry
