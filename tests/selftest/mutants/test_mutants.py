"""Mistakes in the model: which can be made, that they are in, and that verdicts are kept."""

import ast
import json
from collections.abc import Callable
from pathlib import Path
from textwrap import dedent

import pytest

from wavetank.cli import main
from wavetank.core.support.errors import BadInput
from wavetank.selftest.mutants import campaign
from wavetank.selftest.mutants.campaign import (
    VerdictCache,
    find_model_files,
    format_diff,
    read_model_source,
    sample_mutations,
)
from wavetank.selftest.mutants.mutations import generate_mutations
from wavetank.selftest.mutants.oracles import find_test_files
from wavetank.selftest.mutants.requests import MutantVerdict, MutationTestRequest
from wavetank.selftest.mutants.schemata import (
    InfectionProbes,
    activate_mutant,
    build_switchable_module,
)

FITS = dedent(
    '''\
    """Where a pod fits."""

    def fits(free: int, asked: int, *, why: str = "") -> bool:
        """Whether there is room."""
        if asked == 0:
            return True
        return asked <= free and not why
    '''
)


def _mistaken(text: str) -> dict[str, set[str]]:
    """By kind of mistake: the lines as they read with it."""
    found: dict[str, set[str]] = {}
    for each in generate_mutations("model/fits.py", text):
        line = each.applied_to(text).splitlines()[each.line - 1].strip()
        found.setdefault(each.kind, set()).add(line)
    return found


def test_mistakes_are_those_that_people_make() -> None:
    assert _mistaken(FITS) == {
        "another operator": {"if asked != 0:", "return asked < free and not why"},
        "a guard is gone": {"if False:"},
        "one too many": {"if asked == 1:"},
        "true and false": {"return False"},
        "and is or": {"return asked <= free or not why"},
        "a condition is forgotten": {"return not why", "return asked <= free"},
        "not is forgotten": {"return asked <= free and why"},
    }


def test_a_field_can_be_left_out_and_texts_for_people_stay() -> None:
    text = 'done = evolve(pod, phase=1 + 1, note="in " + "time")\n'
    assert _mistaken(text)["a field is not set"] == {'done = evolve(pod,  note="in " + "time")'}
    assert _mistaken(text)["another operator"] == {
        'done = evolve(pod, phase=1 - 1, note="in " + "time")'
    }


@pytest.mark.parametrize(
    "file", ["model/scheduler/filters.py", "model/controllers/endpoint_slices.py"]
)
def test_every_mistake_is_python_and_has_a_name_of_its_own(file: str) -> None:
    text = read_model_source(file)
    found = generate_mutations(file, text)
    assert len({each.id for each in found}) == len(found) > 30
    for each in found[::9]:
        assert ast.dump(ast.parse(each.applied_to(text))) != ast.dump(ast.parse(text))


QUESTIONS = [(2, 0, ""), (2, 1, ""), (2, 2, ""), (2, 3, ""), (2, 1, "no")]


def _answers(source: str | ast.Module, questions=QUESTIONS) -> list[bool]:
    names: dict[str, Callable[..., bool]] = {}
    exec(compile(source, "fits", "exec"), names)  # as the importer does
    return [names["fits"](free, asked, why=why) for free, asked, why in questions]


def test_a_mistake_that_is_switched_on_is_the_one_that_is_written() -> None:
    every = generate_mutations("model/fits.py", FITS)
    for each in every:
        activate_mutant(each.id)
        assert _answers(build_switchable_module(every, FITS)) == _answers(each.applied_to(FITS))
    activate_mutant("")
    assert _answers(build_switchable_module(every, FITS)) == _answers(FITS)


@pytest.mark.parametrize("question", QUESTIONS)
def test_probes_change_nothing_and_tell_which_mistakes_would(question) -> None:
    every, probes = generate_mutations("model/fits.py", FITS), InfectionProbes()
    right = _answers(FITS, [question])
    assert _answers(probes.put_into(every, FITS), [question]) == right
    matter = {each.id for each in every if _answers(each.applied_to(FITS), [question]) != right}
    infected = probes.take()
    assert matter <= infected
    (strict,) = (each for each in every if each.instead == "<")
    assert (strict.id in infected) == (question == (2, 2, ""))


@pytest.mark.slow
def test_a_larger_sample_has_the_smaller_one() -> None:
    files = find_model_files(["model/scheduler"])
    few, more = sample_mutations(files, 5, seed=1), sample_mutations(files, 20, seed=1)
    assert len(few) == 5 and set(few) < set(more)
    assert set(few) != set(sample_mutations(files, 5, seed=2))
    assert few[0].description in format_diff(few[0])


def test_a_pattern_that_means_no_file_is_refused() -> None:
    with pytest.raises(BadInput, match=r"matches no model file; did you mean 'model/scheduler/sc"):
        find_model_files(["model/scheduler/score.py"])


def test_the_tests_of_a_file_are_those_that_import_it() -> None:
    assert Path("tests/selftest/mutants/test_mutants.py") not in find_test_files(
        "model/scheduler/filters.py"
    )
    assert all(
        "kubelet" in path.read_text() for path in find_test_files("model/kubelet/kubelet.py")
    )


