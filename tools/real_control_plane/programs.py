"""Fetch etcd, HAProxy and nft, and copy the programs to where the cluster's user can read them.

The API server needs the watch progress of etcd 3.5.13 or later. Debian 13 has 3.5.16, and its
binaries also run on Debian 12.
"""

from __future__ import annotations

import shutil
import subprocess
import tempfile
from pathlib import Path

from tools.real_nodes import programs as node_programs
from tools.real_nodes.isolation import Refused
from tools.real_nodes.programs import BUILD, SYSTEM_PATH, make_readable, unpack_debian

_ROOT = BUILD / "real-control-plane"
_PROGRAMS = ("bin/etcd", "bin/etcdctl", "bin/etcdutl", "sbin/haproxy", "sbin/nft")
_PACKAGES = (
    "haproxy",
    "libedit2",
    "libjansson4",
    "liblua5.3-0",
    "libnftables1",
    "libopentracing-c-wrapper0",
    "libopentracing1",
    "nftables",
)
_SYSTEM_PROGRAMS = {"gcc": "gcc", "ip": "iproute2", "openssl": "openssl", "python3": "python3"}

_DEBIAN_RELEASE = "trixie"
_KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


def fetch_programs() -> None:
    """Unpack all programs under build/. Installing them would start their services."""
    node_programs.fetch_programs()
    unpack_debian(_PACKAGES, _ROOT)
    _fetch_etcd()


def _fetch_etcd() -> None:
    """Use the system's Debian mirror. apt's own lists do not change."""
    query = ["apt-get", "indextargets", "--format=$(REPO_URI)", "Label: Debian"]
    mirrors = subprocess.check_output(query, text=True).split()
    if not mirrors:
        raise Refused("apt knows no Debian mirror; run `apt-get update`")
    with tempfile.TemporaryDirectory() as folder:
        sources = Path(folder, "sources.list")
        sources.write_text(f"deb [signed-by={_KEYRING}] {mirrors[0]} {_DEBIAN_RELEASE} main\n")
        Path(folder, "lists/partial").mkdir(parents=True)
        options = [
            f"--option=Dir::Etc::SourceList={sources}",
            "--option=Dir::Etc::SourceParts=-",
            f"--option=Dir::State::Lists={folder}/lists",
            f"--option=Dir::Cache={folder}",
        ]
        subprocess.run(["apt-get", *options, "update"], check=True)
        packages = [f"etcd-server/{_DEBIAN_RELEASE}", f"etcd-client/{_DEBIAN_RELEASE}"]
        unpack_debian(packages, _ROOT, options)


def stage(folder: Path) -> dict[str, str]:
    """Fill an empty folder with all that the cluster needs. Return the cluster's environment."""
    _require_programs()
    environment = node_programs.stage_kubernetes(folder)
    for name in _PROGRAMS:
        shutil.copy(_ROOT / "usr" / name, folder / "bin")
    libraries = _ROOT / "usr/lib/x86_64-linux-gnu"
    shutil.copytree(libraries, environment["LD_LIBRARY_PATH"], symlinks=True, dirs_exist_ok=True)
    shutil.copytree(Path(__file__).parent, folder / "tools/real_control_plane")
    make_readable(folder)
    return environment


def _require_programs() -> None:
    for name in _PROGRAMS:
        if not (_ROOT / "usr" / name).exists():
            fix = "run `python -m tools.real_control_plane fetch`"
            raise Refused(f"{Path(name).name} is missing; {fix}")
    for program, package in _SYSTEM_PROGRAMS.items():
        if shutil.which(program, path=SYSTEM_PATH) is None:
            raise Refused(f"{program} is missing; run `apt-get install {package}`")
