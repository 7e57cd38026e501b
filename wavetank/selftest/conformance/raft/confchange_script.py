"""Interpreter for configuration change scripts (etcd-io/raft ``confchange/datadriven_test.go``)."""

from __future__ import annotations

from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.conf_change import ConfChangeSingle, Configuration
from wavetank.model.raft.membership import (
    ConfChangeRejected,
    ConfigAndProgress,
    apply_simple_change,
    enter_joint,
    leave_joint,
)
from wavetank.model.semantic_types import Index
from wavetank.selftest.conformance.raft.conf_changes import parse_conf_changes
from wavetank.selftest.conformance.raft.go_text import ParseError, parse_bool
from wavetank.selftest.conformance.raft.script import ScriptBlock

INFLIGHT_LIMITS = (10, None)
"""The inflight limits of the upstream test's tracker, in messages and bytes."""


class ConfChangeInterpreter:
    """The configuration that results from the commands of one script.

    ``roster`` is the current configuration, with each member's progress.
    """

    def __init__(self) -> None:
        self.roster = ConfigAndProgress(Configuration(), FrozenMap())
        self.last_index = 0

    def run(self, block: ScriptBlock) -> str:
        """Run a command and return its output. Every command advances the last index, even if it
        fails.
        """
        try:
            changed = self._apply_command(block, parse_conf_changes(block.input))
        except ParseError as error:
            return f"{error}\n"
        finally:
            self.last_index += 1
        if isinstance(changed, ConfChangeRejected):
            return f"{changed.why}\n"
        self.roster = changed
        lines = [changed.configuration.sentence()]
        for node, progress in sorted(changed.progress.items()):
            lines.append(f"{node}: {progress.sentence(*INFLIGHT_LIMITS)}")
        return "".join(f"{line}\n" for line in lines)

    def _apply_command(
        self, block: ScriptBlock, changes: tuple[ConfChangeSingle, ...]
    ) -> ConfigAndProgress | ConfChangeRejected:
        """Return the new configuration, or the rejection."""
        if block.command == "simple":
            return apply_simple_change(self.roster, changes, Index(self.last_index))
        if block.command == "enter-joint":
            return enter_joint(
                self.roster, changes, Index(self.last_index), auto_leave=_parse_auto_leave(block)
            )
        if block.command == "leave-joint":
            if changes:
                return ConfChangeRejected("this command takes no input")
            return leave_joint(self.roster)
        return ConfChangeRejected("unknown command")


def _parse_auto_leave(block: ScriptBlock) -> bool:
    if not block.arguments:
        return False
    try:
        return parse_bool(block.value("autoleave"))
    except ParseError as error:
        raise block.bad(error) from None
