import pytest

from tests.stateful.apps import deployment
from wavetank.engine.client import TimelineOutcome
from wavetank.search.timelines.search import STAGE_SHARES, SearchStage


@pytest.fixture
def base(app, whole_search, monkeypatch):
    """Three replicas on three nodes. The search has only single disturbances and injections."""
    monkeypatch.setitem(STAGE_SHARES, SearchStage.VARIATIONS, 0)
    monkeypatch.setitem(STAGE_SHARES, SearchStage.PAIRS, 0)
    monkeypatch.setattr("wavetank.engine.search.climb", lambda *_: TimelineOutcome())

    class Base(app(deployment(replicas=3))):
        vary = ()
        check_model = False
        max_disturbances = 2

        def serving(self):
            return len(self.state.serving_pods("web"))

    return Base
