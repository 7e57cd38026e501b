"""Knows whether the running test uses wavetank, for the hooks that are not given the test."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

import pytest

from wavetank.plugin.item_kinds import uses_wavetank
from wavetank.plugin.report_passwords import hiding_in_logs
lazy from wavetank.plugin.served_secrets import hide_written_values

if TYPE_CHECKING:
    from wavetank.programs.serve.cluster import Cluster


class PresentTest:
    """A plugin. While the test ``uses_wavetank``, pytest's uncaptured logs hide passwords."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self.uses_wavetank = False
        self._served_cluster: Cluster | None = None
        self._until_end = ExitStack()

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, Any, Any]:
        """Follow a test from its set-up to its last report."""
        with self._until_end:
            if uses_wavetank(item):
                self._begin()
            return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> Generator[None, Any, Any]:
        """Note one of wavetank's fixtures, which a test may request while it runs."""
        __tracebackhide__ = True
        value = yield
        if getattr(fixturedef.func, "__module__", None) == "wavetank.plugin.plugin":
            self._begin()
            if fixturedef.argname == "tank_cluster":
                self._served_cluster = value
        return value

    def register_served_values(self) -> None:
        """Keep what the clients of ``tank_cluster`` have written so far out of all output."""
        if self._served_cluster is not None:
            hide_written_values(self._served_cluster)

    def _begin(self) -> None:
        if not self.uses_wavetank:
            self.uses_wavetank = True
            self._until_end.callback(self._end)
            self._until_end.enter_context(hiding_in_logs(self._config))

    def _end(self) -> None:
        self.uses_wavetank = False
        self._served_cluster = None
