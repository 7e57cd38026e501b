"""MkDocs hooks: the site has the repository's layout, and its pages read as they do on GitHub."""

from __future__ import annotations

import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT = Path(__file__).resolve().parents[1]
_TRACE_INDEX = ROOT / "traces/README.md"
_TRACE_LINK = re.compile(r"\]\(([\w-]+\.json)\)")

PUBLISHED = (
    *("README.md", "CHANGELOG.md", "CONTRIBUTING.md"),
    *("docs/**/*.*", "examples/**/*.py", "examples/**/*.y*ml"),
    *("examples/*/README.md", "benchmarks/README.md", "benchmarks/real_defects/README.md"),
    *("tools/*/README.md", "wavetank/selftest/conformance/README.md"),
    *("model/README.md", "invariants/README.md", "traces/README.md"),
    # Only the traces in the index: the folder may also hold private ones.
    *(f"traces/{name}" for name in _TRACE_LINK.findall(_TRACE_INDEX.read_text("utf-8"))),
    *(
        "tests/test_clients.py",
        "tests/test_scheduler.py",
        "tests/test_whole_stack.py",
        "tests/selftest/conformance/recorded/known_differences.yaml",
        "tests/real_control_plane/known_differences.yaml",
        "tests/real_control_plane/recorded/basics.yaml",
        "tests/real_control_plane/recorded/documentation-kubelets.yaml",
        "tests/real_control_plane/recorded/documentation.yaml",
        "tests/real_control_plane/recorded/kubelets.yaml",
        "tests/real_nodes/known_differences.yaml",
        "tests/real_nodes/recorded/basics.yaml",
    ),
)

_FENCED_BLOCK = re.compile(r"(?ms)(^```.*?^```$)")
_ITEM_BODY = re.compile(r"(?m)(^- .*\n)((?:\n*  .*\n)+)")
_CODE_OR_ESCAPE = re.compile(r"(`+).+?\1|\\.")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Return the theme's files and the published ones."""
    theme = [each for each in files if each.src_dir != config.docs_dir]
    paths = (str(path.relative_to(ROOT)) for pattern in PUBLISHED for path in ROOT.glob(pattern))
    own = [File(path, str(ROOT), config.site_dir, config.use_directory_urls) for path in paths]
    return Files([*theme, *own])


def on_page_markdown(markdown: str, **_: object) -> str:
    """Return a page in Python-Markdown's dialect."""
    parts = _FENCED_BLOCK.split(markdown)
    parts[::2] = (
        "\n".join(map(_convert_escapes, _ITEM_BODY.sub(_indent_item, each).split("\n")))
        for each in parts[::2]
    )
    return "".join(parts)


def _indent_item(item: re.Match[str]) -> str:
    """What a list item contains needs four spaces, and an inner paragraph a blank line after it."""
    return item[1] + re.sub(r"(?m)^ +", r"\g<0>\g<0>", item[2]) + "\n" * ("\n\n" in item[0])


def _convert_escapes(line: str) -> str:
    """A backslash would show before ``<``, and before ``|`` in a table's code."""

    def convert(found: re.Match[str]) -> str:
        if found[1] and line.startswith("|"):
            return found[0].replace(r"\|", "|")
        return "&lt;" if found[0] == r"\<" else found[0]

    return _CODE_OR_ESCAPE.sub(convert, line)
