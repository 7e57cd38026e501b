"""The tests of this folder share the syntax trees of the source, which no later test inherits."""

import gc
from pathlib import Path

from tests.conventions.sources import ast_nodes, parsed_module


def pytest_runtest_setup():
    gc.disable()  # so many nodes would slow the garbage collector


def pytest_runtest_teardown(nextitem):
    if nextitem is None or nextitem.path.parent != Path(__file__).parent:
        ast_nodes.cache_clear()
        parsed_module.cache_clear()
        gc.enable()
