"""Options for the hunt of ``check``: faults, number of user operations, and warm-up.

A fault that is always possible and always harmful hides other counterexamples, so each can be
disabled.
"""

from __future__ import annotations

from attrs import evolve, frozen

from wavetank.core.errors import BadInput
from wavetank.core.variants.restrictions import UNRESTRICTED, Restrictions
from wavetank.model.cluster.config import KubeConfig

DEFAULT_HUNT_STEPS = 40
"""The default budget of the hunt. With built-in invariants alone, it rarely finds anything."""

THOROUGH_HUNT_STEPS = 5_000
"""The default budget if the user has loaded an extension or set an option of the hunt."""

DEFAULT_TIMELINE_STEPS = 16_000
"""The budget of timelines in each environment, in small steps: a few seconds."""

TIMELINE_STEPS_PER_HUNT_STEP = 20
"""What each step of a larger ``--steps`` adds to that budget. A step of the hunt costs as much."""

QUESTION_STEPS_FACTOR = 10
"""The budget of the default questions for each distinct workload, relative to that of timelines."""

MAX_USER_OPERATIONS = 1_000


@frozen
class HuntOptions:
    """Overrides of the hunt's configuration. None keeps the default.

    - ``max_user_operations``: the maximum number of user operations in a run.
    - ``restrictions``: limits on the hunt, which is then the only place where the user's own
      invariants are checked.
    """

    max_user_operations: int | None = None
    restrictions: Restrictions = UNRESTRICTED

    def __attrs_post_init__(self) -> None:
        count = self.max_user_operations
        if count is not None and not 0 <= count <= MAX_USER_OPERATIONS:
            raise BadInput(
                f"--max-user-operations {count}: "
                f"expected a number from 0 to {MAX_USER_OPERATIONS:,}"
            )

    def of(self, config: KubeConfig) -> KubeConfig:
        """Return the configuration with these overrides."""
        if self.max_user_operations is None:
            return config
        return evolve(config, max_user_operations=self.max_user_operations)


DEFAULT_HUNT_OPTIONS = HuntOptions()
