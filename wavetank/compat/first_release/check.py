"""``wavetank.check`` of release 07ac9cd9, whose ``check`` printed a report."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from wavetank.cli import build_parser

REPLACEMENTS = {"": "wavetank.checks"}


def check(
    paths: Sequence[str],
    *,
    budget: str = "20s",
    seed: int = 0,
    folder: Path | None = Path("traces"),
    as_json: bool = False,
) -> int:
    """Run ``wavetank check`` and return its exit code. Raises ``BadInput``."""
    flags = [f"--budget={budget}", f"--seed={seed}"]
    if as_json:
        flags.append("--json")
    flags.append("--no-save" if folder is None else f"--save={folder}")
    options = build_parser("check").parse_args(["check", *flags, "--", *map(str, paths)])
    return int(options.run(options))
