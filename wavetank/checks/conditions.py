"""Under which conditions manifests are hunted: which faults, how much users ask for, from when on.

A fault that is always possible and always harmful hides the case that somebody is after; so it can
be left out.
"""

from __future__ import annotations

from attrs import evolve, frozen

from wavetank.model.cluster.config import DEFAULT_FAULTS, KubeConfig
from wavetank.model.frozen_map import FrozenMap
from wavetank.support.errors import BadInput, did_you_mean

NO_FAULTS: FrozenMap[str, int] = FrozenMap(dict.fromkeys(DEFAULT_FAULTS, 0))

WARM_UP_MOST = 100
WISHES_MOST = 1_000


@frozen
class Conditions:
    """What the hunt begins with; None leaves what is usual.

    ``faults``: how often each may strike in a run, by name. ``wishes``: how many things users may
    ask for in a run. ``warm_up``: fair rounds that have passed when a run begins.
    """

    faults: FrozenMap[str, int] | None = None
    wishes: int | None = None
    warm_up: int | None = None

    def __attrs_post_init__(self) -> None:
        for name, value, most in (
            ("wishes", self.wishes, WISHES_MOST),
            ("warm-up", self.warm_up, WARM_UP_MOST),
        ):
            if value is not None and not 0 <= value <= most:
                raise BadInput(f"--{name} {value}: expected a number from 0 to {most:,}")

    def of(self, config: KubeConfig) -> KubeConfig:
        """The configuration under these conditions."""
        return evolve(
            config,
            faults=config.faults if self.faults is None else self.faults,
            wishes=config.wishes if self.wishes is None else self.wishes,
            warm_up=config.warm_up if self.warm_up is None else self.warm_up,
        )


USUAL = Conditions()


def parse_faults(text: str) -> FrozenMap[str, int]:
    """``none``, or names with how often: ``crash node=2, cut node``; all others are left out.

    Raises ``BadInput``.
    """
    faults = NO_FAULTS
    for part in () if text.strip() == "none" else text.split(","):
        name, _, number = (each.strip() for each in part.partition("="))
        if name not in NO_FAULTS:
            known = ", ".join(NO_FAULTS)
            raise BadInput(
                f"--faults: unknown fault {name!r}{did_you_mean(name, NO_FAULTS)}; "
                f"there are: {known}, or none"
            )
        if number and not (number.isascii() and number.isdigit() and len(number) < 4):
            raise BadInput(f"--faults: {name}={number}: expected a number from 0 to 999")
        faults = faults.set(name, int(number or 1))
    return faults
