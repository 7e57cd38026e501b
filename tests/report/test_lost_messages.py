"""The page draws each message that the model loses."""

from collections import Counter

import pytest

from tests.report.browser import layout_problems
from tests.report.viewer import shipped_trace
from wavetank.core.defects.bank import put_back
from wavetank.core.traces.replay import defect_of
from wavetank.model.network.messages import Network
from wavetank.model.raft.group.links import Drop
from wavetank.report.timeline import Timeline

pytestmark = pytest.mark.costly

DRAWN_LOSSES = """() => {
  const texts = [];
  const press = (key) => document.dispatchEvent(new KeyboardEvent("keydown", { key }));
  const selected = () => document.querySelector("[aria-current=step]");
  const search = document.getElementById("search");
  search.value = "✕ lost";
  search.dispatchEvent(new Event("input"));
  press("Home");
  for (let previous = null; ; previous = selected().dataset.step) {
    press("ArrowDown");
    if (!selected() || selected().dataset.step === previous) return texts;
    press("ArrowRight");
    for (const line of selected().querySelectorAll(".line.lost")) {
      const [ends, text] = line.querySelectorAll(".ends, .unseen, .text");
      texts.push(ends.textContent + text.textContent);
    }
    press("ArrowLeft");
  }
}"""
"""Expands each step with a loss, and returns the lanes and the text of each lost arrow."""


def losses_of_the_model(trace, monkeypatch):
    """Return what the network discards on a full link, in a crash, or by the fault ``drop``."""
    lost = Counter()
    send = Network.send
    without = Network.without

    def count(messages):
        lost.update(f"member {m.source} → member {m.target}: {m.words()}" for m in messages)

    def counting_send(network, source, target, message):
        count([message] if len(network.waiting(source, target)) >= network.capacity else [])
        return send(network, source, target, message)

    def counting_without(network, address):
        count(message for (_, target), _, message in network.in_flight() if target == address)
        return without(network, address)

    with put_back(defect_of(trace)), monkeypatch.context() as patch:
        timeline = Timeline.of(trace, every_round=True)
        patch.setattr(Network, "send", counting_send)
        patch.setattr(Network, "without", counting_without)
        for before, step in zip(timeline.steps, timeline.steps[1:], strict=False):
            state = before.state
            for small in step.small:
                if isinstance(small.action, Drop):
                    network = getattr(getattr(state, "etcd", state), "group", state).network
                    count(network.waiting(small.action.source, small.action.target)[:1])
                state = timeline.model.step(state, small.action).state
    return lost


@pytest.mark.parametrize("prefix", ["raft-R13-", "raft-R3-leader", "etcd-E6-", "full-E6-"])
def test_the_page_has_the_losses_of_the_model(opened, monkeypatch, prefix):
    trace = shipped_trace(prefix)
    expected = losses_of_the_model(trace, monkeypatch)
    assert expected
    tab = opened(trace)
    badges = tab.locator(".badge.loss").all_inner_texts()
    assert sum(int(each.split()[0]) for each in badges) == expected.total()
    assert layout_problems(tab) == []
    assert Counter(tab.evaluate(DRAWN_LOSSES)) == expected


def test_an_open_step_shows_its_losses_without_being_expanded(opened):
    tab = opened("raft-R13-")
    assert "the link is full" in tab.inner_text("[aria-current] .line.lost")
