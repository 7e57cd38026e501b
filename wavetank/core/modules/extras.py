"""Guard for the features that need an optional dependency."""

from __future__ import annotations

from importlib.util import find_spec

from wavetank.core.errors import BadInput


def require_package(feature: str, package: str) -> None:
    """Raise ``BadInput`` if the package is not installed."""
    if find_spec(package) is None:
        raise BadInput(
            f"{feature} needs {package}, which is not installed: pip install {package}"
        ) from ModuleNotFoundError(package, name=package)
