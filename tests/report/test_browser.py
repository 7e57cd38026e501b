"""The saved page and the report of a whole run, used by mouse and keyboard in Chromium."""

import pytest
from attrs import evolve

from tests.checks import small_inputs as small
from tests.report.browser import layout_problems, serious_axe_findings
from tests.report.viewer import selected_step, shipped_trace
from wavetank.cli import main
from wavetank.core.traces.outage_section import OutagePart, format_outage
from wavetank.core.traces.trace import OUTAGE_TITLE, MachineRecord, RuleCall, with_section
from wavetank.report.run_report import ReportedFinding, write_report

pytestmark = pytest.mark.slow

MARKUP = "</script><img src=x onerror=alert(1)><b>bold</b>"


def visible_steps(tab):
    return tab.evaluate("[...document.querySelectorAll('.row')].map(r => Number(r.dataset.step))")


@pytest.mark.costly
def test_a_stale_cache_bug_shows_its_cause_on_opening(opened):
    tab = opened("kube-B1-")
    assert selected_step(tab) == 4
    headline = tab.inner_text("#headline")
    for text in ("is violated", "Injected bug B1", "break_watch (step 3)", "Deployment web"):
        assert text in headline
    assert "First difference from the correct model: step 4" in headline
    assert "Pod watch closed" in tab.inner_text(".line.lost")
    assert "ADDED Pod web-1-1" in tab.inner_text(".broken .line.delayed")
    cache = tab.inner_text(".cache[open]")
    assert "replicaset-controller" in cache
    assert cache.count("absent") == 3


@pytest.mark.costly
@pytest.mark.parametrize(("address", "step"), [("#step=2", 2), ("#step=99", 15), ("#step=x", 15)])
def test_url_selects_a_step(opened, address, step):
    tab = opened("raft-R3-leader", address)
    assert selected_step(tab) == step
    assert tab.inner_text("#position") == f"step {step} of 15"


@pytest.mark.costly
def test_keys_step_search_and_expand(opened):
    tab = opened("kube-B1-")
    for key, step in (("Home", 0), ("ArrowDown", 1), ("j", 2), ("k", 1), ("End", 4)):
        tab.keyboard.press(key)
        assert selected_step(tab) == step
    assert tab.locator(".small").count() == 0
    tab.keyboard.press("ArrowRight")
    assert tab.locator("[aria-current] .small").count() > 1
    tab.keyboard.press("/")
    tab.keyboard.type("BREAK_WATCH")
    assert visible_steps(tab) == [3]
    tab.keyboard.press("Escape")
    assert visible_steps(tab) == [0, 1, 2, 3, 4]
    tab.focus("#tab-Cluster")
    tab.keyboard.press("ArrowRight")
    assert tab.evaluate("document.activeElement.id") == "tab-Objects"


@pytest.mark.costly
def test_the_cluster_and_the_yaml_follow_the_selected_step(opened):
    tab = opened("kube-B1-")
    assert tab.locator(".unscheduled .pod.Pending").count() == 3
    assert "ReplicaSet web-1" in tab.inner_text(".unscheduled")
    tab.click("[data-step='1'] .say")
    assert tab.locator(".pod").count() == 0
    tab.click("#next")
    tab.locator(".pod").first.click()
    assert "+ kind: Pod" in tab.locator("ins").all_inner_texts()
    tab.click("#panel summary:has-text('ReplicaSet web-1')")
    diff = tab.locator("details:has(> summary:has-text('ReplicaSet web-1')) .yaml")
    diff.first.wait_for()
    assert '-   resourceVersion: "10"' in diff.locator("del").all_inner_texts()


def test_a_write_can_be_followed_through_raft_and_back(opened):
    tab = opened("full-R3-")
    tab.click("[data-step='2'] .follow")
    lines = tab.locator(".line .label").all_text_contents()
    expected = (
        "deployment-controller → apiserver api-1: create ReplicaSet web-1",
        "apiserver api-1 → member 1",
        "member 1 → member 2: MsgApp ",
        "member 2 → member 1: MsgAppResp",
        "member 1: ReplicaSet web-1 created",
        "member 1 → apiserver api-1",
        "apiserver api-1 → deployment-controller: 201 Created",
    )
    places = [next(at for at, line in enumerate(lines) if line.startswith(e)) for e in expected]
    assert places == sorted(places)
    assert places[0] == 0
    assert not [line for line in lines if "status of" in line], "other requests are hidden"
    assert layout_problems(tab) == []


@pytest.mark.costly
def test_routine_steps_are_collapsed_until_clicked(opened):
    tab = opened("kube-C7-")
    before = visible_steps(tab)
    assert len(before) < 50 < before[-1]
    tab.locator(".fold").last.click()
    assert set(before) < set(visible_steps(tab))


@pytest.mark.costly
def test_rule_calls_of_a_machine_are_shown_and_users_text_stays_text(opened):
    calls = (
        RuleCall("scale", f"scale({MARKUP})", None, 1, 3),
        RuleCall("look", "look()", "{}", 4, 4),
    )
    machine = MachineRecord("Absent", "absent.py", 0, 4, calls)
    tab = opened(evolve(shipped_trace("kube-B1-"), machine=machine, driver=MARKUP))
    assert tab.locator(".call").all_inner_texts() == [f"rule scale({MARKUP})", "rule look()"]
    assert tab.locator(".in-call").count() == 2
    tab.click("#tab-Config")
    assert MARKUP in tab.inner_text("#panel")
    assert tab.locator("img").count() == 0


