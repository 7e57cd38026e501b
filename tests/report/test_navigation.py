"""Search and scrolling, in Chromium."""

import pytest

from tests.report.browser import layout_problems, serious_axe_findings
from tests.report.viewer import selected_step, shipped_trace
from wavetank.core.traces.trace import with_section

pytestmark = pytest.mark.slow

TEXTS_NOT_FOUND = """() => {
  const parts = ".say, .effect, .small, .label, .left-out, .violation";
  const textOf = (part) => [...part.childNodes]
    .filter((node) => !node.matches?.(".follow"))
    .map((node) => (node.matches?.("div") ? " " : "") + node.textContent).join("");
  const texts = [...document.querySelectorAll(".row")].flatMap((row) =>
    [...row.querySelectorAll(parts)].map((part) => [row.dataset.step, textOf(part)]));
  const search = document.getElementById("search");
  const missing = texts.filter(([step, text]) => {
    search.value = text;
    search.dispatchEvent(new Event("input"));
    return !document.querySelector(`[data-step="${step}"]`);
  });
  return [texts.length, missing];
}"""
"""Searches for each text in the chart. Returns their number, and those whose step then vanishes."""


@pytest.mark.costly
@pytest.mark.parametrize("prefix", ["kube-B1-", "raft-R3-leader", "etcd-E17-"])
def test_search_finds_every_text_of_a_step(opened, prefix):
    tab = opened(prefix)
    tab.check("#all")
    tab.click("#last")
    tab.keyboard.press("ArrowRight")
    count, missing = tab.evaluate(TEXTS_NOT_FOUND)
    assert count > 20
    assert missing == []


@pytest.mark.costly
@pytest.mark.parametrize(
    ("prefix", "text"), [("raft-R2-election", "fault: crash"), ("kube-B1-", "200  ok")]
)
def test_enter_selects_each_match_in_turn(opened, prefix, text):
    tab = opened(prefix, "#step=0")
    tab.keyboard.press("/")
    tab.keyboard.type(text)
    matches = [int(each.get_attribute("data-step")) for each in tab.locator(".row").all()]
    assert matches
    for step in (*matches, matches[0]):
        tab.keyboard.press("Enter")
        assert selected_step(tab) == step
        assert " ".join(text.split()) in tab.inner_text("[aria-current]").lower()


def is_on_screen(tab, selector):
    return tab.locator(selector).evaluate("""(element) => {
      const { left, top, height } = element.getBoundingClientRect();
      return element.contains(document.elementFromPoint(left + 9, top + height / 2));
    }""")


def with_long_headline(trace):
    return with_section(with_section(trace, "Cause", ["a reason"] * 40), "Calls", ["a call"] * 40)


@pytest.mark.costly
@pytest.mark.parametrize(("width", "height"), [(800, 700), (400, 600), (700, 320)])
def test_the_selected_step_is_in_view_in_a_small_window(opened, tab, width, height):
    tab.set_viewport_size({"width": width, "height": height})
    opened(with_long_headline(shipped_trace("raft-R3-leader")))
    assert is_on_screen(tab, "[aria-current] .violation")
    assert is_on_screen(tab, "h1") or height < 600
    for key in ("Home", "PageDown", "k", "j", "j"):
        tab.evaluate(f"scrollTo(0, {0 if key == 'j' else 9999})")
        tab.keyboard.press(key)
        assert is_on_screen(tab, "[aria-current] .number"), key
    assert layout_problems(tab) == serious_axe_findings(tab) == []


@pytest.mark.costly
@pytest.mark.parametrize("width", [1280, 600])
@pytest.mark.parametrize("label", ["Violation", "Details"])
def test_a_column_of_the_headline_scrolls_with_the_arrow_keys(opened, tab, width, label):
    tab.set_viewport_size({"width": width, "height": 720})
    opened(with_long_headline(shipped_trace("kube-B1-")), "#step=2")
    column = f"#headline > [aria-label={label}]"
    tab.focus(column)
    tab.keyboard.press("ArrowDown")
    tab.wait_for_function("(column) => document.querySelector(column).scrollTop > 0", arg=column)
    assert selected_step(tab) == 2


@pytest.mark.costly
def test_all_steps_open_and_the_keys_still_select(opened):
    tab = opened("raft-R31-")
    last = selected_step(tab)
    tab.check("#all")
    assert (tab.locator(".fold").count(), tab.locator(".row").count()) == (0, last + 1)
    tab.keyboard.press("ArrowUp")
    assert selected_step(tab) == last - 1
    tab.uncheck("#all")
    assert tab.locator(".fold").count()


@pytest.mark.costly
def test_the_keys_go_on_after_a_link_in_the_headline(opened):
    tab = opened("kube-A1-")
    tab.locator("#headline p", has_text="Faults:").locator("button").first.click()
    fault = selected_step(tab)
    tab.keyboard.press("ArrowUp")
    assert selected_step(tab) == fault - 1


def test_an_address_ends_a_search_that_hides_its_step(opened):
    tab = opened("kube-A1-")
    tab.fill("#search", "is violated")
    tab.evaluate("location.hash = 'step=1'")
    tab.wait_for_selector("[data-step='1'][aria-current]")
    assert tab.input_value("#search") == ""


def test_abridged_rounds_keep_their_elections(opened):
    tab = opened("raft-R13-")
    text = tab.inner_text("#rows")
    assert all(f"becomes leader in term {term}" in text for term in (13, 16, 19))


@pytest.mark.costly
def test_the_configuration_has_no_python_syntax(opened):
    tab = opened("kube-I20-")
    tab.click("#tab-Config")
    text = tab.inner_text("#panel")
    assert "kind ReplicaSet, name default/a, propagation Background" in text
    assert "='" not in text
