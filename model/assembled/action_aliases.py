"""Unique public names for actions whose class names occur in more than one model."""

from typing import TypeAlias

from wavetank.model.cluster import failures, process_actions
from wavetank.model.raft.group import crashes

CrashProcess: TypeAlias = failures.Crash
RestartProcess: TypeAlias = process_actions.Restart
CrashMember: TypeAlias = crashes.Crash
RestartMember: TypeAlias = crashes.Restart
