"""Has files of the model compiled otherwise than they are written, before the model is imported.

Compiled in place of the file, a mistake is also where a table or a default has caught a function.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType

from wavetank.mutants.mutations import Mutation

Rewrite = Callable[[str], str | ast.Module]
"""From the text of a file to what is compiled."""


def rewrite_imports(rewrites: Mapping[Path, Rewrite]) -> None:
    """From now on an import of one of these files gives what its function makes of it."""
    by_path = {path.resolve(): rewrite for path, rewrite in rewrites.items()}
    names = {path.name for path in by_path}
    plain: Callable[[SourceFileLoader, str], CodeType | None] = SourceFileLoader.get_code

    def get_code(loader: SourceFileLoader, name: str) -> CodeType | None:
        file = Path(loader.get_filename(name))
        if file.name not in names or file.resolve() not in by_path:
            return plain(loader, name)
        source = by_path[file.resolve()](file.read_text(encoding="utf-8"))
        code: CodeType = compile(source, str(file), "exec", dont_inherit=True)
        return code

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]


def put_in(mutation: Mutation, path: Path) -> None:
    """From now on an import of ``path`` gives the file with the mistake."""
    rewrite_imports({path: mutation.applied_to})
