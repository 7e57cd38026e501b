"""Under pytest, wavetank's tests are kept from the user's cluster, and all others keep it.

Each session is a new process, because the libraries read their environment at import.
"""

import re
import subprocess
import sys
from xml.etree import ElementTree

import pytest

from tests.support.stand_ins import leave_own_environment, stand_in, write_users_kubeconfig

pytestmark = pytest.mark.slow

SHIPPED = """
from kubernetes import client, config

def delete(name):
    config.load_kube_config()
    client.CoreV1Api().delete_namespaced_config_map(name, "default")

def create(name):
    config.load_kube_config()
    client.CoreV1Api().create_namespaced_config_map("default", {"metadata": {"name": name}})
"""

AT_IMPORT = """
from kubernetes import client, config

config.load_kube_config()
api = client.CoreV1Api()
"""

START = """
import pytest
import shipped
from wavetank.stateful import RunbookMachine, procedure

class Runs(RunbookMachine):
    built_in_rules = False

    @procedure
    def run(self, work=lambda: None):
        return work()
"""


@pytest.fixture
def cluster(monkeypatch, tmp_path):
    leave_own_environment(monkeypatch, tmp_path)
    (tmp_path / "shipped.py").write_text(SHIPPED)
    (tmp_path / "at_import.py").write_text(AT_IMPORT)
    with stand_in() as server:
        server.kubeconfig = write_users_kubeconfig(tmp_path / ".kube/config", server.url)
        yield server


@pytest.fixture
def session(tmp_path):
    """Run tests, and return the text of each failure by the test's name, or "" for a pass."""

    def run(source, *options, before=()):
        (tmp_path / "test_it.py").write_text(source)
        command = [*before, sys.executable, "-m", "pytest", "--junitxml=out.xml", *options]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
        print(done.stdout, done.stderr)
        results = {}
        for case in ElementTree.parse(tmp_path / "out.xml").iter("testcase"):
            problems = [each.text for each in case if each.tag in ("failure", "error")]
            results[case.get("name")] = results.get(case.get("name"), "") + "".join(problems)
        return results

    return run


PLACES = """
import os
import at_import
import runbooks
from hypothesis.stateful import run_state_machine_as_test
from kubernetes import client
from wavetank import allow_real_cluster

at_import.api.delete_namespaced_config_map("import", "default")

@pytest.fixture(scope="module")
def wide():
    with allow_real_cluster():
        shipped.delete("wide-setup")
        yield
        shipped.delete("wide-teardown")

@pytest.fixture(scope="module")
def late():
    with allow_real_cluster():
        shipped.delete("late")

@pytest.fixture
def prepares():
    shipped.delete("leak")

@pytest.fixture
def cleans_up():
    yield
    try:
        shipped.delete("leak")
    except Exception:
        pass

def test_ordinary_first():
    shipped.delete("ordinary")

def test_setup(prepares, tank_simulation):
    pass

def test_teardown(cleans_up, tank_simulation, wide):
    assert tank_simulation().state.objects("Pod")

def test_body(tank_simulation):
    tank_simulation()
    shipped.delete("leak")

def test_late_fixtures(monkeypatch, request):
    request.getfixturevalue("tank_simulation")
    monkeypatch.setenv("KUBECONFIG", os.environ["KUBECONFIG"])
    request.getfixturevalue("late")
    shipped.delete("leak")

def test_own_runner(prepares):
    run_state_machine_as_test(Runs)

def test_machine_of_a_module(prepares):
    run_state_machine_as_test(runbooks.Other)

def test_client_of_the_import(tank_simulation):
    delete = at_import.api.delete_namespaced_config_map
    tank_simulation(machine=Runs).run(lambda: delete("leak", "default"))

@pytest.fixture
def settings():
    shipped.create("a")
    yield
    shipped.delete("a")

def test_served(settings, tank_cluster):
    assert [each.method for each in tank_cluster.requests] == ["POST"]

def test_served_and_client_of_the_import(tank_cluster):
    at_import.api.delete_namespaced_config_map("leak", "default")

def test_ordinary_last():
    assert "KUBECONFIG" not in os.environ
    client.CoreV1Api().delete_namespaced_config_map("default-configuration", "default")
    at_import.api.delete_namespaced_config_map("client-of-the-import", "default")

def test_last(tank_simulation, wide):
    assert tank_simulation().state.objects("Pod")
"""


