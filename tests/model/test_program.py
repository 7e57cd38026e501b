"""Programs that wait for an answer are values."""

from __future__ import annotations

import pickle
import subprocess
import sys
from pathlib import Path
from weakref import ref

import pytest
from attrs import frozen

from wavetank.model import program as programs
from wavetank.model.canonical import canonicalize
from wavetank.model.digest import digest
from wavetank.model.program import (
    FinishedProgram,
    NoProgram,
    Program,
    ProgramError,
    SuspendedProgram,
    program,
    resume_program,
    start_program,
    suspension_location,
)
from wavetank.model.renaming import apply_renaming


@frozen
class Make:
    """Make one more of this."""

    name: str


@program
def slow_start(name: str, count: int) -> Program[Make, bool, int]:
    """Make one, then two, then four...; stop at the first that fails."""
    made, batch = 0, 1
    while made < count:
        size = min(batch, count - made)
        answers = []
        for _ in range(size):
            answers.append((yield Make(name)))
        made += sum(answers)
        if not all(answers):
            break
        batch *= 2
    return made


@program
def slow_start_twice(name: str, count: int) -> Program[Make, bool, int]:
    """A program can be part of another."""
    first = yield from slow_start(name, count)
    return first + (yield from slow_start(name, count))


@program
def divides(number: int) -> Program[str, int, int]:
    """Raises when the answer is zero."""
    answer = yield "by what?"
    return number // answer


@program
def replaceable_program(number: int) -> Program[int, int, int]:
    """Replaced in a test."""
    first = yield number
    return first + (yield number)


@program
def program_with_default(name: str, count: int = 1) -> Program[Make, bool, int]:
    """Its last argument can be left out."""
    return count * (yield Make(name))


def assert_waiting(step: SuspendedProgram | FinishedProgram) -> SuspendedProgram:
    assert isinstance(step, SuspendedProgram)
    return step


def test_program_yields_requests_gets_responses_and_finishes():
    step = assert_waiting(start_program(slow_start, "pod", 3))
    assert step.asked == Make("pod")
    step = assert_waiting(resume_program(step, True))
    step = assert_waiting(resume_program(step, True))
    assert resume_program(step, False) == FinishedProgram(2)


def test_program_without_requests_finishes_immediately():
    assert start_program(slow_start, "pod", 0) == FinishedProgram(0)


def test_equal_values_are_equal_hash_equal_and_have_one_digest():
    one, other = (
        assert_waiting(resume_program(assert_waiting(start_program(slow_start, "pod", 3)), True))
        for _ in range(2)
    )
    assert one == other and one is not other
    assert hash(one) == hash(other) and digest(one) == digest(other)
    assert one != assert_waiting(start_program(slow_start, "pod", 3))
    assert one != assert_waiting(
        resume_program(assert_waiting(start_program(slow_start, "pod", 4)), True)
    )


def test_earlier_program_state_can_be_resumed_repeatedly():
    start = assert_waiting(start_program(slow_start, "pod", 2))
    assert resume_program(start, False) == FinishedProgram(0)
    further = assert_waiting(resume_program(start, True))
    assert resume_program(further, True) == FinishedProgram(2)
    assert resume_program(further, False) == FinishedProgram(1)
    assert resume_program(start, False) == FinishedProgram(0)


def test_program_with_a_default_argument_has_a_canonical_form():
    pods, others = (
        start_program(program_with_default, "pod"),
        start_program(program_with_default, "job"),
    )
    assert (
        canonicalize(pods, {})
        == canonicalize(start_program(program_with_default, "pod"), {})
        != canonicalize(others, {})
    )
    assert apply_renaming(pods, {str: str.upper}).arguments == ("POD",)


def test_waiting_program_can_be_pickled_and_resumed():
    start = assert_waiting(
        resume_program(assert_waiting(start_program(slow_start, "pod", 2)), True)
    )
    elsewhere = pickle.loads(pickle.dumps(start))
    assert elsewhere == start and elsewhere.asked == Make("pod")
    assert resume_program(elsewhere, True) == FinishedProgram(2)


