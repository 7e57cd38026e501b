"""Recognises the overlays and values files that are meant for a developer's own cluster."""

from __future__ import annotations

import re

_NAME = r"(dev|devel|development|local|minikube)"
_DEVELOPMENT_PATH = re.compile(
    rf"(^|/){_NAME}([-_](k8s|cluster|env))?(/|$)"
    rf"|(^|/)(values[-._]({_NAME}|ci|test)|({_NAME}|ci|test)[-._]values)\.ya?ml$"
)


def is_development_path(path: str) -> bool:
    """Return whether a relative path is like ``overlays/dev`` or ``chart/values-local.yaml``."""
    return bool(_DEVELOPMENT_PATH.search(path))
