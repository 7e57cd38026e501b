"""Each command of a script does what the player's documentation says."""

import pytest

from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.search.generation.clusters import build_cluster
from wavetank.search.scenarios.player import ScenarioPlayer

UNCHECKED = Checker.of(KUBE, ())


def play_script(script, **recipe):
    cluster = build_cluster({"web.replicas": 2, **recipe})
    player = ScenarioPlayer(Run(KUBE, cluster.config, UNCHECKED), cluster)
    for command in script.split("; "):
        player.play(command)
    return player


def pods(player):
    return player.run.state.objects("Pod")


def test_settle_runs_everything_without_time_passing():
    player = play_script("settle")
    assert [pod.status.ready for pod in pods(player)] == [True, True]
    assert player.run.state.clock == play_script("work 0").run.state.clock


def test_the_recorded_actions_replay_to_the_same_state():
    run = play_script(
        "settle; hold replicaset-controller/Pod; scale web 3; wait 1; release; settle"
    ).run
    again = Run(KUBE, run.config, UNCHECKED)
    for action in run.actions:
        again.step(action)
    assert again.state == run.state


def test_a_hold_lasts_until_its_release():
    player = play_script("hold scheduler; settle; wait 2")
    assert [pod.spec.node_name for pod in pods(player)] == ["", ""]
    player.play("release scheduler")
    player.play("settle")
    assert [pod.spec.node_name for pod in pods(player)] == ["n1", "n1"]


@pytest.mark.parametrize(("then", "count"), [("work 0", 1), ("send", 2), ("refuse_write", 1)])
def test_at_stops_before_the_nth_request(then, count):
    assert len(pods(play_script(f"at replicaset-controller:Create:Pod 2; {then}"))) == count


def test_a_delayed_request_waits_while_others_work():
    player = play_script("at scheduler:Bind:Pod; delay; settle")
    assert "" in {pod.spec.node_name for pod in pods(player)}
    assert player.injected == {"scheduler:Bind:Pod:delay"}


def test_an_edit_can_be_reverted():
    def is_paused(script):
        player = play_script(script, edit1="web.paused=true")
        return player.run.state.objects("Deployment")[0].spec.paused

    assert is_paused("settle; edit 1")
    assert not is_paused("settle; edit 1; settle; revert 1")


def test_a_fork_leaves_its_origin_unchanged():
    player = play_script("settle")
    fork = player.fork()
    fork.play("scale web 0")
    fork.play("settle")
    assert (len(pods(player)), len(pods(fork)), player.script) == (2, 0, ("settle",))


def test_an_unknown_command_is_an_error():
    with pytest.raises(ValueError, match="unknown scenario command 'setle'"):
        play_script("setle")
