"""An empty repository as the working directory, and the tools that render it."""

import os
from pathlib import Path

import pytest

from tests.real_programs import require_program


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    (tmp_path / "shop/.git").mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "shop")


@pytest.fixture
def helm(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(Path(require_program("helm")).parent), prepend=os.pathsep)
    for name in ("CACHE", "CONFIG", "DATA"):
        monkeypatch.setenv(f"HELM_{name}_HOME", str(tmp_path / "helm"))
