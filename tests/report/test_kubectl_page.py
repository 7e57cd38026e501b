"""The page's kubectl tab and its bars of Services' availability."""

import json

import pytest
import yaml

from tests.report.browser import layout_problems_in_every_view, serious_axe_findings
from tests.report.test_kubectl_tables import deployment, node, rows, trace_of
from wavetank import evolve
from wavetank.plugin.simulations import SimulationFactory
from wavetank.report.focus import EventRanker
from wavetank.report.kubectl.ages import format_duration
from wavetank.report.kubectl.trace_tables import format_step_tables
from wavetank.report.page import _read_asset
from wavetank.report.page_data import build_page_data
from wavetank.report.viewer.session import InteractiveSession

pytestmark = pytest.mark.costly

MARKUP = "<img/src=x>"


def service(name):
    spec = {"selector": {"app": name}, "ports": [{"port": 80}]}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}


@pytest.fixture(scope="module")
def outage(request, tmp_path_factory):
    """A trace in which web's two nodes lose power, at 10 s and at 100 s. db keeps serving."""
    web, db = deployment("web", resources={"requests": {"cpu": "3"}}), deployment("db")
    web["spec"]["replicas"], db["spec"]["template"]["spec"]["nodeName"] = 2, "n3"
    nodes = node("n1", "4"), node("n2", "4"), node("n3")
    objects = [*nodes, web, db, service("web"), service("db")]
    path = tmp_path_factory.mktemp("outage") / "app.yaml"
    path.write_text(yaml.safe_dump_all(objects))
    with SimulationFactory(request.node) as simulate:
        cluster = simulate(str(path))
        cluster.kubectl.set_image("db", MARKUP)
        for seconds, name in ((10, "n1"), (90, "n2")):
            cluster.run_for(seconds)
            cluster.inject("crash_node", name)
        cluster.run_for(70)
        return trace_of(cluster)


def levels(data, key):
    start = data["steps"][0]["clock"]
    changes = (each for step in data["steps"] for each in step.get("services", {}).get(key, ()))
    return [(clock - start, level) for clock, level in changes]


def test_a_service_serves_partly_until_its_dead_endpoint_is_removed(outage):
    start, partly, recovered, failing = levels(build_page_data(outage), "default/web")
    assert (start, partly, failing) == ((0, "serving"), (10, "partly"), (100, "failing"))
    assert recovered[1] == "serving" and 40 < recovered[0] < 100


@pytest.mark.parametrize(
    "claim", [{"objects_read": ("Service default/db",)}, {"evidence": ("requests to db fail",)}]
)
def test_only_the_services_of_the_claim_are_followed(outage, claim):
    data = build_page_data(evolve(outage, **claim))
    assert data["claimedServices"] == ["default/db"]
    assert levels(data, "default/db") and not levels(data, "default/web")
    involved = {row[3]: row[0] for row in data["eventRows"] if row[2] == "ScalingReplicaSet"}
    assert involved == {"deployment/db": 1}, "the workload behind the Service"


def test_a_step_holds_only_what_it_changed(outage):
    data = build_page_data(outage)
    parts = [step.get(name) for step in data["steps"] for name in ("pods", "reported", "services")]
    assert sum(map(bool, parts)) < len(data["steps"]) / 2
    assert len(json.dumps([[*filter(None, parts)], data["eventRows"]])) < len(json.dumps(data)) / 20


def test_an_update_of_the_interactive_page_repeats_no_event(outage):
    with InteractiveSession(outage, None) as session:
        whole, update = session.page(), session.page(5)
    assert whole["eventRows"] and not update["eventRows"]
    for name in ("pods", "reported", "services"):
        assert [s.get(name) for s in update["steps"]] == [s.get(name) for s in whole["steps"][5:]]


def test_a_click_on_the_bar_goes_to_the_outage_and_the_tables_follow(opened, outage):
    tab = opened(outage)
    assert tab.locator("#services b").all_inner_texts() == ["Service web"]
    assert "not serving for 70 s" in tab.inner_text("#services")
    tab.click("#tab-kubectl")
    tab.focus(".bar .failing")
    tab.keyboard.press("Enter")
    assert "n2 loses power" in tab.inner_text("[aria-current=step]")
    first = int(tab.get_attribute("[aria-current=step]", "data-step"))
    tab.click(".bar .failing")
    step = int(tab.get_attribute("[aria-current=step]", "data-step"))
    assert first < step < len(outage.actions)

    text = format_step_tables(EventRanker.of(outage), step, ("pods", "events"))
    pods, events = (rows(part.partition("\nnote: ")[0]) for part in text.split("\n\n")[1:])
    assert tab.locator("[aria-label=Pods] td").all_inner_texts() == [
        cell
        for pod in pods
        for cell in (
            f"{pod['NAME']}\n{pod['IP']}",
            *(pod[name] for name in ("READY", "STATUS", "RESTARTS", "AGE", "NODE")),
        )
    ]
    cells = [cell for event in reversed(events) for cell in event.values()]
    assert tab.locator("[aria-label=Events] td").all_inner_texts() == cells
    assert MARKUP in tab.inner_text("#panel") and not tab.locator("img").count()
    for scheme in ("light", "dark"):
        tab.emulate_media(color_scheme=scheme)
        assert serious_axe_findings(tab) == []
    assert layout_problems_in_every_view(tab) == []


def test_the_page_formats_ages_as_the_terminal_does(tab):
    seconds = [-2, -1, *(int(1.13**power) for power in range(170)), 119, 120, 599, 600, 10800]
    script = f"(all) => {{ {_read_asset('kubectl.js')}; return all.map(formatDuration); }}"
    assert tab.evaluate(script, seconds) == list(map(format_duration, seconds))
