"""Reads the YAML files that ship with the generators and the seed corpus."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import yaml


def read_yaml_data(path: Path) -> Any:
    """Return the content of a file, parsed by libyaml if that is available."""
    return yaml.load(path.read_bytes(), getattr(yaml, "CSafeLoader", yaml.SafeLoader))
