"""Recognises the overlays and values files that are meant for development or production."""

from __future__ import annotations

import os
import re

from wavetank.core.platforms import with_slashes

_NAME = r"(dev|devel|development|local|minikube)"
_DEVELOPMENT_PATH = re.compile(
    rf"(^|/){_NAME}([-_](k8s|cluster|env))?(/|$)"
    rf"|(^|/)(values[-._]({_NAME}|ci|test)|({_NAME}|ci|test)[-._]values)\.ya?ml$"
)
_NOT_PRODUCTION = re.compile(r"(?<![a-z])(non?|pre|n|p)[-_.]?pro?d|product(?!ion)|producer")
"""Matches words such as ``nonprod``, ``pre-production``, ``pprd`` and ``product``."""


def is_production_values_file(path: str) -> bool:
    """Return whether a file is like ``values-prod.yaml``, and not like ``values-preprod.yaml``."""
    name = _NOT_PRODUCTION.sub("", os.path.basename(path))
    return "prod" in name or "prd" in name


def is_development_path(path: str) -> bool:
    """Return whether a relative path is like ``overlays/dev`` or ``chart/values-local.yaml``."""
    return bool(_DEVELOPMENT_PATH.search(with_slashes(path)))
