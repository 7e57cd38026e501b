"""Loads wavetank's pytest plugin in an uninstalled clone; otherwise its entry point does."""

import sys

pytest_plugins = [] if "wavetank.plugin.plugin" in sys.modules else ["wavetank.plugin.plugin"]