@pytest.mark.slow
def test_a_recording_notices_a_mistake_only_if_the_model_agrees_with_it(tmp_path: Path) -> None:
    every = sample_mutations(find_model_files(["model/controllers/pdb_status.py"]), None, seed=0)
    wrong = next(each for each in every if each.kind == "max or min")
    elsewhere = sample_mutations(
        find_model_files(["model/controllers/topology_hints.py"]), 1, seed=0
    )[0]
    real = Path("tests/selftest/conformance/controllers/disruption_budget.jsonl")
    false = json.loads(real.read_text().splitlines()[0]) | {"id": "false"}
    false["expected"]["currentHealthy"] = 99
    (tmp_path / "false.jsonl").write_text(f"{json.dumps(false)}\n" * 30)
    files = (tmp_path / "false.jsonl", real)
    case = MutationTestRequest(
        "recordings", campaign.MODEL_DIR.parent, (wrong, elsewhere), recordings=files
    )
    verdicts = dict(
        each for each in campaign.run_oracle_in_subprocess(case) if not isinstance(each, str)
    )
    assert verdicts[wrong.id].noticed not in ("", "disruption_budget false")
    assert verdicts[elsewhere.id] == MutantVerdict("", ran=False)


@pytest.mark.slow
def test_an_interrupted_table_goes_on_where_it_stood(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    looks: list[str] = []

    def look(case: MutationTestRequest):
        for each in case.mutations:
            looks.append(each.id)
            if len(looks) == 3:
                raise KeyboardInterrupt
            yield each.id, MutantVerdict("a pod is lost")

    monkeypatch.setattr(campaign, "run_oracle_in_subprocess", look)
    kept = tmp_path / "kept.jsonl"
    command = ["bench", "mutants", "--files", "model/scheduler", "--sample", "4"]
    command += ["--keep", str(kept)]
    assert main(command) == 130
    assert "2 of 2 mutants detected" in capsys.readouterr().out
    assert main(command) == 0
    assert "4 of 4 mutants detected" in capsys.readouterr().out
    assert len(looks) == 5  # four mistakes, and the one that was interrupted
    assert len(VerdictCache(kept).known) == 4


def test_what_nobody_notices_is_shown_as_a_diff(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(
        campaign,
        "run_oracle_in_subprocess",
        lambda case: [(case.mutations[0].id, MutantVerdict("", False))],
    )
    command = ["bench", "mutants", "--files", "model/scheduler/score_formulas.py", "--sample", "1"]
    assert main([*command, "--keep", str(tmp_path / "kept.jsonl")]) == 3
    said = capsys.readouterr().out
    assert "(it changed no behaviour)" in said and "--- model/scheduler/score_formulas.py" in said


@pytest.mark.slow
def test_a_line_that_was_cut_off_is_looked_at_again(tmp_path: Path) -> None:
    """And what is written after it can be read."""
    kept, case = tmp_path / "kept.jsonl", MutationTestRequest("tests", tmp_path)
    mistake = generate_mutations("model/fits.py", FITS)[0]
    VerdictCache(kept).keep(case, mistake, MutantVerdict(""))
    kept.write_text(kept.read_text()[:30])
    assert VerdictCache(kept).of(case, mistake) is None
    VerdictCache(kept).keep(case, mistake, MutantVerdict(""))
    assert len(VerdictCache(kept).known) == 1


@pytest.mark.slow
def test_a_verdict_of_other_code_is_looked_at_again(tmp_path: Path) -> None:
    kept, case = tmp_path / "kept.jsonl", MutationTestRequest("tests", tmp_path)
    mistake = generate_mutations("model/fits.py", FITS)[0]
    VerdictCache(kept).keep(case, mistake, MutantVerdict("a test"))
    assert VerdictCache(kept).of(case, mistake) is not None
    kept.write_text(kept.read_text().replace('"code": "', '"code": "0'))
    assert VerdictCache(kept).of(case, mistake) is None


def test_a_verdict_of_other_recordings_is_looked_at_again(tmp_path: Path) -> None:
    kept, recorded = tmp_path / "kept.jsonl", tmp_path / "recorded" / "cases.jsonl"
    recorded.parent.mkdir()
    recorded.write_text("a case")
    case = MutationTestRequest("recordings", tmp_path, recordings=(recorded.parent,))
    mistake = generate_mutations("model/fits.py", FITS)[0]
    VerdictCache(kept).keep(case, mistake, MutantVerdict(""))
    assert VerdictCache(kept).of(case, mistake) is not None
    recorded.write_text("a case, and one more")
    assert VerdictCache(kept).of(case, mistake) is None


@pytest.mark.parametrize("content", [b"my notes\n", b"{}", b"\x92\x00"])
def test_other_files_are_no_kept_verdicts(tmp_path: Path, content: bytes) -> None:
    notes = tmp_path / "notes"
    notes.write_bytes(content)
    with pytest.raises(BadInput, match="notes"):
        VerdictCache(notes)


def test_tests_that_are_not_there_are_no_verdict(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["bench", "mutants", "--by", "tests", "--tests", "nowhere"]) == 2
    assert "nowhere does not exist" in capsys.readouterr().err
