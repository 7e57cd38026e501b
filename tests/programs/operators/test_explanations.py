"""The causes in a user's controller or operator: contested fields, and errors inside a watch."""

import pytest

from tests.checks.small_inputs import as_text, obj
from tests.programs.operators.support import (
    EXAMPLES,
    SITES,
    hunt_for,
    run_creation_scenario,
    small_cluster,
    story_lines,
)
from tests.stateful.apps import cause_of
from wavetank import ConfigMap, add_controller, controller, evolve
from wavetank.cli import main
from wavetank.model.cluster.clients import Call
from wavetank.programs.serve.cluster import load_cluster_config
from wavetank.programs.serve.session import Session
from wavetank.report.explanation.failed_watches import explain_failed_watches
from wavetank.report.explanation.failures import explain_trace
from wavetank.report.explanation.history import History


def set_mode(view, key, mode):
    found = view.get(ConfigMap, key)
    if found is not None and found.metadata.name == "settings" and found.data["mode"] != mode:
        yield view.update(evolve(found, data=found.data.set("mode", mode)))


def set_day(view, key):
    yield from set_mode(view, key, "day")


def set_night(view, key):
    yield from set_mode(view, key, "night")


@pytest.mark.costly
@pytest.mark.usefixtures("registries")
def test_two_controllers_that_contest_a_field_are_both_named(tmp_path, capsys):
    add_controller(controller("day", ConfigMap, set_day))
    add_controller(controller("night", ConfigMap, set_night))
    (tmp_path / "app.yaml").write_text(as_text([obj("ConfigMap", "settings", data={"mode": ""})]))
    options = ["--invariant", "controller_eventually_stops_writing", "--jobs", "1", "--no-save"]
    assert main(["hunt", str(tmp_path / "app.yaml"), *options]) == 1
    output = capsys.readouterr().out
    assert "undo each other's changes to data.mode of ConfigMap default/settings" in output
    assert "day changes it" in output and "night changes it" in output


REPLACES_ITS_DEPLOYMENT = """
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"

def reconcile(site):
    labels = {"app": "web"}
    pod = {"containers": [{"name": "a", "image": "a"}]}
    template = {"metadata": {"labels": labels}, "spec": pod}
    wanted = child(site, "web", spec={"selector": {"matchLabels": labels}, "template": template})
    if ask("PUT", DEPLOYMENTS + "/web", wanted)["code"] == 404:
        ask("POST", DEPLOYMENTS, wanted)
"""

WRITES_A_NEW_TOKEN = """
def reconcile(site):
    ask("POST", MAPS, child(site, "token"))
    ask("PATCH", MAPS + "/token", {"data": {"n": secrets.token_hex()}})
"""


@pytest.mark.costly
@pytest.mark.usefixtures("shared_fork_server")
@pytest.mark.parametrize(
    ("source", "cause"),
    [
        (
            REPLACES_ITS_DEPLOYMENT,
            "revision of Deployment default/web: "
            "operator removes it, and deployment-controller adds it",
        ),
        (WRITES_A_NEW_TOKEN, "operator changes data.n of ConfigMap default/token again and again"),
    ],
    ids=["contested", "alone"],
)
def test_an_operators_endless_writes_name_the_field(tmp_path, source, cause):
    outcome = run_creation_scenario(hunt_for(tmp_path, source))
    trace = outcome.cluster.trace("operator_eventually_stops_writing")
    assert cause_of(explain_trace(trace)).endswith(cause)


RETRIES_AN_EXPIRED_VERSION = """
def main():
    while True:
        connection = HTTPConnection("127.0.0.1", 6443)
        connection.request("GET", SITES + "?watch=true&resourceVersion=1")
        connection.getresponse().read()
        for site in ask("GET", SITES)["items"]:
            ask("POST", MAPS, child(site, "page"))
        time.sleep(20)
"""


@pytest.mark.slow
@pytest.mark.usefixtures("shared_fork_server")
def test_an_operators_timeline_shows_an_error_inside_a_watch(tmp_path):
    outcome = run_creation_scenario(hunt_for(tmp_path, RETRIES_AN_EXPIRED_VERSION))
    assert f"the operator's watch of {SITES} ends with ERROR 410" in story_lines(outcome)


def test_an_error_inside_a_watch_is_a_cause_until_the_client_has_listed_again():
    session = Session(small_cluster(load_cluster_config([str(EXAMPLES)]), "none"))
    session.settle()

    def causes_after_watch(version):
        watch = session.call(Call("app", "GET", f"{SITES}?watch=true&resourceVersion={version}"))
        session.deliver(watch)
        session.hang_up(watch)
        return list(explain_failed_watches(History.of_run(session.run)))

    error, advice = causes_after_watch(1)
    assert error.startswith(f"app's last watch of {SITES} ended with ERROR 410 (too old")
    assert "list the objects again" in advice
    assert causes_after_watch(1)[0].startswith("app's last 2 watches of")
    assert causes_after_watch(session.plane.store.revision) == []
