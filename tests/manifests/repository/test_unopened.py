"""Packaged charts and submodules that are not checked out are skipped input."""

import tarfile
from pathlib import Path

from wavetank.manifests.repository import ReadOptions, Renderer, read_repository
from wavetank.manifests.unread import Obstacle


def skipped(**options):
    unread = read_repository(["."], Renderer(ReadOptions(**options))).unread
    return [each.title for each in unread if each.obstacle is not Obstacle.EXCLUDED]


def test_an_empty_submodule_is_skipped():
    Path(".gitmodules").write_bytes(b'[submodule "a"]\r\n\tpath = base\r\n')
    Path("base").mkdir()
    assert skipped() == ["submodule base"]
    assert skipped(exclude=("base",)) == []
    Path("base/README.md").touch()
    assert skipped() == []


def test_a_packaged_chart_is_skipped_and_other_archives_are_not():
    for name, first in {"web-1.0.tgz": "web/Chart.yaml", "data.tgz": "data/rows.csv"}.items():
        with tarfile.open(name, "w:gz") as archive:
            archive.addfile(tarfile.TarInfo(first))
    Path("damaged.tgz").write_bytes(b"\x1f\x8b\x08" + b"\0" * 7 + b"\xff" * 20)
    Path("truncated.tgz").write_bytes(b"\x1f\x8b\x08")
    assert skipped() == ["chart web-1.0.tgz"]
