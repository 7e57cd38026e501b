"""Mistakes in the model: which can be made, that they are in, and that verdicts are kept."""

import ast
import json
from collections.abc import Callable
from pathlib import Path
from textwrap import dedent

import pytest

from wavetank.cli import main
from wavetank.core.errors import BadInput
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


def _mutated_lines(text: str) -> dict[str, set[str]]:
    """By kind of mistake: the lines as they read with it."""
    found: dict[str, set[str]] = {}
    for each in generate_mutations("model/fits.py", text):
        line = each.applied_to(text).splitlines()[each.line - 1].strip()
        found.setdefault(each.kind, set()).add(line)
    return found


def test_mutations_resemble_typical_mistakes() -> None:
    assert _mutated_lines(FITS) == {
        "another operator": {"if asked != 0:", "return asked < free and not why"},
        "a guard is gone": {"if False:"},
        "one too many": {"if asked == 1:"},
        "true and false": {"return False"},
        "and is or": {"return asked <= free or not why"},
        "a condition is forgotten": {"return not why", "return asked <= free"},
        "not is forgotten": {"return asked <= free and why"},
    }


def test_field_can_be_dropped_and_messages_are_not_mutated() -> None:
    text = 'done = evolve(pod, phase=1 + 1, note="in " + "time")\n'
    assert _mutated_lines(text)["a field is not set"] == {
        'done = evolve(pod,  note="in " + "time")'
    }
    assert _mutated_lines(text)["another operator"] == {
        'done = evolve(pod, phase=1 - 1, note="in " + "time")'
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    "file", ["model/scheduler/filters.py", "model/controllers/endpoint_slices.py"]
)
def test_every_mutant_is_valid_python_with_a_unique_id(file: str) -> None:
    text = read_model_source(file)
    found = generate_mutations(file, text)
    assert len({each.id for each in found}) == len(found) > 30
    for each in found[::9]:
        assert ast.dump(ast.parse(each.applied_to(text))) != ast.dump(ast.parse(text))


QUESTIONS = [(2, 0, ""), (2, 1, ""), (2, 2, ""), (2, 3, ""), (2, 1, "no")]


def _evaluate_fits(source: str | ast.Module, questions=QUESTIONS) -> list[bool]:
    names: dict[str, Callable[..., bool]] = {}
    exec(compile(source, "fits", "exec"), names)  # as the importer does
    return [names["fits"](free, asked, why=why) for free, asked, why in questions]


def test_switched_on_mutant_behaves_like_the_mutated_source() -> None:
    every = generate_mutations("model/fits.py", FITS)
    for each in every:
        activate_mutant(each.id)
        assert _evaluate_fits(build_switchable_module(every, FITS)) == _evaluate_fits(
            each.applied_to(FITS)
        )
    activate_mutant("")
    assert _evaluate_fits(build_switchable_module(every, FITS)) == _evaluate_fits(FITS)


@pytest.mark.parametrize("question", QUESTIONS)
def test_probes_detect_infected_mutants_without_changing_behaviour(question) -> None:
    every, probes = generate_mutations("model/fits.py", FITS), InfectionProbes()
    right = _evaluate_fits(FITS, [question])
    assert _evaluate_fits(probes.put_into(every, FITS), [question]) == right
    matter = {
        each.id for each in every if _evaluate_fits(each.applied_to(FITS), [question]) != right
    }
    infected = probes.take()
    assert matter <= infected
    (strict,) = (each for each in every if each.instead == "<")
    assert (strict.id in infected) == (question == (2, 2, ""))


@pytest.mark.costly
def test_larger_sample_contains_the_smaller_one() -> None:
    files = find_model_files(["model/scheduler"])
    few, more = sample_mutations(files, 5, seed=1), sample_mutations(files, 20, seed=1)
    assert len(few) == 5 and set(few) < set(more)
    assert set(few) != set(sample_mutations(files, 5, seed=2))
    assert few[0].description in format_diff(few[0])


def test_pattern_that_matches_no_file_is_refused() -> None:
    with pytest.raises(BadInput, match=r"matches no model file; did you mean 'model/scheduler/sc"):
        find_model_files(["model/scheduler/score_plugin.py"])


@pytest.mark.slow
def test_the_tests_of_a_file_are_those_that_import_it() -> None:
    assert Path("tests/selftest/mutants/test_mutants.py") not in find_test_files(
        "model/scheduler/filters.py"
    )
    assert all(
        "kubelet" in path.read_text() for path in find_test_files("model/kubelet/kubelet.py")
    )


@pytest.mark.costly
def test_recording_kills_a_mutant_only_if_the_clean_model_matches_it(tmp_path: Path) -> None:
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


@pytest.mark.costly
def test_interrupted_mutation_run_resumes_from_the_cache(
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


@pytest.mark.slow
def test_surviving_mutant_is_shown_as_a_diff(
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


@pytest.mark.costly
def test_truncated_cache_line_is_reevaluated(tmp_path: Path) -> None:
    """And what is written after it can be read."""
    kept, case = tmp_path / "kept.jsonl", MutationTestRequest("tests", tmp_path)
    mistake = generate_mutations("model/fits.py", FITS)[0]
    VerdictCache(kept).keep(case, mistake, MutantVerdict(""))
    kept.write_text(kept.read_text()[:30])
    assert VerdictCache(kept).of(case, mistake) is None
    VerdictCache(kept).keep(case, mistake, MutantVerdict(""))
    assert len(VerdictCache(kept).known) == 1


@pytest.mark.costly
def test_cached_verdict_is_invalidated_by_a_code_change(tmp_path: Path) -> None:
    kept, case = tmp_path / "kept.jsonl", MutationTestRequest("tests", tmp_path)
    mistake = generate_mutations("model/fits.py", FITS)[0]
    VerdictCache(kept).keep(case, mistake, MutantVerdict("a test"))
    assert VerdictCache(kept).of(case, mistake) is not None
    kept.write_text(kept.read_text().replace('"code": "', '"code": "0'))
    assert VerdictCache(kept).of(case, mistake) is None


@pytest.mark.slow
def test_cached_verdict_is_invalidated_by_a_recording_change(tmp_path: Path) -> None:
    kept, recorded = tmp_path / "kept.jsonl", tmp_path / "recorded" / "cases.jsonl"
    recorded.parent.mkdir()
    recorded.write_text("a case")
    case = MutationTestRequest("recordings", tmp_path, recordings=(recorded.parent,))
    mistake = generate_mutations("model/fits.py", FITS)[0]
    VerdictCache(kept).keep(case, mistake, MutantVerdict(""))
    assert VerdictCache(kept).of(case, mistake) is not None
    recorded.write_text("a case, and one more")
    assert VerdictCache(kept).of(case, mistake) is None


@pytest.mark.slow
@pytest.mark.parametrize("content", [b"my notes\n", b"{}", b"\x92\x00"])
def test_unrelated_file_is_refused_as_a_verdict_cache(tmp_path: Path, content: bytes) -> None:
    notes = tmp_path / "notes"
    notes.write_bytes(content)
    with pytest.raises(BadInput, match="notes"):
        VerdictCache(notes)


def test_missing_test_path_is_an_error_not_a_verdict(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["bench", "mutants", "--by", "tests", "--tests", "nowhere"]) == 2
    assert "nowhere does not exist" in capsys.readouterr().err
