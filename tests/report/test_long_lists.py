"""A card that lists everything would push the next cards out of sight."""

import pytest
from attrs import evolve

from tests.support.shipped_traces import shipped_traces
from wavetank.core.scene import Fact
from wavetank.core.traces.trace_file import read_trace
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.report.page_data import build_page_data
from wavetank.report.relevance import EvidenceMatcher


def test_long_list_shows_its_count_and_relevant_items_first() -> None:
    queue = Fact.listing("queue", [f"default/web-{number}" for number in range(40)])
    reported = EvidenceMatcher(["pod default/web-31 is pending"]).text_of(queue)
    assert reported == "40, among them default/web-31, default/web-0, default/web-1"


def test_short_list_is_shown_in_full() -> None:
    assert (
        EvidenceMatcher(["web-2"]).text_of(Fact.listing("queue", ["web-1", "web-2"]))
        == "web-1, web-2"
    )


@pytest.mark.slow
def test_the_cards_of_many_objects_are_short_on_the_page() -> None:
    path = next(path for path in shipped_traces() if path.name.startswith("kube-"))
    objects = tuple(
        evolve(web_deployment(1), metadata=ObjectMeta(f"web-{number}")) for number in range(40)
    )
    trace = evolve(read_trace(path), config=KubeConfig(objects=objects), actions=(), digests=())
    queues = [row for row in build_page_data(trace)["facts"] if row[0] == "queue"]
    assert any(row[1].startswith("40, among them default/web-") for row in queues)
    assert all(len(row[1]) < 120 for row in queues)