def test_only_wavetanks_tests_and_their_own_fixtures_lose_the_cluster(cluster, session, tmp_path):
    (tmp_path / "runbooks.py").write_text(f"{START}\nOther = Runs")
    results = session(START + PLACES)
    assert cluster.requests == [
        *("import", "ordinary", "wide-setup", "late"),
        *("default-configuration", "client-of-the-import", "wide-teardown"),
    ]
    assert re.search(r"called from test_it.py:\d+$", results["test_body"], re.MULTILINE)
    for name in ("setup", "teardown", "body", "late_fixtures", "own_runner", "machine_of_a_module"):
        assert re.match(r"shipped.py:6: .* simulated server only from", results.pop(f"test_{name}"))
    assert "set tank_default_cluster = true" in results.pop("test_client_of_the_import")
    assert "pass tank_cluster.kubeconfig" in results.pop("test_served_and_client_of_the_import")
    assert not any(results.values())
    assert not (tmp_path / "traces").exists()


FIRST_REQUESTS = """
import unittest
import lightkube
from lightkube.resources.core_v1 import ConfigMap

STARTS = []

def create():
    lightkube.Client().create(ConfigMap.from_dict({"metadata": {"name": "a"}}))

def test_official_client(tank_simulation):
    STARTS.append("official")
    cluster = tank_simulation(machine=Runs)
    cluster.run(lambda: shipped.create("a"))
    assert cluster.state.get("ConfigMap", "a") and STARTS == ["official"]

@pytest.fixture
def scaled(tank_simulation):
    STARTS.append("set up")
    cluster = tank_simulation(machine=Runs)
    cluster.kubectl.scale("web", 1)
    yield cluster
    STARTS.append("torn down")

def test_after_other_steps(scaled):
    try:
        scaled.run(create)
    except Exception:
        pass
    assert scaled.state.get("ConfigMap", "a")
    assert scaled.state.get("Deployment", "web").spec.replicas == 1
    assert STARTS[-3:] == ["set up", "torn down", "set up"]

@pytest.fixture
def prepared(scaled):
    scaled.run(create)
    return scaled

def test_in_a_fixture(prepared):
    assert prepared.state.get("ConfigMap", "a")

class TestOfUnittest(unittest.TestCase):
    @pytest.fixture(autouse=True)
    def start(self, scaled):
        self.cluster = scaled

    def test_method(self):
        self.cluster.run(create)
        assert self.cluster.state.get("ConfigMap", "a")

def test_without_a_request(scaled):
    scaled.run(lambda: scaled.run_for(5))
    assert scaled.state.clock < 1000

def test_a_failure_is_a_counterexample(scaled):
    scaled.run(create)
    assert not scaled.state.get("ConfigMap", "a")
"""


def test_the_first_request_of_a_plain_tests_procedure_is_enough(cluster, session, tmp_path):
    results = session(START + FIRST_REQUESTS)
    assert "api.create(configmaps/a" in results.pop("test_a_failure_is_a_counterexample")
    assert len(results) == 5 and not any(results.values())
    assert len(list(tmp_path.glob("traces/served-*.json"))) == 1
    assert not cluster.requests


CONFIGURED_AT_IMPORT = """
import at_import
from kubernetes import client, config

class Creates(RunbookMachine):
    built_in_rules = False
    vary = ()

    @procedure
    def create(self):
        at_import.api.create_namespaced_config_map("default", {"metadata": {"name": "a"}})
        assert not self.state.get("ConfigMap", "a")

TestCreates = Creates.TestCase

def test_ordinary():
    shipped.delete("leak")

def test_own_path(tank_simulation):
    config.load_kube_config("users")
    client.CoreV1Api().delete_namespaced_config_map("leak", "default")
"""


