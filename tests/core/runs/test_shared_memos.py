"""Runs that repeat a cached prefix take the same steps, and evaluate its timers only once."""

from tests.checks.small_inputs import as_text, workload
from wavetank.core.runs import fair_schedule
from wavetank.core.runs.step_cache import StepCache
from wavetank.model.cluster.users import Scale
from wavetank.search.timelines.target import TimelineTarget
from wavetank.stateful import KubeMachine


def test_a_repeated_prefix_reuses_its_timers_and_takes_the_same_steps(tmp_path, monkeypatch):
    class Shop(KubeMachine):
        manifests = tmp_path / "app.yaml"
        start_converged = True

    Shop.manifests.write_text(as_text([workload()]))
    start = Shop()._wavetank.setup.start
    evaluated = []
    delays_of = fair_schedule.seconds_until_timers

    def counted(plane):
        evaluated.append(plane.clock)
        return delays_of(plane)

    monkeypatch.setattr(fair_schedule, "seconds_until_timers", counted)

    def play(cache, *later):
        evaluated.clear()
        target = TimelineTarget(start, cache)
        for action in (Scale("default/web", 2), *later):
            target.take(action)
            target.take_all(target.schedule.run_for(100))
        return target.run.actions

    cache = StepCache()
    assert play(cache) == play(cache) and evaluated
    assert play(StepCache()) == play(cache) and not evaluated
    scale_down = Scale("default/web", 1)
    assert play(StepCache(), scale_down) == play(cache, scale_down) and evaluated
