"""Rejects a docstring that opens with a pronoun in place of its subject.

"That of a procedure." means something only to a reader who has just read the definition above it.
The check covers modules, classes and functions, and the strings that follow constants and
attributes. It looks only at the first words, so a later pronoun may refer to a noun before it.

Run ``python -m tools.check_docstrings [PATH ...]``. Without a path, it checks the whole source.
"""

from __future__ import annotations

import ast
import re
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from tools.check_statements import ROOT, SOURCE_FOLDERS, Violation

UNNAMED_SUBJECT = re.compile(
    r"""
    (?:[A-Z]\w+\ (?:whether\ )?)?                    # "Perform it", "Return whether they"
        (?i:it|its|they|them|their|those|that\ of)\b
    | (?:That|These|Such|Likewise|Ditto|Same)\b      # "That time while"
    | This\b(?!\ \w+'s|\ process)                    # "This is", but not "This controller's"
    | (?:Return|Yield)\ (?:whether\ )?               # "Return that field", but no clause
        that\ (?!an?\b|the\b|no\b)
    | [A-Z]\w+\ (?:that|this|these|so|one)[.,:;]     # "Do so.", "Create one."
    | (?:One|(?:Return|Yield)\ (?:the\ )?ones?)      # "Return one for", but not "one of the pods"
        \ (?:for|that|which|whose|with|without)\b
    | (?:The|[A-Z]\w+\ the)\ same                    # "The same for", but not "the same pod"
        (?:[.,:;]|\ (?:as|for|in|of|with|without)\b)
    """,
    re.VERBOSE,
)


def find_violations(file: str, source: str) -> list[Violation]:
    """Return the violations of a file, sorted by line."""
    found = []
    for line, text in _docstrings(ast.parse(source, file)):
        if opening := UNNAMED_SUBJECT.match(" ".join(text.split())):
            message = (
                f'docstring opens with "{opening[0].strip()}"; write the noun that is meant,'
                ' as in "Return the budget of a procedure." for "Return that of a procedure."'
            )
            found.append(Violation(file, line, message))
    return found


def _docstrings(node: ast.AST) -> Iterator[tuple[int, str]]:
    """Yield the line and the text of each statement that is only a string."""
    for child in ast.iter_child_nodes(node):
        match child:
            case ast.Expr(value=ast.Constant(value=str(text))):
                yield child.lineno, text
            case ast.stmt() | ast.ExceptHandler() | ast.match_case():
                yield from _docstrings(child)


def violations_in(paths: Sequence[Path]) -> Iterator[Violation]:
    """Yield the violations of these files, and of the Python files in these folders."""
    for path in paths:
        for file in sorted(path.rglob("*.py")) if path.is_dir() else [path]:
            name = file.relative_to(ROOT) if file.is_relative_to(ROOT) else file
            yield from find_violations(name.as_posix(), file.read_text(encoding="utf-8"))


def main(arguments: Sequence[str]) -> int:
    """Print the violations. Return 1 if there are any, and 2 if a path does not exist."""
    paths = [Path(each) for each in arguments] or [ROOT / folder for folder in SOURCE_FOLDERS]
    if missing := [str(path) for path in paths if not path.exists()]:
        print(f"no such file or folder: {', '.join(missing)}", file=sys.stderr)
        return 2
    violations = list(violations_in(paths))
    for violation in violations:
        print(violation)
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
