"""Build the two container images, as one archive for ``ctr images import``."""

from __future__ import annotations

import hashlib
import io
import json
import subprocess
import tarfile
from collections.abc import Mapping
from pathlib import Path

STUB_IMAGE, PAUSE_IMAGE = "localhost/wavetank-stub:1", "localhost/wavetank-pause:1"

_SHELL_COMMANDS = ("sh", "sleep", "true", "false", "test", "cat")
"""What the exec hooks and probes of a scenario can run."""


def build_images(archive: Path, busybox: Path) -> None:
    stub, source = archive.with_name("stub"), Path(__file__).with_name("stub.c")
    subprocess.run(["gcc", "-O1", "-Wall", "-static", "-s", "-o", stub, source], check=True)
    programs = {"stub": stub.read_bytes(), "bin/busybox": busybox.read_bytes()}
    root = _tar(programs, {f"bin/{name}": "busybox" for name in _SHELL_COMMANDS})
    digest = f"sha256:{hashlib.sha256(root).hexdigest()}"
    files, manifest = {"root.tar": root}, []
    for tag, role in ((STUB_IMAGE, "serve"), (PAUSE_IMAGE, "pause")):
        config = {
            "architecture": "amd64",
            "os": "linux",
            "config": {"Entrypoint": ["/stub"], "Cmd": [role], "Env": ["PATH=/bin"]},
            "rootfs": {"type": "layers", "diff_ids": [digest]},
        }
        files[f"{role}.json"] = json.dumps(config).encode()
        manifest.append({"Config": f"{role}.json", "RepoTags": [tag], "Layers": ["root.tar"]})
    archive.write_bytes(_tar(files | {"manifest.json": json.dumps(manifest).encode()}, {}))


def _tar(files: Mapping[str, bytes], links: Mapping[str, str]) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(data), 0o755
            archive.addfile(entry, io.BytesIO(data))
        for name, target in links.items():
            entry = tarfile.TarInfo(name)
            entry.type, entry.linkname = tarfile.SYMTYPE, target
            archive.addfile(entry)
    return buffer.getvalue()
