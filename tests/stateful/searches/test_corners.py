"""Each container has its own durations: their corners, the order of the search, and the draws."""

from itertools import product

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.stateful import invariant, rule, run_state_machine_as_test

from tests.stateful.apps import brief_counterexample, deployment, run_test
from tests.stateful.traffic_apps import app as served_app
from tests.stateful.traffic_apps import write
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.users import DeletePod
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.search.assumptions.corners import INNER_POINTS, further_corners, has_few_corners
from wavetank.search.assumptions.durations import MAX_SECONDS
from wavetank.search.timelines.search import TimelineSearch
from wavetank.search.timelines.visits import SearchStage
from wavetank.stateful import KubeMachine, requests_succeed, within_seconds
from wavetank.stateful.context.drawn_assumptions import plainest
from wavetank.stateful.execution.script_replay import new_template_machine, rerun_script
from wavetank.stateful.execution.scripts import MachineScript
from wavetank.stateful.options.setup import load_machine_setup
from wavetank.stateful.passes.statistics import pop_totals

PROBED = '"web:v1", readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}'


def probed(**options):
    return deployment(**options).replace('"web:v1"', PROBED)


def space_of(app, *names):
    return load_machine_setup(app(*map(deployment, names))).assumptions


def points(space):
    """Return the start-up and shutdown of every workload, in each corner."""
    for each in (LUCKIEST, *space.timings(), *further_corners(space)):
        seconds = space.assumed_seconds(each)
        yield tuple(zip(seconds["startup"].values(), seconds["shutdown"].values(), strict=True))


def section(trace, title):
    return "\n".join(next(each.lines for each in trace.explanation if each.title == title))


ENDS = list(product((0, 30), repeat=2))


@pytest.mark.parametrize("names", ["a", "ab"])
def test_few_containers_get_all_corners_once(app, names):
    space = space_of(app, *names)
    assert has_few_corners(space)
    assert sorted(points(space)) == list(product(ENDS, repeat=len(names)))


def test_a_machine_that_does_not_vary_durations_has_no_corners(tmp_path):
    class Fixed(KubeMachine):
        manifests, vary = write(tmp_path, served_app()), ["placement"]

    assert not further_corners(load_machine_setup(Fixed).assumptions)


def test_each_of_many_containers_is_alone_in_each_of_its_corners(app):
    space = space_of(app, *"abcd")
    found = list(points(space))
    assert not has_few_corners(space) and len(found) == len(set(found)) == 4 + 4 * 4
    for index, (startup, shutdown) in product(range(4), ENDS):
        others = [(30 - startup, 30 - shutdown)] * 3
        assert (*others[:index], (startup, shutdown), *others[index:]) in found


def test_chosen_durations_are_stored_as_words_and_kept_within_their_ranges(app):
    chosen = {"startup default/a": 17, "shutdown default/a": MAX_SECONDS, "run default/b/c": 0}
    assumptions = Assumptions(("creation",), chosen=FrozenMap(chosen))
    assert Assumptions.from_words(assumptions.words()) == assumptions
    machine = app(deployment("a"))
    machine.durations = {"a": {"startup": (2, 10)}}
    seconds = load_machine_setup(machine).assumptions.assumed_seconds(assumptions)
    assert (seconds["startup"], seconds["shutdown"]) == ({"default/a": 10}, {"default/a": 30})


@pytest.mark.costly
def test_every_single_disturbance_is_played_in_every_corner_beside_the_pairs(app, monkeypatch):
    stages, play = [], TimelineSearch._play

    def record(search, task, target):
        stages.append((task.stage, task.timeline.assumptions))
        play(search, task, target)

    monkeypatch.setattr(TimelineSearch, "_play", record)

    class Shop(app(probed(replicas=1))):
        user_operations = ["delete_pod"]

        @invariant()
        def exists(self):
            assert self.state.get("Deployment", "web")

    summary = run_test(Shop, stateful_step_count=20)
    is_single = [stage is SearchStage.SINGLES for stage, _ in stages]
    assert is_single[0] and is_single != sorted(is_single, reverse=True)
    assert len({each for stage, each in stages if not each.placement}) == 4 + len(INNER_POINTS)
    assert (
        "complete: all 2 single disturbances in an idle cluster, in all 4 corners of the durations"
        in summary
    )


@pytest.mark.costly
@pytest.mark.usefixtures("whole_search")
class TestFailuresInCorners:
    @pytest.fixture(autouse=True)
    def no_margins(self, monkeypatch):
        monkeypatch.setattr(
            "wavetank.stateful.explanation.margins.failure_thresholds", lambda *_, **__: []
        )

    def test_a_quick_start_with_a_slow_shutdown(self, app):
        class Connections(app(probed(replicas=3))):
            user_operations, max_user_operations = ["rollout_restart"], 1

            @invariant()
            @within_seconds(10)
            def at_most_five_run(self):
                pods = self.state.objects("Pod")
                assert sum(each.status.phase == "Running" for each in pods) <= 5

        assumed = section(brief_counterexample(Connections), "Assumed")
        assert assumed.startswith("start-up 0 s, shutdown 30 s")

    def test_a_sidecar_that_is_slower_than_its_application(self, tmp_path):
        documents = served_app(sleep=10)
        containers = documents[0]["spec"]["template"]["spec"]["containers"]
        hook = containers[0]["lifecycle"].copy()
        containers.append({"name": "proxy", "image": "proxy:1", "lifecycle": hook})

        class Mesh(KubeMachine):
            manifests, start_converged, faults = write(tmp_path, documents), True, {}
            user_operations, max_user_operations = ["rollout_restart"], 1
            answers = requests_succeed("web", needs={"web": ["container/proxy"]})

        trace = brief_counterexample(Mesh)
        assert "start-up 0 s (web/proxy 30 s)" in section(trace, "Assumed")
        assert Mesh.replay_trace(trace).outcome == "same"

    @pytest.mark.usefixtures("only_singles")
    def test_three_crashes_with_a_slow_start(self, app):
        class Crashes(app(probed(replicas=3))):
            faults, vary = {"container_crashes": 3}, ["durations"]

            @invariant()
            @within_seconds(15)
            def serves(self):
                assert self.state.serving_pods("web")

        trace = brief_counterexample(Crashes)
        assert "start-up 30 s" in section(trace, "Assumed")
        assert section(trace, "Cause").count("crashes") == 3


