"""MkDocs hook: gives the site the repository's layout, so that the same links work in both."""

from __future__ import annotations

from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT = Path(__file__).resolve().parents[1]

PUBLISHED = (
    *("README.md", "CHANGELOG.md", "UPGRADING.md", "CONTRIBUTING.md", "benchmarks/README.md"),
    *("docs/**/*.*", "examples/**/*.py", "examples/**/*.y*ml"),
    *("tests/conform/recorded/README.md", "tests/conform/recorded/known_differences.yaml"),
)


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Return the theme's files and the published ones."""
    theme = [each for each in files if each.src_dir != config.docs_dir]
    paths = (str(path.relative_to(ROOT)) for pattern in PUBLISHED for path in ROOT.glob(pattern))
    own = [File(path, str(ROOT), config.site_dir, config.use_directory_urls) for path in paths]
    return Files([*theme, *own])
