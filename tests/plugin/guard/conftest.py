"""Sessions in new processes, whose user has a stand-in for a real cluster."""

import subprocess
import sys

import pytest

from tests.plugin.guard.sources import SHOP, START
from tests.support.stand_ins import leave_own_environment, stand_in, write_users_kubeconfig


@pytest.fixture
def cluster(monkeypatch, tmp_path):
    home = tmp_path / "home"
    leave_own_environment(monkeypatch, home)
    (tmp_path / "temporary").mkdir()
    monkeypatch.setenv("TMPDIR", str(tmp_path / "temporary"))
    (tmp_path / "shop.py").write_text(SHOP)
    with stand_in() as server:
        write_users_kubeconfig(home / ".kube/config", server.url)
        yield server
    assert not list(tmp_path.glob("temporary/wavetank-*"))


@pytest.fixture
def python(cluster, tmp_path):
    def run(*arguments):
        done = subprocess.run(
            [sys.executable, *arguments], cwd=tmp_path, capture_output=True, text=True, timeout=500
        )
        print(done.stdout, done.stderr)
        return done

    return run


@pytest.fixture
def session(python, tmp_path):
    def run(source, *options):
        (tmp_path / "test_it.py").write_text(START + source)
        return python("-m", "pytest", "-q", *options)

    return run
