"""The lookup of an add-on's names in release 0.5.0. The core now imports them inside functions."""

from __future__ import annotations

from importlib import import_module
from typing import Any

from wavetank.core.support.add_ons import ADD_ONS


def offered(name: str) -> Any:
    """Import and return what an add-on offers under this name. Raises ``MissingAddOn``."""
    offers = (offer for add_on in ADD_ONS for offer in add_on.offers.items())
    (module,) = (module for module, names in offers if name in names.split())
    return getattr(import_module(f"wavetank.{module}"), name)
