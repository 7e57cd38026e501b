"""Checks that ``test_contributing_recipes.py`` runs in a copy of the source with three new faults.

They are ``throttle_request`` (429, no effect), ``bad_gateway`` (502, takes effect) and
``kernel_panic`` (stops a node).
"""

import json
import subprocess
import sys
from collections import Counter
from random import Random

import pytest

from wavetank import Action, add_rule, fault_rule, frozen
from wavetank.core.extensions import invariants_for, load_extensions
from wavetank.core.models import built_in_faults, model_named
from wavetank.core.runs.outages import ActiveOutages
from wavetank.core.runs.run import Run
from wavetank.core.scene import Arrow, Fate
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Kind
from wavetank.invariants.kube.oracle.state import was_fault_injected
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.failures import BadGateway, KernelPanic, ThrottleRequest
from wavetank.model.cluster.process_actions import Reconcile, Restart, Send
from wavetank.programs.kubernetes.script_faults import with_component_fault
from wavetank.report.model_views.kube import kube_arrow
from wavetank.report.model_views.kube_events import kube_events
from wavetank.search.explore.delays.deviations import deviations_at
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.hunts.request import HuntRequest
from wavetank.search.hunts.single_faults import generate_single_fault_runs
from wavetank.search.scenarios.command_sequences import CommandSequenceGenerator
from wavetank.search.scenarios.player import ScenarioPlayer
from wavetank.search.timelines.disturbances import process_stopped_by

LIMITS = {"throttle_request": 4, "bad_gateway": 4, "kernel_panic": 2}
CONTROLLER = "deployment-controller"
SENDING = KUBE.step(KUBE.start(KubeConfig(faults=LIMITS, warm_up=0)), Reconcile(CONTROLLER)).state
"""A state in which the controller is about to send a request."""

each_request_fault = pytest.mark.parametrize("fault", [ThrottleRequest, BadGateway])


def new_player(subject, *script):
    cluster = build_cluster({"subject": subject})
    invariants = [each for each in invariants_for(KUBE) if each.kind is not Kind.SOMETIMES]
    player = ScenarioPlayer(Run(KUBE, cluster.config, Checker.of(KUBE, invariants)), cluster)
    for command in script:
        player.play(command)
    return player


def test_they_are_built_in_and_have_limits_in_generated_clusters():
    assert LIMITS.keys() <= built_in_faults()
    assert LIMITS.items() <= dict(new_player("deployment").cluster.config.faults).items()


def test_timelines_inject_them_without_a_false_alarm():
    command = [sys.executable, "-m", "wavetank", "hunt", "--model", "kube", "--plain", "--jobs=1"]
    command += ["--faults", ",".join(LIMITS), "--steps=3000", "--no-save", "--format=json"]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    assert json.loads(done.stdout)["faults_injected"].keys() == LIMITS.keys()
    assert process_stopped_by(KernelPanic("n1")) == "kubelet-n1"


def test_scenarios_inject_them_without_a_false_alarm():
    start, seen, tried = new_player("deployment"), set(), Counter()
    for seed in range(200):
        player = start.fork()
        generator = CommandSequenceGenerator(player, Random(seed), tried)
        generator.disturb_request(Counter([f"{CONTROLLER}:*"]))
        generator.play_event()
        assert not player.run.findings
        seen |= set(map(type, player.run.actions))
        if seen >= {ThrottleRequest, BadGateway, KernelPanic}:
            return
    pytest.fail("a fault was never injected")


def test_a_stopped_node_stays_down():
    assert new_player("deployment", "kernel_panic n1").holds == ("node:n1",)
    outages, fault = ActiveOutages(KUBE), KernelPanic("n1")
    outages.note(SENDING, fault, KUBE.step(SENDING, fault).state)
    assert outages.held == {Restart("kubelet-n1"): fault}


@each_request_fault
def test_a_failed_eviction_is_no_denial(fault):
    player = new_player("disruption", "settle", "hold kubectl")
    player.run.step(
        next(next(r for r in KUBE.rules if r.name == "drain").enabled(player.run.state))
    )
    for command in ("release", "at kubectl:Evict:*", fault.kind(), "settle"):
        player.play(command)
    assert fault in map(type, player.run.actions)
    assert not player.run.findings


def test_the_delay_search_aims_them_at_the_next_request():
    rules = [row for row in KUBE.rules if row.fault]

    def faults_before(step):
        return {each.fault for each in deviations_at(SENDING, step, rules, 0)}

    aimed = {ThrottleRequest(CONTROLLER), BadGateway(CONTROLLER)}
    assert faults_before(Send(CONTROLLER)) - faults_before(Reconcile("scheduler")) == aimed
    assert KernelPanic("n1") in faults_before(Reconcile("scheduler"))


def test_real_components_get_them():
    scripts = (with_component_fault((), "scheduler", (), Random(seed)) for seed in range(100))
    assert {"throttle_request", "bad_gateway"} <= {each for script in scripts for each in script}


@pytest.mark.parametrize(
    ("fault", "code", "fate"),
    [(ThrottleRequest, "429", Fate.REJECTED), (BadGateway, "502", Fate.LOST)],
)
def test_both_views_draw_the_request(fault, code, fate):
    action = fault(CONTROLLER)
    assert kube_arrow(SENDING, action) == kube_arrow(SENDING, Send(CONTROLLER)) is not None
    done = KUBE.step(SENDING, action)
    arrows = (e for e in kube_events(SENDING, action, done) if isinstance(e, Arrow))
    request, response, _status_update = arrows
    assert code in response.message and code not in request.message and response.fate is fate
    assert (done.state.store == SENDING.store) == (fault is ThrottleRequest)


@pytest.mark.parametrize(
    ("action", "kind"),
    [
        (ThrottleRequest(CONTROLLER), "refuse write"),
        (BadGateway(CONTROLLER), "lose answer"),
        (KernelPanic("n1"), "crash node"),
    ],
)
def test_invariants_know_each_as_one_kind(action, kind):
    after = KUBE.step(SENDING, action).state
    kinds = ("refuse write", "lose answer", "crash node")
    assert [each for each in kinds if was_fault_injected(after, each)] == [kind]


def test_they_count_as_that_kind_within_a_users_fault():
    @frozen
    class BadKernel(Action):
        pass

    def panic(cluster, action):
        yield KernelPanic("n1")

    add_rule("kube", fault_rule("bad_update", BadKernel, panic, lambda cluster: ()))
    model = model_named("kube")
    after = model.step(model.start(KubeConfig(faults={"bad_update": 1})), BadKernel()).state
    assert was_fault_injected(after, "crash node")


def test_single_fault_runs_inject_them():
    load_extensions(["examples/own_controller.py"])
    request = HuntRequest.of(model="examples/operator")
    runs = generate_single_fault_runs(request.model, request.own[0], Checker.of(request.model, ()))
    assert {ThrottleRequest, BadGateway} <= {type(each) for run in runs for each in run.actions}
