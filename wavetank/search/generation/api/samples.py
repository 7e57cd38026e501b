"""The YAML files of this package, which hunts and conformance recordings share."""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path
from typing import Any

from wavetank.search.generation.yaml_data import read_yaml_data


@cache
def load_sample_file(name: str) -> Any:
    """Return the content of a file, which the caller must not modify."""
    return read_yaml_data(Path(__file__).with_name(f"{name}.yaml"))


def load_samples(section: str, namespace: str) -> list[Any]:
    """Return a copy of a section of ``objects.yaml``, for use in ``namespace``."""
    text = json.dumps(load_sample_file("objects")[section])
    return list(json.loads(text.replace("NAMESPACE", namespace)))
