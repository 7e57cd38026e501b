"""Guard for the features that need an optional dependency."""

from __future__ import annotations

from importlib.util import find_spec

from wavetank.core.errors import BadInput

_PACKAGES_OF_EXTRAS = {"libraries": ("h11",)}


def require_package(feature: str, package: str, *also_needed: str) -> None:
    """Raise ``BadInput`` if the package is not installed. Its fix adds ``also_needed``."""
    if find_spec(package) is None:
        raise BadInput(
            f"{feature} needs {package}, which is not installed: "
            f"pip install {' '.join((package, *also_needed))}"
        ) from ModuleNotFoundError(package, name=package)


def has_extra(extra: str) -> bool:
    """Return whether the packages of one of wavetank's extras are installed."""
    return all(map(find_spec, _PACKAGES_OF_EXTRAS[extra]))


def require_extra(feature: str, extra: str) -> None:
    """Raise ``BadInput`` unless the packages of one of wavetank's extras are installed."""
    for package in _PACKAGES_OF_EXTRAS[extra]:
        if find_spec(package) is None:
            raise BadInput(
                f"{feature} needs {package}, which is not installed: "
                f"pip install 'wavetank[{extra}]'"
            ) from ModuleNotFoundError(package, name=package)
