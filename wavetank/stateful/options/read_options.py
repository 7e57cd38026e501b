"""Offers ``ReadOptions`` to ``wavetank.stateful``. lazy-loader exports only from within it."""

from wavetank.manifests.repository import ReadOptions as ReadOptions
