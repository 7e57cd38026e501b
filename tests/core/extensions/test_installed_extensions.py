"""Modules that installed packages announce are found without reading all that is installed."""

from pathlib import Path

import pytest

from wavetank.core import extensions


def test_installed_package_extension_is_discovered(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.path", [str(tmp_path)])
    assert extensions._installed_extensions.__wrapped__() == ()
    about = tmp_path / "harbour-1.0.dist-info"
    about.mkdir()
    (about / "METADATA").write_text("Metadata-Version: 2.1\nName: harbour\nVersion: 1.0\n")
    (about / "entry_points.txt").write_text(
        f"[{extensions.ENTRY_POINT_GROUP}]\nmine = harbour.invariants\n"
    )
    assert extensions._installed_extensions.__wrapped__() == ("harbour.invariants",)
