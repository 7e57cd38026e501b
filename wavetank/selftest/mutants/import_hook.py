"""Import hook that compiles modified source for model files, before the model is imported.

Because the mutated source replaces the file, the mutant also takes effect where a table or a
default argument has captured a function.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType

from wavetank.selftest.mutants.mutations import Mutation

Rewrite = Callable[[str], str | ast.Module]
"""A function from a file's text to the source or syntax tree to compile instead."""


def rewrite_imports(rewrites: Mapping[Path, Rewrite]) -> None:
    """Make all later imports of these files compile the result of their rewrite function."""
    by_path = {path.resolve(): rewrite for path, rewrite in rewrites.items()}
    names = {path.name for path in by_path}
    original_get_code: Callable[[SourceFileLoader, str], CodeType | None] = (
        SourceFileLoader.get_code
    )

    def get_code(loader: SourceFileLoader, name: str) -> CodeType | None:
        file = Path(loader.get_filename(name))
        if file.name not in names or file.resolve() not in by_path:
            return original_get_code(loader, name)
        source = by_path[file.resolve()](file.read_text(encoding="utf-8"))
        code: CodeType = compile(source, str(file), "exec", dont_inherit=True)
        return code

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]


def inject_mutation(mutation: Mutation, path: Path) -> None:
    """Make all later imports of ``path`` load the mutated file."""
    rewrite_imports({path: mutation.applied_to})
