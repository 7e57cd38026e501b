"""Finds the real programs that tests run, and skips a test whose program is missing.

``make real-programs`` installs them under ``build/`` and includes the tests under ``@slow``.
``WAVETANK_PROGRAMS`` names another directory of binaries, and ``WAVETANK_NODE_MODULES`` another
``node_modules``. With ``WAVETANK_REQUIRE_PROGRAMS``, as in CI, a missing binary fails the test.
"""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.paths import ROOT

BINARIES = Path(os.environ.get("WAVETANK_PROGRAMS") or ROOT / "build/programs/bin")
NODE_MODULES = Path(os.environ.get("WAVETANK_NODE_MODULES") or ROOT / "build/node/node_modules")

slow = pytest.mark.skipif(
    not os.environ.get("WAVETANK_REAL_PROGRAMS"),
    reason="runs real programs for minutes; `make real-programs` includes it",
)


def _skip(name):
    pytest.skip(f"needs {name}; `make real-programs` installs it")


def _missing_binary(name):
    reason = f"needs {name}; put it on PATH, or run `make programs`, which needs micromamba"
    if os.environ.get("WAVETANK_REQUIRE_PROGRAMS"):
        pytest.fail(reason, pytrace=False)
    pytest.skip(reason)


def find_program(name):
    """Return the path of a binary, or None."""
    folders = (BINARIES, Path(sys.executable).parent, os.environ.get("PATH", ""))
    return shutil.which(name, path=os.pathsep.join(map(str, folders)))


def require_program(name):
    """Return the path of a binary, such as ``helm`` or ``kubectl``, or skip the test."""
    return find_program(name) or _missing_binary(name)


def require_kubectl(minor):
    """Return the path of kubectl 1.``minor`` or later, or skip the test."""
    kubectl = require_program("kubectl")
    printed = subprocess.check_output([kubectl, "version", "--client", "-o", "json"])
    found = json.loads(printed)["clientVersion"]["gitVersion"].split(".")[1]
    return kubectl if int(found) >= minor else _missing_binary(f"kubectl 1.{minor} or later")


def require_control_plane():
    """Return the directory with the control plane's three binaries, or skip the test."""
    folder = Path(require_program("kube-apiserver")).parent
    for name in ("kube-controller-manager", "kube-scheduler"):
        if not (folder / name).is_file():
            _missing_binary(f"{name} in {folder}")
    return folder


def require_node_package(package="@kubernetes/client-node"):
    """Return the ``node_modules`` directory with this npm package, or skip the test."""
    if shutil.which("node") is None:
        pytest.skip("needs Node.js")
    return NODE_MODULES if (NODE_MODULES / package).is_dir() else _skip(package)
