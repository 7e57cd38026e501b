"""The public API's former module: every public name of ``wavetank`` can be imported from here."""

from __future__ import annotations

from typing import TYPE_CHECKING

import wavetank
from wavetank.compat.imports import deprecated_attribute

_LIGHT_MODULES = (
    "attrs",
    "wavetank.core.registration",
    "wavetank.core.scene",
    *(f"wavetank.{each}." for each in ("model", "invariants", "core.defects")),
)

_ALSO_EXPORTED = ("BadInput", "layer_named")

if TYPE_CHECKING:
    from wavetank import *  # noqa: F403
else:

    def __getattr__(name):
        if name == "__all__":
            # `import *` leaves out the simulation and analysis tools, which are slow to import.
            names = wavetank._public_names()
            light = (each for each in names if names[each].startswith(_LIGHT_MODULES))
            return sorted({*light, *_ALSO_EXPORTED})
        if name in wavetank.__all__:
            return getattr(wavetank, name)
        return deprecated_attribute(__name__, name, callers=2)

    def __dir__():
        return sorted({*globals(), *wavetank.__all__})
