"""``check`` prints what its rules find before it simulates, and prints each defect once."""

import pytest

from tests.checks.git_inputs import commit, git, write_files
from tests.checks.pairs import SERVICE, budget, ingress, shop
from wavetank.checks import runner
from wavetank.checks.entry_point import check as check_paths
from wavetank.cli import main

pytestmark = pytest.mark.slow

BLOCKED = shop() + budget("minAvailable: 2")
PAUSED = shop("paused: true")


def overlays(**texts):
    files = {f"overlays/{name}/app.yaml": text for name, text in texts.items()}
    return files | {f"overlays/{e}/kustomization.yaml": "resources: [app.yaml]" for e in texts}


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    """Return the exit code, and the output before and after the first cluster starts."""
    monkeypatch.chdir(tmp_path)
    simulate = runner.simulate_operations

    def run(*flags, is_interrupted=False):
        def read_and_simulate(*arguments, **options):
            printed.append(capsys.readouterr().out)
            if is_interrupted:
                raise KeyboardInterrupt
            return simulate(*arguments, **options)

        printed = []
        monkeypatch.setattr(runner, "simulate_operations", read_and_simulate)
        code = main(["check", ".", "--steps=1", "--no-patch", "--jobs=1", *flags])
        return code, printed[0], "".join(printed[1:]) + capsys.readouterr().out

    return run


@pytest.mark.costly
def test_the_findings_of_all_environments_come_first_and_once(check):
    write_files(overlays(prod=PAUSED, staging=BLOCKED))
    code, before, after = check()
    assert code == 1 and before.startswith("error: ") and "--quick" in before
    for text in ("[pdb-blocks-drain]", "[deployment-paused]", "verified: "):
        assert text in before and text not in after
    assert "steps to reproduce" in after and "replay it: " in after
    assert after.splitlines()[-1].startswith("1 error, 1 warning")


@pytest.mark.costly
def test_a_gate_begins_with_only_the_new_findings(check):
    git("init", "-b", "main")
    commit(overlays(prod=PAUSED, staging=shop()))
    write_files(overlays(prod=PAUSED.replace("100m", "90m"), staging=BLOCKED))
    code, before, after = check("--base=main")
    assert code == 1 and "[pdb-blocks-drain]" in before and "deployment-paused" not in before
    assert "[pdb-blocks-drain]" not in after


def test_an_accepted_finding_is_not_printed_and_an_uncounted_one_is_named(check):
    write_files(overlays(prod=BLOCKED, staging=PAUSED))
    code, before, after = check("--accept=pdb-blocks-drain", is_interrupted=True)
    assert code == 130 and "pdb-blocks-drain" not in before
    assert "not counted, since the check ended early: deployment-paused" in after


@pytest.mark.costly
def test_the_early_result_changes_no_finding(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_files(overlays(prod=PAUSED, staging=BLOCKED))
    early = []
    plain, notified = (
        check_paths(["."], budget="1", on_rules=each) for each in (None, early.append)
    )
    assert [each.problems for each in early] == [1]
    assert plain.causes == notified.causes


def test_one_missing_object_is_explained_once(check):
    routes = (ingress(80).replace("{name: shop}", f"{{name: route{n}}}") for n in range(3))
    write_files(shop() + "".join(routes))
    out = check()[2]
    assert out.count("sends requests to Service shop") == 1
    assert "also affects Ingress default/route1" in out and "route2" in out


@pytest.mark.costly
def test_the_assumptions_take_one_line(check):
    write_files(shop("replicas: 1") + SERVICE)
    *_, row, assumed, _ = check()[2].splitlines()
    assert row.startswith("shop ")
    assert assumed.startswith("assumed: one event at a time, start-up 0 to 30 s; --verbose")


def test_a_suggested_command_quotes_its_path(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    write_files(overlays(**{"eu west": shop(), "us east": shop()}))
    assert main(["check", ".", "--quick", "--write-test=shop"]) == 2
    assert "wavetank check 'overlays/eu west' --write-test shop" in capsys.readouterr().err


def test_skipped_input_and_the_next_command_come_before_the_simulations(check):
    remote = "resources: [https://example.invalid/base.git]"
    write_files({"app.yaml": shop(), "extra/kustomization.yaml": remote})
    code, before, after = check()
    assert code == 3 and "cannot pass" in before
    assert "example.invalid" in before and "example.invalid" not in after
    command = after.splitlines()[-1]
    assert command.endswith("--skip-remote") and command in before


def test_an_interrupted_check_does_not_blame_a_limit(check, monkeypatch):
    def interrupt(*arguments, **options):
        raise KeyboardInterrupt

    monkeypatch.setattr("wavetank.engine.question_client.QuestionClient.__init__", interrupt)
    write_files(shop() + SERVICE)
    code, _, after = check("--steps=2000")
    assert code == 130 and "the check was interrupted" in after and "raise --steps" not in after


@pytest.mark.parametrize(("flags", "lines"), [((), 2), (("--verbose",), 31)])
def test_one_mistake_in_many_documents_is_one_message(tmp_path, capsys, flags, lines):
    head = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a%d}\n"
    texts = [head % n + "dat: {}\n" for n in range(30)] + [head % 30 + "data: []\n"]
    (tmp_path / "a.yaml").write_text("---\n".join(texts))
    assert main(["check", str(tmp_path), *flags]) == 2
    err = capsys.readouterr().err
    assert len(err.splitlines()) == lines
    assert ("(30 documents have this mistake: also " in err) != bool(flags)
