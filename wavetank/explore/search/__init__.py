"""Goes through a space, in one process or several, and keeps no world but those that wait.

``visited`` has a fingerprint of each place, ``trail`` from which other it was come to. With these
any process can make any place again: so a counterexample is told, work is handed from one
``worker`` to another, and a ``checkpoint`` is resumed. ``shifts`` leads them.
"""

from wavetank.explore.search.shifts import (
    ALONE,
    NO_LIMITS,
    Limits,
    Means,
    Progress,
    Searched,
    search,
)

__all__ = ["ALONE", "NO_LIMITS", "Limits", "Means", "Progress", "Searched", "search"]
