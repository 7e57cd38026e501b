"""A bare clone, not installed, has the plugin too; installed, its entry point has loaded it."""

import sys

pytest_plugins = [] if "wavetank.plugin.plugin" in sys.modules else ["wavetank.plugin.plugin"]