@pytest.fixture
def between_the_corners(app):
    class Window(app(probed(replicas=1))):
        max_disturbances, durations = 1, {"creation": 0}

        @rule()
        def replace(self):
            self.kubectl.delete(self.state.pods_of("web")[0], force=True)
            self.run_for(9)
            is_early = bool(self.state.serving_pods("web"))
            self.run_for(12)
            assert is_early or not self.state.serving_pods("web")
            self.run_for(15)

    return Window


@pytest.mark.costly
def test_random_runs_reach_a_duration_between_the_corners_and_store_it(between_the_corners):
    database, effort = InMemoryExampleDatabase(), {"stateful_step_count": 10, "derandomize": False}
    trace = brief_counterexample(between_the_corners, examples=200, database=database, **effort)
    (word,) = trace.machine.assumptions
    name, _, seconds = word.partition("=")
    assert name == "startup default/web" and 9 <= int(seconds.removesuffix("s")) <= 21
    assert f"start-up {seconds[:-1]} s" in section(trace, "Assumed")
    assert between_the_corners.replay_trace(trace).outcome == "same"
    again = brief_counterexample(
        between_the_corners, database=database, phases=[Phase.reuse], **effort
    )
    assert again.machine.assumptions == trace.machine.assumptions


def test_drawn_assumptions_shrink_to_the_fewest_and_shortest():
    drawn = {"startup default/a": 25, "startup default/b": 9, "shutdown default/a": 7}
    start = Assumptions(placement="packed on node n1", chosen=FrozenMap(drawn))
    shrunk = plainest(start, lambda each: each.chosen.get("startup default/a", 0) >= 12)
    assert shrunk == Assumptions(chosen=FrozenMap({"startup default/a": 12}))


@pytest.mark.costly
def test_the_summary_names_only_what_was_varied(app):
    class Placed(app(probed())):
        user_operations, vary, max_disturbances = ["delete_pod"], ["placement"], 1
        durations = {"web": {"startup": (3, 9)}}

        @invariant()
        def exists(self):
            assert self.state.get("Deployment", "web")

    summary = run_test(Placed, examples=6, stateful_step_count=2, is_verbose=False)
    assert "with the usual placement" in summary and "with drawn placements" in summary
    assert "shortest" not in summary and "slow" not in summary
    assert "not tried: other durations; more than 1 disturbance in one run" in summary


@pytest.fixture
def claims_little(app):
    class Web(app(deployment(replicas=1))):
        @invariant()
        def exists(self):
            assert self.state.get("Deployment", "web")

    return Web


@pytest.mark.slow
def test_an_instance_in_a_given_test_leaves_the_draws_to_that_test(claims_little):
    @settings(deadline=None, database=None, derandomize=True)
    @given(st.data())
    def test(data):
        claims_little()
        assert data.draw(st.integers(1, 5)) < 3

    with pytest.raises(AssertionError, match="3 < 3"):
        test()
    pop_totals()


@pytest.mark.costly
@pytest.mark.parametrize("is_fair", [True, False])
def test_timelines_replace_random_runs_only_under_fair_time(claims_little, is_fair):
    class Few(claims_little):
        user_operations, vary, max_disturbances = ["delete_pod"], (), 1
        fair_time, default_examples = is_fair, 12

    runs = int(run_test(Few, examples=12, stateful_step_count=10).split()[2])
    assert (runs < 12) == is_fair


@pytest.mark.costly
def test_run_state_machine_as_test_says_what_a_drawn_run_assumed(app):
    class Avoids(app(deployment(replicas=1))):
        user_operations, vary, max_disturbances = ["rollout_restart"], ["placement"], 1

        @invariant()
        def does_not_start_on_n3(self):
            assert all("web-0" not in each.metadata.name for each in self.state.pods_on_node("n3"))

    effort = {"database": None, "derandomize": True, "stateful_step_count": 1}
    with pytest.raises(AssertionError) as caught:
        run_state_machine_as_test(Avoids, settings=settings(Avoids.TestCase.settings, **effort))
    pop_totals()
    assert "moved to n3" in section(caught.value.wavetank_trace, "Assumed")


@pytest.mark.slow
def test_a_run_with_drawn_durations_plays_out_at_its_end(app):
    class Replaced(app(probed(replicas=1))):
        user_operations = ["delete_pod"]

        @invariant()
        @within_seconds(10)
        def serves(self):
            assert self.state.serving_pods("web")

    def failure_with(seconds):
        start = Assumptions(chosen=FrozenMap({"startup default/web": seconds}))
        machine = new_template_machine(Replaced)
        deletion = DeletePod(key_of(machine.state.pods_of("web")[0]))
        return rerun_script(machine, MachineScript((deletion,), True, start, fair_time=True))

    assert failure_with(5) is None and failure_with(20).name == "serves"
