"""The order of ``check``'s report, and how it fits a terminal."""

import re
import sys

import pytest
import yaml
from rich.console import Console

from tests.checks import small_inputs as small
from wavetank.checks.answer_cell import Cell
from wavetank.checks.answer_table import AnswerTable, ServiceRow
from wavetank.checks.options import CheckOptions
from wavetank.cli import main
from wavetank.cli.check_patch import offer_patch
from wavetank.cli.check_table import print_answer_table
from wavetank.engine.answers import Answer, Question
from wavetank.engine.question_conditions import ON_ONE_NODE, Condition
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.service_roles import ServiceRole

STYLE = re.compile(r"\x1b\[[\d;]*m")


@pytest.fixture
def terminal(monkeypatch, capsys):
    def open_terminal(width, height):
        plain = {"markup": False, "highlight": False, "soft_wrap": True}
        colours = {"force_terminal": True, "color_system": "standard", "no_color": False}
        console = Console(width=width, height=height, **plain, **colours)
        monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
        monkeypatch.setattr("wavetank.cli.terminal._console", lambda stderr=False: console)

    return open_terminal


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    objects = [small.workload(small.container(ports=[{"containerPort": 80}])), small.service()]
    text = yaml.safe_dump_all(yaml.safe_load_all(small.as_text(objects)))
    (tmp_path / "app.yaml").write_text(text)

    def check(*flags):
        code = main(["check", "app.yaml", "--steps=1", "--no-timelines", *flags])
        return code, capsys.readouterr().out

    return check


def changed_table(name):
    cells = (
        Cell(Answer(name, each, down_seconds=420), Manifests(()), before=Answer(name, each))
        for each in Question
    )
    return AnswerTable((ServiceRow(name, ServiceRole.EXPOSED, tuple(cells)),))


@pytest.mark.parametrize("width", [80, 100, 200])
def test_the_table_fits_a_terminal_and_has_colours(terminal, capsys, width):
    terminal(width, 40)
    print_answer_table(changed_table("Service default/" + "long-name-" * 5), width)
    out = capsys.readouterr().out
    assert max(map(len, STYLE.sub("", out).splitlines())) <= width
    assert "\x1b[31msurvives" in out and out.count("min") == len(Question)


def test_a_condition_has_its_own_colour_and_fits_80_columns(terminal, capsys):
    def cell(question):
        seconds = {Condition("" if question is Question.ROLLOUT else ON_ONE_NODE): 420}
        return Cell(Answer(name, question, 420, seconds_by_condition=seconds), Manifests(()))

    name = "Service default/checkout"
    terminal(80, 25)
    row = ServiceRow(name, ServiceRole.EXPOSED, tuple(map(cell, Question)))
    print_answer_table(AnswerTable((row,)), 80)
    out = capsys.readouterr().out
    assert max(map(len, STYLE.sub("", out).splitlines())) <= 80
    assert (out.count("\x1b[31mdown"), out.count("\x1b[35mdown")) == (1, 4)
    assert out.count("if on") == 5


def test_a_name_that_does_not_fit_its_column_has_its_own_line(terminal, capsys):
    terminal(80, 25)
    print_answer_table(changed_table("Service default/mastodon-streaming"), 80)
    assert "mastodon-streaming (exposed)" in STYLE.sub("", capsys.readouterr().out).splitlines()


def test_only_a_terminal_repeats_the_rows_of_environments(terminal, capsys):
    table = changed_table("Service default/web").in_environment("prod")._replace(is_printed=True)
    print_answer_table(table, 200)
    assert not capsys.readouterr().out
    terminal(200, 25)
    print_answer_table(table, 200)
    assert "web (exposed) in prod" in capsys.readouterr().out


def test_a_log_keeps_each_cell_on_one_line(capsys):
    print_answer_table(changed_table("Service default/web"), 120)
    assert capsys.readouterr().out.count("survives → down 7 min") == len(Question)


@pytest.mark.costly
def test_the_last_screen_has_the_table_and_the_verdict(terminal, check, tmp_path):
    terminal(70, 24)
    lines = STYLE.sub("", check()[1]).splitlines()
    assert [each for each in lines if len(each) > 70] == []
    screen = "\n".join(lines[-23:])
    assert "\nService " in f"\n{screen}" and "\nweb " in screen and "\nno errors in " in screen
    assert "+  replicas: 2" not in lines
    assert "+  replicas: 2" in (tmp_path / "traces/fixes.patch").read_text()


@pytest.mark.parametrize(("is_saved", "last"), [(True, "apply it"), (False, "--verbose prints it")])
def test_a_tall_terminal_gets_no_long_diff(terminal, monkeypatch, capsys, is_saved, last):
    patch = ["patch:", "apply it"], ["+ line"] * 50, is_saved
    monkeypatch.setattr("wavetank.cli.check_patch._make_patch", lambda *_: patch)
    terminal(100, 200)
    offer_patch(CheckOptions(()).empty_result(), None, tries_notes=True, jobs=1)
    assert capsys.readouterr().out.endswith(f"{last}\n")


@pytest.mark.costly
def test_an_interrupt_of_the_patch_keeps_the_report_and_its_exit_code(check, monkeypatch, tmp_path):
    def interrupt(*_):
        assert "down 7 min" in (tmp_path / "summary.md").read_text()
        raise KeyboardInterrupt

    monkeypatch.setattr("wavetank.cli.check_patch.plan_patch", interrupt)
    code, out = check("--summary=summary.md", "--fail-on=note")
    report, rest = out.split("\npatch: interrupted")
    assert code == 1 and "down 7 min" in report
    *lines, verdict = report.splitlines()
    assert verdict == "no errors in 1 workload, 2 notes; searching for a patch"
    code, out = check("--no-patch")
    assert code == 0 and out.splitlines() == [*lines, rest.splitlines()[-1]]
    assert not (tmp_path / "traces/fixes.patch").exists()
