"""Unique public names for actions whose class names occur in more than one model."""

from typing import TypeAlias

from wavetank.model.cluster import failures
from wavetank.model.cluster import process_actions as work
from wavetank.model.raft.group import crashes

CrashProcess: TypeAlias = failures.Crash
RestartProcess: TypeAlias = work.Restart
CrashMember: TypeAlias = crashes.Crash
RestartMember: TypeAlias = crashes.Restart
