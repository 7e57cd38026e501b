"""Entry point for ``python -m wavetank``."""

import sys

from wavetank.cli import main

sys.exit(main())
