"""Writes the kubeconfigs of wavetank's servers."""

from __future__ import annotations

import json
import os
from base64 import b64encode
from pathlib import Path
from typing import Any

SERVED_EXTENSION = "wavetank.dev/served"
"""Marks a cluster of ``serve`` in a kubeconfig, so that a test does not take it for a real one."""


def build_kubeconfig(
    url: str,
    *,
    authority: str = "",
    token: str = "",
    namespace: str = "default",
    extension: str = "",
) -> dict[str, Any]:
    """Return a kubeconfig that points at ``url``; for HTTPS, with a CA in PEM and a token."""
    cluster: dict[str, Any] = {"server": url}
    if authority:
        cluster["certificate-authority-data"] = b64encode(authority.encode()).decode()
    elif url.startswith("http:"):
        cluster["insecure-skip-tls-verify"] = True  # the Node client refuses plain HTTP without it
    if extension:
        cluster["extensions"] = [{"name": extension, "extension": {}}]
    context = {"cluster": "wavetank", "user": "wavetank", "namespace": namespace}
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "wavetank", "cluster": cluster}],
        "users": [{"name": "wavetank", "user": {"token": token} if token else {}}],
        "contexts": [{"name": "wavetank", "context": context}],
        "current-context": "wavetank",
    }


def write_kubeconfig(path: Path, url: str, **options: str) -> Path:
    """Write a kubeconfig that only its owner can read, and return its path."""
    write_private_file(path, json.dumps(build_kubeconfig(url, **options), indent=2) + "\n")
    return path


def write_private_file(path: Path, text: str) -> None:
    """Create a file that only its owner can read."""
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    with os.fdopen(descriptor, "w", encoding="utf-8") as file:
        file.write(text)
