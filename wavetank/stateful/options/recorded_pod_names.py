"""Gives a machine's pods the names that they have in a trace of format 9.

Such a trace was recorded with placeholders for the values of Secrets. A pod's name has the hash of
its template, and the real values give another hash.
"""

from __future__ import annotations

from typing import Any

from wavetank.core.traces.secret_copies import hashes_for_changed_templates
from wavetank.core.traces.trace import Trace
from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.manifests.data_paths import walk_values
from wavetank.manifests.secret_values import has_placeholder
from wavetank.model.api.meta import key_of
from wavetank.model.api.object_codec import encode_object
from wavetank.model.json_data import map_strings


def with_pod_names_of(trace: Trace, config: Any) -> Any:
    """Return ``config`` with the hashes of the trace's templates that have a placeholder."""
    saved = {at: text for at, text in _texts_by_path(trace.config).items() if has_placeholder(text)}
    if not saved:
        return config
    originals = {saved[at]: text for at, text in _texts_by_path(config).items() if at in saved}
    hashes = hashes_for_changed_templates(
        trace, lambda data: map_strings(data, lambda text: originals.get(text, text))
    )
    return with_cluster_config(config, template_hashes=hashes)


def _texts_by_path(config: Any) -> dict[Any, str]:
    cluster = cluster_config(config)
    assert cluster is not None
    return {
        (part, each.kind, key_of(each), path): value
        for part in ("objects", "edits")
        for each in getattr(cluster, part)
        for path, value in walk_values(encode_object(each))
        if isinstance(value, str)
    }
