"""`make check` rejects a docstring that opens with a pronoun in place of its subject."""

import pytest

from tools.check_docstrings import find_violations, main


@pytest.mark.parametrize(
    "text",
    [
        "That of a procedure.",
        "That time while a fault lasts.",
        "Those of all environments.",
        "Its name.",
        "They describe classes.",
        "This is recorded too.",
        "These apply only to Jobs.",
        "Such as ``down 7 min``.",
        "Likewise without faults.",
        "Whether it has restarted.",
        "Return whether its pods are ready.",
        "Return whether\n    they are ready.",
        "Return that of the real thread.",
        "Return that field.",
        "Perform it.",
        "Record it.",
        "Do so.",
        "Return one for each node.",
        "One that a procedure causes.",
        "The same for a Job.",
        "Return the same as JSON data.",
    ],
)
def test_a_pronoun_is_no_subject(text):
    (violation,) = find_violations("a.py", f'def f():\n    """{text}"""')
    assert violation.line == 2
    assert "write the noun that is meant" in violation.message


@pytest.mark.parametrize(
    "text",
    [
        "Return the budget of a procedure, or None if it has none.",
        "Items that a list has.",
        "Iterate over the pods.",
        "Check that each pod has a node.",
        "Record that a rule has passed.",
        "Return that a process is in its back-off, or None.",
        "Drain these nodes.",
        "This controller's finalizer.",
        "One in this many runs ends with a recovery phase.",
        "Return one of each set of nodes.",
        "Return the same assumptions with another duration.",
    ],
)
def test_a_named_subject_is_accepted(text):
    assert find_violations("a.py", f'def f():\n    """{text}"""') == []


@pytest.mark.parametrize(
    "source",
    [
        "DOCSTRING",
        "async def f():\n    DOCSTRING",
        "class A:\n    DOCSTRING",
        "LIMIT = 1\nDOCSTRING",
        "class A:\n    limit: int\n    DOCSTRING",
        "try:\n    pass\nexcept OSError:\n    def f():\n        DOCSTRING",
    ],
)
def test_every_kind_of_docstring_is_checked(source):
    assert len(find_violations("a.py", source.replace("DOCSTRING", '"Its name."'))) == 1


def test_other_strings_and_comments_are_not_checked():
    assert find_violations("a.py", 'print("It failed.")  # It may fail.') == []


def test_only_the_given_paths_are_checked(tmp_path, capsys):
    (tmp_path / "good.py").write_text('"""The pods."""')
    (tmp_path / "bad.py").write_text('"""Its pods."""')
    assert main([str(tmp_path / "good.py")]) == 0
    assert main([str(tmp_path)]) == 1
    assert 'bad.py:1: docstring opens with "Its"' in capsys.readouterr().out
    assert main([str(tmp_path / "missing")]) == 2
