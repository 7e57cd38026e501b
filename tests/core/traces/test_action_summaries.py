"""A request that repeats a Secret's value leaves it in no trace, wherever its summary is cut."""

import json
from pathlib import Path
from textwrap import dedent

import pytest
import yaml

from tests.core.traces.test_secret_copies import pods_after, trace_of
from tests.core.variants.shared_starts import shared_starts  # noqa: F401
from tests.report.explanation.scenarios import resource, service, workload
from tests.support.apart import PRELOAD_FILTER, run_pytest_in_fork
from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("no_margins", "shared_starts")]

PASSWORD = "MARKER-Zq8x41-long"
STRICT = ("-W", "error", "-W", PRELOAD_FILTER)

HEADER = """
    import json
    from hypothesis import strategies as st
    from hypothesis.stateful import invariant, rule
    from wavetank import KubeConfig
    from wavetank.model.cluster.edits import ApiRequest, ObjectPatch
    from wavetank.stateful import KubeMachine

    PASSWORD = "MAR" + "KER-Zq8x41-long"

    class Base(KubeMachine):
        __test__ = False
        manifests = "app.yaml"
        start_converged = True
        faults = {}
        user_operations = []
        vary = ()
        fix_seconds = 0

        @invariant()
        def has_no_url(self):
            assert all("url" not in each.data for each in self.state.objects("ConfigMap"))
"""


@pytest.fixture(autouse=True)
def _manifests(tmp_path, monkeypatch):
    """No object repeats the password, so only the test's own requests do."""
    monkeypatch.chdir(tmp_path)
    objects = [
        workload("web", 1),
        service("web"),
        resource("v1", "ConfigMap", "settings", data={"mode": "a"}),
        resource("v1", "Secret", "db", stringData={"password": PASSWORD, "wait": "sleep 12"}),
    ]
    Path("app.yaml").write_text(yaml.safe_dump_all(objects))


def test_patches_hide_a_value_before_at_and_after_the_cut(tank_simulation):
    cluster = tank_simulation("app.yaml", check_model=False)
    for padding in (0, 55, 66, 74, 90):
        text = f"{'x' * padding} {PASSWORD} {'y' * 40}"
        cluster.kubectl.patch("configmap/settings", {"data": {"url": text}})
        operation = {"op": "add", "path": "/data/other", "value": text}
        cluster.kubectl.patch("configmap/settings", [operation], type="json")
    trace = trace_of(cluster)
    text = dump_trace(trace)
    assert " MA" not in text
    assert pods_after(load_trace(text, "trace")) == pods_after(trace)


def test_a_step_hides_a_value_that_is_escaped_twice(tank_simulation):
    password = 'MARKER-"quoted"-Zq8x41'
    secret = resource("v1", "Secret", "cache", stringData={"password": password})
    Path("cache.yaml").write_text(yaml.safe_dump(secret))
    cluster = tank_simulation(["app.yaml", "cache.yaml"], check_model=False)
    cluster.kubectl.patch("configmap/settings", {"data": {"url": json.dumps([password])}})
    step = trace_of(cluster).actions[0]
    assert "MARKER" in step.summary
    assert "MARKER" not in hide_in_message(step.summary)


def test_an_applied_model_object_hides_a_value(tank_simulation):
    cluster = tank_simulation("app.yaml", check_model=False)
    settings = cluster.state.get("ConfigMap", "settings")
    cluster.kubectl.apply(evolve(settings, data=FrozenMap({"url": PASSWORD})))
    assert "MARKER" not in dump_trace(trace_of(cluster))


def run_and_save(folder, source, *options):
    Path("test_app.py").write_text(dedent(HEADER) + dedent(source))
    result = run_pytest_in_fork(folder, "--tank-save", "traces", "test_app.py", *options)
    result.assert_outcomes(failed=1)
    (path,) = Path("traces").glob("*.json")
    return str(result.stdout), path


def run_without_saving(folder, source, *options):
    Path("test_app.py").write_text(dedent(HEADER) + dedent(source))
    result = run_pytest_in_fork(folder, "--tank-save", "traces", "test_app.py", *options)
    result.assert_outcomes(failed=1)
    assert not list(Path("traces").glob("*.json"))
    return " ".join(str(result.stdout).split())


SENDERS = {
    "rule": """
        class App(Base):
            @rule()
            def configure(self):
                self.kubectl.patch("cm/settings", {"data": {"url": "x" * 66 + PASSWORD * 2}})
        """,
    "configured patch": """
        class App(Base):
            body = {"data": {"url": "x" * 70 + PASSWORD * 2}}
            config = KubeConfig(patches=(ObjectPatch("ConfigMap", "default/settings", body),))
            user_operations = ["patch_object"]
        """,
    "configured request": """
        class App(Base):
            body = json.dumps({"data": {"url": "x" * 210 + PASSWORD * 2}})
            path = "/api/v1/namespaces/default/configmaps"
            request = ApiRequest("PATCH", path, "settings", body=body, type="merge")
            config = KubeConfig(requests=(request,), user_operations=("send_request",))
            user_operations = None
        """,
}


@pytest.mark.parametrize("sender", SENDERS)
def test_a_machine_saves_a_placeholder_and_fails_again(tmp_path, sender):
    source = dedent(SENDERS[sender]) + "TestApp = App.TestCase\n"
    output, path = run_and_save(tmp_path, source, *STRICT)
    assert "MARK" not in output + path.read_text()
    again = run_pytest_in_fork(tmp_path, str(path))
    again.assert_outcomes(failed=1)
    assert "has_no_url" in str(again.stdout)
    assert "no longer possible" not in str(again.stdout)


@pytest.mark.parametrize("options", [(), STRICT], ids=["default", "error"])
def test_a_trace_whose_steps_need_a_value_is_not_saved(tmp_path, options):
    source = """
        def test_hook(tank_simulation):
            cluster = tank_simulation("app.yaml")
            hook = {"preStop": {"exec": {"command": ["sh", "-c", "sleep " + "12"]}}}
            pod = {"containers": [{"name": "web", "lifecycle": hook}]}
            cluster.kubectl.patch("deployment/web", {"spec": {"template": {"spec": pod}}})
            cluster.run_for(20)
            cluster.kubectl.scale("web", 0)
            cluster.run_for(20)
            assert cluster.state.objects("Pod")
        """
    output = run_without_saving(tmp_path, source, "--tank-fix-seconds", "0", *options)
    assert "Secret's value in the field 'command'; set WAVETANK_SAVE_SECRETS=1" in output


def test_a_trace_with_a_value_in_the_argument_of_a_rule_is_saved_on_request(tmp_path, monkeypatch):
    source = """
        class App(Base):
            @rule(url=st.just(PASSWORD))
            def configure(self, url):
                self.kubectl.patch("cm/settings", {"data": {"url": url}})

        TestApp = App.TestCase
        """
    output = run_without_saving(tmp_path, source, *STRICT)
    assert "Secret's value in an argument of configure" in output
    assert PASSWORD not in output
    monkeypatch.setenv("WAVETANK_SAVE_SECRETS", "1")
    _, path = run_and_save(tmp_path, source)
    assert PASSWORD in path.read_text()
