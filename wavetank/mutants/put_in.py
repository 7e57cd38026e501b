"""Puts a mistake into the model of this process, before the model is imported.

Compiled in place of the file, it is also where a table or a default has caught a function. A mark
is set just before the statement that has the mistake: a world in which that never runs cannot tell.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Callable
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType

from wavetank.mutants.mutations import Mutation

MARK = "_a_mutant_runs"
"""The function that is called before the statement."""


NEAR = "_its_file_runs"
"""The same at the beginning of each function of the file."""


class Ran:
    """How often the statement with the mistake has run; it counts from the start where it is part
    of no function (``always``). ``near``: how often any function of its file has."""

    def __init__(self, always: bool = False) -> None:
        self.times = 0
        self.near = 0
        self.always = always

    @property
    def never(self) -> bool:
        """Whether it has not run yet."""
        return not (self.always or self.times)

    def count(self) -> None:
        """It runs."""
        self.times += 1

    def count_near(self) -> None:
        """Something else of its file runs."""
        self.near += 1


def put_in(mutation: Mutation, path: Path) -> Ran:
    """From now on an import of ``path`` gives the file with the mistake."""
    ran = Ran()
    setattr(builtins, MARK, ran.count)
    setattr(builtins, NEAR, ran.count_near)
    path = path.resolve()
    ours: Callable[[SourceFileLoader, str], CodeType | None] = SourceFileLoader.get_code

    def get_code(loader: SourceFileLoader, name: str) -> CodeType | None:
        file = Path(loader.get_filename(name))
        if file.name != path.name or file.resolve() != path:
            return ours(loader, name)
        tree = ast.parse(mutation.applied_to(path.read_text(encoding="utf-8")))
        ran.always = not mark(tree, mutation.line)
        for each in [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)]:
            call = ast.copy_location(ast.parse(f"{NEAR}()").body[0], each.body[0])
            each.body.insert(ast.get_docstring(each) is not None, call)
        code: CodeType = compile(tree, str(file), "exec", dont_inherit=True)
        return code

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]
    return ran


def mark(tree: ast.Module, line: int) -> bool:
    """Call the mark before the innermost statement at this line that is in a function, if any."""
    found: tuple[list[ast.stmt], ast.stmt] | None = None
    blocks = [(tree.body, False)]
    while blocks:
        block, in_function = blocks.pop()
        for statement in block:
            if not statement.lineno <= line <= (statement.end_lineno or 0):
                continue
            if in_function:
                found = (block, statement)
            inside = in_function or isinstance(statement, ast.FunctionDef)
            for inner in _blocks_of(statement):
                blocks.append((inner, inside))
    if found is None:
        return False
    block, statement = found
    call = ast.parse(f"{MARK}()").body[0]
    block.insert(block.index(statement), ast.copy_location(call, statement))
    ast.fix_missing_locations(tree)
    return True


def _blocks_of(statement: ast.stmt) -> list[list[ast.stmt]]:
    """The blocks below a statement: its body, what is done else, and the cases of a match."""
    found = [getattr(statement, name, []) for name in ("body", "orelse", "finalbody")]
    found += [case.body for case in getattr(statement, "cases", [])]
    found += [handler.body for handler in getattr(statement, "handlers", [])]
    return [block for block in found if block]