def test_slow_start_of_500_is_linear_without_backtracking():
    started = programs._new_generator
    runs = []
    programs._new_generator = lambda *which: runs.append(which) or started(*which)
    try:
        step = start_program(slow_start, "pod", 500)
        while isinstance(step, SuspendedProgram):
            step = resume_program(step, True)
        assert step == FinishedProgram(500)
    finally:
        programs._new_generator = started
    assert len(runs) == 1, "it is not run again while it goes straight on"


@pytest.mark.slow
def test_dropping_a_program_state_frees_its_generator():
    programs._generator_cache.cache_clear()
    step = assert_waiting(start_program(slow_start, "pod", 3))
    assert len(programs._generator_cache._kept) == 1
    gone = ref(step)
    del step
    assert gone() is None and not programs._generator_cache._kept


def test_generator_cache_is_bounded():
    steps = [assert_waiting(start_program(slow_start, "pod", n)) for n in range(1, 400)]
    assert len(programs._generator_cache._kept) <= 256
    assert resume_program(steps[0], True) == FinishedProgram(1)


def test_programs_can_be_nested():
    step = start_program(slow_start_twice, "pod", 2)
    while isinstance(step, SuspendedProgram):
        assert "test_program.py" in suspension_location(step)
        step = resume_program(step, True)
    assert step == FinishedProgram(4)


def test_suspension_point_is_reported_with_file_and_line():
    start = assert_waiting(start_program(slow_start, "pod", 2))
    file, _, line = suspension_location(start).rpartition(":")
    assert file == __file__
    text = Path(file).read_text().splitlines()[int(line) - 1]
    assert "yield Make(name)" in text


def test_program_exception_is_reported_with_file_and_line():
    with pytest.raises(ProgramError, match=r"test_program\.py:\d+: divides raises ZeroDivision"):
        resume_program(assert_waiting(start_program(divides, 1)), 0)


def test_nested_function_is_rejected_as_a_program():
    with pytest.raises(NoProgram, match=r"test_program\.py:\d+: .* top level of its module"):

        @program
        def inner() -> Program[str, str, None]:
            yield "?"


def test_non_generator_function_is_rejected_as_a_program():
    with pytest.raises(NoProgram, match=r"test_program\.py:\d+: slow_finish is not a generator"):
        program(slow_finish)
    with pytest.raises(NoProgram, match=r"test_program\.py:\d+: slow_finish is not a generator"):
        start_program(slow_finish, 1)


def slow_finish(count: int) -> int:
    return count


def replacement_program(number: int) -> Program[int, int, int]:
    """Another version of ``replaceable_program``."""
    return (yield number + 1)


def test_program_is_resolved_at_run_time_so_a_defect_can_replace_it():
    module = sys.modules[__name__]
    function = replaceable_program
    old = assert_waiting(start_program(function, 5))
    module.replaceable_program = replacement_program
    try:
        assert assert_waiting(start_program(function, 5)).asked == 6
        programs._generator_cache.cache_clear()
        with pytest.raises(NoProgram, match="it yielded 5, but yields 6 when replayed"):
            resume_program(old, 1)
    finally:
        module.replaceable_program = function


LEAVES_A_PROGRAM_SUSPENDED = """
import sys
from wavetank.model import program
import late

program.kept = program.start_program(late.waits)
sys.kept = program, late  # Python clears the globals of modules that stay alive, the last first
"""
LATE_MODULE = """
class Refused(Exception): ...

def waits():
    try:
        yield 1
    except Refused:
        pass
"""


@pytest.mark.slow
def test_a_suspended_program_prints_nothing_when_python_exits(tmp_path):
    (tmp_path / "late.py").write_text(LATE_MODULE)
    command = [sys.executable, "-c", LEAVES_A_PROGRAM_SUSPENDED]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")
