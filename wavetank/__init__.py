"""wavetank: a simulator and model checker for Kubernetes.

When installed, ``wavetank.model`` and ``wavetank.invariants`` are inside this package. In a clone
they are the folders beside it, so the package also searches its parent folder.
"""

import sys
from pathlib import Path

from wavetank.compat.imports import install as _install_aliases
from wavetank.version import __version__ as __version__

_HERE = Path(__file__).parent
if not (_HERE / "model").is_dir():
    __path__.append(str(_HERE.parent))

_install_aliases(sys.modules[__name__])
