"""Identifiers, comments, docstrings and file names use the words of the manual.

Other strings are not checked: JSON keys, stored names and messages do not change once released.
"""

import ast
import io
import re
import tokenize
from collections.abc import Iterator

import pytest

from tests.support.paths import ROOT

FOLDERS = ("benchmarks", "examples", "invariants", "model", "tests", "tools", "wavetank")

RETIRED_WORDS = {
    "worlds?": "state or model",
    "layers?": "model",
    "told": "reported, notified or received",
    "wish(?:es|ed)?": "user operation or request",
    "errands?": "user operation",
    "oddit(?:y|ies)": "fault",
    "calm(?:s|ed|er|ing|ly)?": "recovery",
}
"""A pattern for the forms of each retired word, and the words to use instead."""

EXEMPT_PATHS = {
    "tests/conventions/test_preferred_words.py": "it searches the public API for these words",
    "tests/compat/": "it has the files of earlier releases",
}
EXEMPT_PHRASES = {
    r'"\w+"': "a stored value, such as a JSON key, in double quotes",
    r"\bActualStateOfWorld\b|\bwritable[ _]layer\b": "terms of Kubernetes",
}

WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
RETIRED = re.compile("|".join(RETIRED_WORDS))
EXEMPT = re.compile("|".join(EXEMPT_PHRASES))


def retired_words_in(text: str) -> Iterator[str]:
    """Yield advice for each retired word, also if it is part of a name."""
    if not RETIRED.search(text.lower()):  # much faster than splitting
        return
    for word in WORD.findall(EXEMPT.sub(" ", text)):
        if RETIRED.fullmatch(lower := word.lower()):
            use = next(use for forms, use in RETIRED_WORDS.items() if re.fullmatch(forms, lower))
            yield f"{word!r} is retired; use {use}"


def names_and_prose(source: str) -> Iterator[tuple[int, str]]:
    """Yield the identifiers, docstring lines and comments of a module, with their line numbers."""
    nodes: list[ast.AST] = [ast.parse(source)]
    for node in nodes:
        match node:
            case ast.Expr(value=ast.Constant(value=str(docstring))):
                yield from enumerate(docstring.split("\n"), node.lineno)
            case ast.Constant():
                pass
            case _:
                nodes += ast.iter_child_nodes(node)
                yield from ((node.lineno, name) for name in identifiers_of(node))
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type == tokenize.COMMENT:
            yield token.start[0], token.string


def identifiers_of(node: ast.AST) -> Iterator[str]:
    for _, value in ast.iter_fields(node):
        values = value if isinstance(value, list) else [value]
        yield from (each for each in values if isinstance(each, str))


def violations(path: str, source: str = "") -> list[str]:
    """Return a message for each retired word in a file's path and in its Python source."""
    if path.startswith(tuple(EXEMPT_PATHS)):
        return []
    texts = sorted(names_and_prose(source)) if any(retired_words_in(source)) else []
    return [f"{path}: in the path, {advice}" for advice in retired_words_in(path)] + [
        f"{path}:{line}: {advice}" for line, text in texts for advice in retired_words_in(text)
    ]


@pytest.mark.costly
def test_no_file_uses_a_retired_word() -> None:
    found = []
    nested = (file for folder in FOLDERS for file in (ROOT / folder).rglob("*"))
    for file in sorted([*ROOT.glob("*.py"), *nested]):
        path = file.relative_to(ROOT).as_posix()
        if file.is_file() and "/." not in path and "__pycache__" not in path:
            source = file.read_text(encoding="utf-8") if file.suffix == ".py" else ""
            found += violations(path, source)
    assert not found, "\n".join(found)


@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("initial_world = 1", "1: 'world' is retired; use state or model"),
        ("class EtcdLayer: ...", "1: 'Layer' is retired; use model"),
        ("class HTTPErrand: ...", "1: 'Errand' is retired; use user operation"),
        ("MAX_WISHES = 3", "1: 'WISHES' is retired; use user operation or request"),
        ("def inject(oddities): ...", "1: 'oddities' is retired; use fault"),
        ("run(calm=True)", "1: 'calm' is retired; use recovery"),
        ("f'{self.world}'", "1: 'world' is retired; use state or model"),
        ("from wavetank.layers import x", "1: 'layers' is retired; use model"),
        ("x = 1\ny = 2  # as told", "2: 'told' is retired; use reported, notified or received"),
        ('"""Summary.\n\nIt calms down."""', "3: 'calms' is retired; use recovery"),
        ('x = 1\n"""All worlds."""', "2: 'worlds' is retired; use state or model"),
        ("Layer = Model", "1: 'Layer' is retired; use model"),
    ],
)
def test_each_form_of_a_retired_word_is_reported(source: str, message: str) -> None:
    assert violations("a.py", source) == [f"a.py:{message}"]


@pytest.mark.parametrize("path", ["model/kube_layer.py", "tests/layer/a.py", "tests/1-layer.json"])
def test_a_retired_word_in_a_path_is_reported(path: str) -> None:
    assert violations(path) == [f"{path}: in the path, 'layer' is retired; use model"]


@pytest.mark.parametrize(
    "source",
    [
        "import wavetank\nplayer = Replayer()",
        "row = {'world': f'calm {name}'}",
        "def test_scaling(tank_simulation): ...  # also with --tank-model",
        '# the phase "calm" of a report',
    ],
)
def test_other_words_values_and_released_names_are_accepted(source: str) -> None:
    assert violations("a.py", source) == []
