"""Gives placeholders to the Secrets in a test's trace. The test's cluster had the real values.

One numbering covers the initial Secrets and every write, so equal values stay equal, different
values still differ, and the trace takes the same course without its test.
"""

from __future__ import annotations

import json
from typing import Any

from attrs import evolve

from wavetank.core.secrets.secret_texts import WHOLE_VALUES
from wavetank.core.traces.action_summaries import has_summary, summary_in
from wavetank.core.traces.secrets import SecretRedactor
from wavetank.core.traces.trace import Trace
from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.model.api.config import Secret
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.json_text import to_canonical_json
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.edits import ObjectPatch, WrittenManifest
from wavetank.model.frozen_map import FrozenMap


def without_secret_values(trace: Trace) -> Trace:
    """Return a test's trace with placeholders in its Secrets, and any other trace as it is."""
    if not _is_of_test(trace):
        return trace
    redactor = _ClusterRedactor()
    config = redactor.cluster(trace.config)

    def redact(action: Any) -> Any:
        if isinstance(action, Call):
            return redactor.call(action)
        if config != trace.config and has_summary(action):
            return evolve(action, summary=summary_in(config, action))
        return action

    actions = tuple(map(redact, trace.actions))
    if (config, actions) == (trace.config, trace.actions):
        return trace
    loop = tuple(map(redact, trace.loop))
    return trace.with_equivalent_inputs(config=config, actions=actions, loop=loop)


def with_blank_secrets(config: Any) -> Any:
    """Return a configuration in which all values of Secrets are one constant."""
    return _Blanker().cluster(config)


def _is_of_test(trace: Trace) -> bool:
    # A trace may have lost its machine. Only tests register the values of their Secrets.
    cluster = cluster_config(trace.config)
    assert cluster is not None
    secrets = (each for each in (*cluster.objects, *cluster.edits) if isinstance(each, Secret))
    has_known_value = any(not WHOLE_VALUES.isdisjoint(each.data.values()) for each in secrets)
    return trace.machine is not None or has_known_value


class _ClusterRedactor(SecretRedactor):
    def cluster(self, config: Any) -> Any:
        """Redact the initial Secrets, and those that ``kubectl`` applies or patches."""
        cluster = cluster_config(config)
        if cluster is None:
            return config
        self._keeps_lengths = False  # no server checks them, and a dump may have megabytes
        objects = tuple(map(self._object, cluster.objects))
        self._keeps_lengths = True
        edits = tuple(map(self._object, cluster.edits))
        written = {
            name: WrittenManifest(self._manifest(each.json), self._manifest(each.original))
            for name, each in sorted(cluster.written_manifests.items())
            if name.startswith(f"{Secret.kind} ")
        }
        patches = tuple(map(self._patch, cluster.patches))
        return with_cluster_config(
            config,
            objects=objects,
            edits=edits,
            written_manifests=cluster.written_manifests.update(FrozenMap(written)),
            patches=patches,
        )

    def _object(self, obj: Any) -> Any:
        return self._redact_secret_object(obj) if isinstance(obj, Secret) else obj

    def _manifest(self, text: str) -> str:
        return text and to_canonical_json(self.write(json.loads(text)))

    def _patch(self, patch: ObjectPatch) -> ObjectPatch:
        if patch.kind != Secret.kind:
            return patch
        return evolve(patch, body=self.write(thaw(patch.body)))


class _Blanker(_ClusterRedactor):
    def _placeholder(self, value: bytes) -> str:
        return "{}"