@pytest.mark.parametrize("options", [(), ("-n", "1")], ids=["alone", "xdist"])
def test_one_setting_makes_the_simulation_the_default_at_import(
    cluster, session, tmp_path, monkeypatch, wavetank, options
):
    monkeypatch.setenv("KUBECONFIG", str(cluster.kubeconfig.rename(tmp_path / "users")))
    (tmp_path / "pytest.ini").write_text("[pytest]\ntank_default_cluster = true\n")
    (tmp_path / "conftest.py").write_text("import at_import\n")
    results = session(START + CONFIGURED_AT_IMPORT, *options)
    assert "api.create(configmaps/a" in results["runTest"]
    assert "only from a test that takes tank" in results["test_ordinary"]
    assert "your real cluster from KUBECONFIG" in results["test_own_path"]
    (trace,) = tmp_path.glob("traces/*.json")
    command = [sys.executable, "-m", "wavetank", "replay", trace, "--with", "test_it.py"]
    assert subprocess.run(command, cwd=tmp_path, capture_output=True).returncode == 1
    with (tmp_path / "test_it.py").open("a") as source:
        source.write("Creates.teardown = lambda self: test_own_path(None)")
    replayed = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert "your real cluster from KUBECONFIG" in replayed.stderr
    assert not cluster.requests


UNDER_SERVE = """
import os

def test_ordinary():
    shipped.create("a")

def test_plain(tank_simulation):
    cluster = tank_simulation(machine=Runs)
    shipped.delete("a")
    assert os.environ["KUBERNETES_SERVICE_HOST"]
    cluster.run(lambda: shipped.create("b"))
    assert cluster.state.get("ConfigMap", "b")
"""


def test_the_cluster_of_serve_is_not_the_users(cluster, session):
    serve = (sys.executable, "-m", "wavetank", "serve", "--tls", "--")
    results = session(START + UNDER_SERVE, "--tank-default-cluster", before=serve)
    assert results == {"test_ordinary": "", "test_plain": ""}
    assert not cluster.requests


DELETES = {
    "kubernetes": """
from kubernetes import client, config

def delete():
    config.load_kube_config()
    client.AppsV1Api().delete_namespaced_deployment("web", "default")
""",
    "kubernetes_asyncio": """
import asyncio
from kubernetes_asyncio import client, config

async def main():
    await config.load_kube_config()
    async with client.ApiClient() as api:
        await client.AppsV1Api(api).delete_namespaced_deployment("web", "default")

def delete():
    asyncio.run(main())
""",
    "lightkube": """
from lightkube import Client
from lightkube.resources.apps_v1 import Deployment

def delete():
    Client().delete(Deployment, "web")
""",
}

ROUTES = """
import pytest
import shipped
from hypothesis.stateful import rule
from wavetank import KubeConfig
from wavetank.stateful import RunbookMachine, procedure

class Base(RunbookMachine):
    config = KubeConfig()
    built_in_rules = False
    vary = ()

class InProcedure(Base):
    @procedure
    def go(self):
        shipped.delete()
        assert self.state.get("Deployment", "web")

class InRule(Base):
    @rule()
    def go(self):
        shipped.delete()
        assert self.state.objects("Node")

class InTeardown(Base):
    @procedure
    def go(self):
        assert self.kubeconfig and self.kubectl.scale("web", 1)

    def teardown(self):
        shipped.delete()

def address_of(machine):
    return machine.api_url

class BeforeAddress(Base):
    @procedure
    def go(self):
        shipped.delete()
        assert address_of(self) and not self.state.get("Deployment", "web")

@pytest.mark.parametrize("machine", [InProcedure, InRule, InTeardown, BeforeAddress])
def test_machine(machine):
    machine.TestCase().runTest()

def test_plain(tank_simulation):
    tank_simulation()
    shipped.delete()

@pytest.fixture
def cleans_up():
    yield
    shipped.delete()

def test_fixture(cleans_up, tank_simulation):
    assert tank_simulation().state.objects("Pod")

def test_served(tank_cluster):
    with pytest.raises(Exception, match="not found"):
        shipped.delete()
"""


@pytest.mark.parametrize("library", DELETES)
def test_no_library_reaches_the_cluster_from_any_place(cluster, session, tmp_path, library):
    (tmp_path / "shipped.py").write_text(DELETES[library])
    results = session(ROUTES)
    assert "api.delete(deployments/web" in results.pop("test_machine[InProcedure]")
    assert not results.pop("test_machine[BeforeAddress]") and not results.pop("test_served")
    assert len(results) == 4 and all("server only from" in each for each in results.values())
    (replayed,) = session(ROUTES, "traces").values()
    assert "still violated" in replayed
    assert not cluster.requests
