"""The sizes of a user's cluster.

The defaults of ``KubeConfig`` are smaller, so that hunts of the model meet relists and hash
collisions in short runs. A stored trace keeps the sizes that it was saved with.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.cluster.config import KubeConfig
from wavetank.model.stated_fields import is_stated

WATCH_CACHE_CAPACITY = 500
"""Changes per kind that the API server keeps. A rollout may write hundreds between deliveries.

A real cache has 100, and grows under load (apiserver/pkg/storage/cacher/watch_cache.go).
"""

LONG_HASH_DIGITS = 10


def real_sizes(config: KubeConfig) -> dict[str, Any]:
    """Return the sizes for a user's cluster, by field. Those that ``config`` states are kept."""
    has_window = is_stated(config, "watch_window")
    return {
        "watch_window": config.watch_window if has_window else WATCH_CACHE_CAPACITY,
        "long_hash_digits": config.long_hash_digits or LONG_HASH_DIGITS,
    }
