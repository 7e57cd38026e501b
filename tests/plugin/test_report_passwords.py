"""The output of a wavetank test has no password, and that of another test stays as it is."""

import re

import pytest

from tests.support.apart import run_pytest_in_fork

pytestmark = pytest.mark.slow

PROJECT = """
import logging
import sys
import warnings
from base64 import b64decode

import pytest
from kubernetes import client, config

def url(place):
    return f"postgres://shop:Q{'z'}-{place}@db"

def talk(place):
    print(url(place))
    print(url(place), file=sys.stderr)
    logging.getLogger("app").warning("auth_pass Q%s-%s", "z", place)

@pytest.fixture
def noisy():
    talk("setup")
    yield
    talk("teardown")

def connect(password):
    address = url("variable")
    raise ConnectionError(address)

def store_and_read():
    config.load_kube_config()
    api = client.CoreV1Api()
    codes = {"codes": "\\n".join(f"Q{'z'}-{each}" for each in "ab")}
    api.create_namespaced_secret("default", {"metadata": {"name": "db"}, "stringData": codes})
    card = {"metadata": {"name": "card"}, "data": {"cardPin": f"Q{'z'}-1"}}
    api.create_namespaced_config_map("default", card)
    lines = b64decode(api.read_namespaced_secret("db", "default").data["codes"]).splitlines()
    assert api.read_namespaced_config_map("card", "default").data["cardPin"] == "0", lines

def test_passes(tank_simulation, noisy, caplog, record_property):
    talk("call")
    record_property("passcode", f"Q{'z'}-property")
    warnings.warn(url("warning"))
    assert caplog.messages == [f"auth_pass Q{'z'}-call"]

def test_raises(request):
    request.getfixturevalue("tank_simulation")
    password = f"Q{'z'}-argument"
    connect(password=password)

def test_compares(tank_simulation):
    assert {"token": f"Q{'z'}-left" * 9} == {"token": f"Q{'z'}-right" * 9}

def test_skips(tank_simulation):
    pytest.skip(url("reason"))

def test_searched_error(tank):
    talk("run")
    raise ConnectionError(url("error"))

def test_searched_values(tank):
    store_and_read()

def test_served_values(tank_cluster):
    store_and_read()

def test_other():
    talk("other")
"""

OPTIONS = (
    *("-rA", "--junitxml=junit.xml", "-o", "junit_logging=all", "--tank-fix-seconds=0"),
    *("--log-file=run.log", "--log-cli-level=WARNING", "--showlocals"),
)


def places_in(text):
    return set(re.findall(r"Qz-(\w*)", text))


def test_only_a_test_without_wavetank_shows_its_passwords(tmp_path):
    (tmp_path / "test_app.py").write_text(PROJECT)
    result = run_pytest_in_fork(tmp_path, *OPTIONS, "-k", "not served")
    result.assert_outcomes(failed=4, passed=2, skipped=1)
    output = result.stdout.str()
    for text in (output, *((tmp_path / each).read_text() for each in ("junit.xml", "run.log"))):
        assert places_in(text) == {"other"}
    assert "postgres://shop:redacted@db" in output
    assert "connect(password=password)" in output
    traces = list(tmp_path.glob("traces/*.json"))
    assert [places_in(each.read_text()) for each in traces] == [set(), set()]
    replayed = run_pytest_in_fork(tmp_path, "traces")
    replayed.assert_outcomes(failed=2)
    assert "still violated" in replayed.stdout.str()
    assert not places_in(replayed.stdout.str())


def test_the_values_that_a_client_writes_to_a_served_cluster_are_hidden(tmp_path):
    (tmp_path / "test_app.py").write_text(PROJECT)
    result = run_pytest_in_fork(tmp_path, *OPTIONS, "-k", "served")
    result.assert_outcomes(failed=1)
    assert "[b'redacted', b'redacted']" in result.stdout.str()
    assert not places_in(result.stdout.str() + (tmp_path / "junit.xml").read_text())
