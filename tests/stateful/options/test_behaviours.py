"""The option ``behaviours``."""

import warnings

import pytest
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import counterexample, deployment, run_test
from wavetank import Behaviour, read_trace, replay, save_trace
from wavetank.core.errors import BadInput
from wavetank.stateful import UnusedBehaviourWarning

NODE = """
apiVersion: v1
kind: Node
metadata: {name: n1}
status: {allocatable: {cpu: "2", memory: 4Gi, pods: "10"}}
"""


def test_sizes_are_bytes_or_quantities():
    assert Behaviour(memory="100Mi", leaks="1k") == Behaviour(memory=100 << 20, leaks=1000)
    with pytest.raises(ValueError, match="a quantity such as 100Mi, found '100MB'"):
        Behaviour(memory="100MB")


@pytest.mark.slow
@pytest.mark.parametrize(
    "neighbour, limits, evicted",
    [("1500Mi", "{}", "leaky"), ("2500Mi", "{}", "web"), ("2500Mi", "{memory: 512Mi}", None)],
)
def test_a_leak_evicts_the_pod_that_exceeds_its_request_most(
    tank_simulation, app, neighbour, limits, evicted
):
    resources = f'"leaky:v1", resources: {{requests: {{memory: 256Mi}}, limits: {limits}}}'
    leaky = deployment("leaky", 1).replace('"leaky:v1"', resources)
    cluster = tank_simulation(
        machine=app(NODE, deployment(replicas=1), leaky),
        behaviours={
            "web:v1": Behaviour(memory=neighbour),
            "leaky:v1": Behaviour(memory="100Mi", leaks="10Mi"),
        },
    )
    cluster.run_for(260)
    pods = [pod for pod in cluster.state.objects("Pod") if pod.status.reason == "Evicted"]
    assert [pod.metadata.labels["app"] for pod in pods][:1] == ([evicted] if evicted else [])


@pytest.mark.parametrize(
    "behaviours, message",
    [({"web": Behaviour()}, "use 'web:v1'"), ({"web:v1": {"memory": 1}}, "expected a Behaviour")],
)
def test_a_wrong_form_is_explained(tank_simulation, app, behaviours, message):
    with pytest.raises(BadInput, match=message):
        tank_simulation(machine=app(deployment()), behaviours=behaviours)


@pytest.mark.costly
def test_only_an_image_that_nothing_uses_is_reported(app):
    class Release(app(deployment(replicas=1))):
        behaviours = {"web:v2": Behaviour(opens_after=1), "wbe:v1": Behaviour()}
        max_disturbances = 1

        @rule()
        def release(self):
            self.kubectl.set_image("web", "web:v2")

    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        run_test(Release)
    [message] = [str(each.message) for each in caught if each.category is UnusedBehaviourWarning]
    assert "the image 'wbe:v1'; did you mean 'web:v1'" in message


PROBE = "{httpGet: {path: /, port: 80}}"


def loaded_app(app, container):
    web = deployment(replicas=1).replace('"web:v1"', f'"web:v1", {container}')
    return type("Loaded", (app(web),), {"behaviours": {"web:v1": Behaviour(memory="100Mi")}})


def restarts(cluster):
    return cluster.state.pods_of("web")[0].status.container_statuses[0].restart_count


@pytest.mark.costly
def test_slow_responses_fail_only_the_probes_that_follow(tank_simulation, app):
    cluster = tank_simulation(machine=loaded_app(app, f"readinessProbe: {PROBE}"))
    cluster.run_for(100)
    assert cluster.kubectl.set_behaviour("web:v1", answers_in=2)
    assert not cluster.kubectl.set_behaviour("web:v1", answers_in=2)
    cluster.run_for(20)
    assert cluster.state.serving_pods("web")
    cluster.run_for(11)  # the third probe takes a second to time out
    assert not cluster.state.serving_pods("web")
    assert cluster.kubectl.upgrade_nodes(boot_seconds=0)
    cluster.run_for(20)
    assert not cluster.state.serving_pods("web")
    cluster.kubectl.set_behaviour("web:v1", answers_in=0)
    assert cluster.run_until(lambda state: state.serving_pods("web"), within=10)


@pytest.mark.slow
@pytest.mark.parametrize(("seconds", "expected"), [(15, 0), (35, 1)])
def test_only_lasting_load_trips_a_liveness_probe(tank_simulation, app, seconds, expected):
    cluster = tank_simulation(machine=loaded_app(app, f"livenessProbe: {PROBE}"))
    cluster.kubectl.set_behaviour("web:v1", answers_in=2)
    cluster.run_for(seconds)
    cluster.kubectl.set_behaviour("web:v1", answers_in=0)
    cluster.run_for(60)
    assert restarts(cluster) == expected


@pytest.mark.parametrize("sizes", [["200Mi"], ["1Gi", "1Mi"]])
def test_memory_within_the_limit_is_harmless(tank_simulation, app, sizes):
    cluster = tank_simulation(machine=loaded_app(app, "resources: {limits: {memory: 256Mi}}"))
    for size in sizes:
        cluster.kubectl.set_behaviour("web:v1", memory=size)
    cluster.run_for(30)
    assert restarts(cluster) == 0


@pytest.mark.costly
def test_memory_above_the_limit_is_explained_and_replayed(app, tmp_path):
    class Burst(loaded_app(app, "resources: {limits: {memory: 256Mi}}")):
        @rule()
        def burst(self):
            self.kubectl.set_behaviour("web:v1", memory="300Mi")
            self.run_for(5)

        @invariant()
        def serves(self):
            assert self.state.serving_pods("web")

    saved = save_trace(counterexample(Burst), tmp_path)
    assert "OOMKilled at its limit of 256Mi: it needs 300Mi" in saved.read_text()
    assert replay(read_trace(saved)).outcome == "same"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("image", "changes", "message"),
    [
        ("web:v2", {"answers_in": 2}, "has no Behaviour.*web:v1"),
        ("web:v1", {}, "expected answers_in or memory"),
        ("web:v1", {"answers_in": 0.5}, "expected a number"),
        ("web:v1", {"memory": "1GB"}, "a quantity like 512Mi"),
    ],
)
def test_set_behaviour_rejects_bad_input(tank_simulation, app, image, changes, message):
    cluster = tank_simulation(machine=loaded_app(app, "resources: {}"))
    with pytest.raises(BadInput, match=message):
        cluster.kubectl.set_behaviour(image, **changes)
