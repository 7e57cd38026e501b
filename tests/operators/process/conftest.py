import os

import pytest

from wavetank.cli import operator_process


@pytest.fixture(autouse=True)
def keep_the_network(monkeypatch):
    """Without privileges, a hunt in this process would take the network from all later tests."""
    if os.geteuid():
        monkeypatch.setattr(operator_process, "_isolate", lambda: None)