def test_a_procedures_calls_are_open_and_the_injection_is_marked(opened):
    lines = [
        "roll in roll.py",
        f"    >>>  injected: {MARKUP}",
        f"    0 s  line 3  get() -> {MARKUP}",
    ]
    tab = opened(with_section(shipped_trace("kube-B1-"), "Calls", lines))
    assert tab.locator(".procedure-calls p").all_inner_texts() == lines
    assert tab.locator(".procedure-calls mark").all_inner_texts() == [lines[1]]
    assert tab.locator("img").count() == 0


@pytest.mark.costly
@pytest.mark.parametrize(("prefix", "scheme"), [("kube-B1-", "light"), ("full-R3-", "dark")])
def test_axe_finds_nothing_serious(opened, prefix, scheme):
    tab = opened(prefix)
    tab.emulate_media(color_scheme=scheme)
    for name in ("Cluster", "Objects", "Components"):
        tab.click(f"#tab-{name}")
        assert serious_axe_findings(tab) == []


@pytest.mark.costly
def test_a_report_lists_every_finding_and_opens_its_trace(tab, tmp_path):
    findings = [
        ReportedFinding.of_trace(shipped_trace("kube-B1-")),
        ReportedFinding("warning", MARKUP, ("no trace",)),
        ReportedFinding.of_trace(shipped_trace("raft-R3-leader")),
    ]
    write_report(tmp_path / "report.html", "wavetank hunt", ["3 findings"], findings)
    tab.goto((tmp_path / "report.html").as_uri())
    assert tab.locator("article").count() == 3
    assert MARKUP in tab.inner_text("#report")
    assert serious_axe_findings(tab) == layout_problems(tab) == []
    for link, step, invariant in ((0, 4, "no_surplus_pods"), (1, 15, "leader_completeness")):
        tab.locator("article a").nth(link).click()
        tab.wait_for_selector(f"#headline:has-text('{invariant}')")
        assert selected_step(tab) == step
        tab.click("#findings")


@pytest.mark.costly
def test_a_cell_of_the_table_leads_to_its_cause_and_its_trace(tab, tmp_path):
    objects = [small.workload(small.container(ports=[{"containerPort": 80}])), small.service()]
    (tmp_path / "app.yaml").write_text(small.as_text(objects))
    page = tmp_path / "report.html"
    flags = ["--steps=1", "--no-save", "--no-patch", "--no-timelines", f"--html={page}"]
    assert main(["check", str(tmp_path / "app.yaml"), *flags]) == 0
    tab.goto(page.as_uri())
    assert tab.locator(".answers td.good a").count() == 0
    tab.locator(".answers td.down a", has_text="down 7 min").first.click()
    details = tab.wait_for_selector(".answers article").inner_text()
    for part in (
        "Service web: node loss",
        "app.yaml:",
        "has only 1 replica",
        "Fix: run 2 replicas",
    ):
        assert part in details
    assert layout_problems(tab) == []
    tab.click(".answers article a")
    tab.wait_for_selector("#headline:has-text('requests_succeed is violated')")
    assert "loses power" in tab.inner_text("#chart") and not tab.locator(".drift").count()
    tab.click("#findings")
    tab.wait_for_selector(".answers article")
    assert serious_axe_findings(tab) == []


@pytest.mark.costly
def test_headline_shows_the_explanation_as_text(opened):
    cause = ["no pod of Deployment web serves", "<b>web-1</b> was OOMKilled " + "x" * 200]
    trace = with_section(shipped_trace("kube-B1-"), "Cause", cause)
    tab = opened(with_section(trace, "Margin", ["holds if web starts in under 20 s"]))
    tab.click("#headline summary:has-text('Margin')")
    tab.wait_for_selector("#headline .explanation details p")
    first, second = tab.locator("#headline .explanation").all_inner_texts()
    assert [line for line in first.splitlines() if line] == ["Cause", *cause]
    assert "holds if web starts in under 20 s" in second
    assert not layout_problems(tab)


@pytest.mark.costly
def test_headline_draws_an_outage_as_a_bar(opened):
    parts = [OutagePart(30, "<img src=x> is starting", "n1 crashes"), OutagePart(10, "y" * 200)]
    trace = with_section(shipped_trace("kube-B1-"), "Cause", ["web is down"])
    tab = opened(with_section(trace, OUTAGE_TITLE, format_outage(parts, has_ended=True)))
    first, second = (each.bounding_box()["width"] for each in tab.locator(".outage-bar span").all())
    assert first == pytest.approx(3 * second, rel=0.05)
    assert "30 s, 10 s" in tab.get_attribute(".outage-bar", "aria-label")
    assert tab.inner_text(".outage-parts li") == "30 s: <img src=x> is starting (after n1 crashes)"
    assert "Outage 40 s in all" in tab.inner_text("#headline")
    assert not layout_problems(tab)
    assert serious_axe_findings(tab) == []


@pytest.mark.costly
def test_objects_read_by_a_user_invariant_are_shown_first(opened):
    pod = "Pod default/web-1-3"
    tab = opened(evolve(shipped_trace("kube-B1-"), objects_read=(pod,)))
    headings = tab.locator("#panel h2").all_inner_texts()
    assert headings[0] == "Read by the invariant" and headings[-1] == "Stale caches"
    assert "as the API shows them" in headings[1]
    assert "◆\u00a0Pod web-1-3" in tab.inner_text("#panel section")
    assert not tab.locator(".cache[open]").count()
    assert any("Pod web-1-3: created" in text for text in tab.locator(".effect").all_inner_texts())
    assert not layout_problems(tab)
