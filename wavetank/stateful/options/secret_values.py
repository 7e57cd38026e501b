"""Puts the real values into a test's Secrets, and keeps those values out of all output.

``core/traces/cluster_secrets.py`` replaces them when the test's trace is saved or drawn.
"""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Iterable, Sequence
from typing import Any

from attrs import evolve

from wavetank.core.secrets.secret_annotations import MIN_SEARCHED_LENGTH, is_public_annotation
from wavetank.core.secrets.secret_texts import HIDDEN_IN_TRACES, WHOLE_VALUES, unindented
from wavetank.core.traces.secrets import SecretRedactor
from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.manifests.decoding import read_built_in_object
from wavetank.manifests.origins import origin_of, with_origin_of
from wavetank.manifests.secret_values import SecretValues
from wavetank.model.api.config import Secret
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.meta import key_of
from wavetank.model.api.object_codec import encode_object
from wavetank.model.apiserver.last_applied import LAST_APPLIED_ANNOTATION
from wavetank.model.cluster.config import KubeConfig


def with_secret_values(config: Any, read_objects: Iterable[Any]) -> Any:
    """Return a test's configuration with the values that the manifests of its Secrets have."""
    cluster = cluster_config(config)
    if cluster is None:
        return config
    read = {key_of(each): each for each in read_objects if isinstance(each, Secret)}
    objects = tuple(
        _with_values(each, read.get(key_of(each)) or _read_again(each))
        if isinstance(each, Secret)
        else each
        for each in cluster.objects
    )
    secrets = [each for each in (*objects, *cluster.edits) if isinstance(each, Secret)]
    patches = [thaw(each.body) for each in cluster.patches if each.kind == Secret.kind]
    hide_secret_values([*map(encode_object, secrets), *patches], cluster)
    return config if objects == cluster.objects else with_cluster_config(config, objects=objects)


def _read_again(secret: Secret) -> Any:
    """Return a Secret of ``config`` as its manifest has it, if ``load_manifest_model`` read one."""
    place = origin_of(secret)
    if place is None or place.tree is None:
        return secret
    return read_built_in_object(place.tree, place)[0]


def _with_values(obj: Secret, read: Secret) -> Any:
    # A key that a program fills in at run time has no value in the manifest, and stays blank.
    private = {
        name: value
        for name, value in read.metadata.annotations.items()
        if name != LAST_APPLIED_ANNOTATION and not is_public_annotation(name)
    }
    metadata = evolve(obj.metadata, annotations=obj.metadata.annotations.update(private))
    return with_origin_of(obj, evolve(obj, metadata=metadata, data=obj.data.update(read.data)))


def hide_secret_values(
    writes: Iterable[Any], cluster: KubeConfig, others: Iterable[Any] = ()
) -> None:
    """Keep the values in the JSON of Secrets, or of their patches, out of all output.

    A value that is a name in the ``cluster``, or in the JSON of ``others`` among its objects, is
    not searched for, as that would garble reports.
    """
    collector = _Collector()
    for each in writes:
        collector.write(each)
    values = [(key, data) for key, data in collector.values if not _is_hidden(data)]
    if not values and not collector.annotations:
        return
    known = _values_among_names(values, cluster, others)
    for _, data in values:
        known.hide_value(data)
    for text in collector.annotations:
        known.hide_fragment(text)


def _is_hidden(data: bytes) -> bool:
    text = unindented(data.decode(errors="replace").strip())
    is_searched = len(text) < MIN_SEARCHED_LENGTH or text in HIDDEN_IN_TRACES
    return is_searched and b64encode(data).decode() in WHOLE_VALUES


def _values_among_names(
    values: Sequence[tuple[str, bytes]], cluster: KubeConfig, others: Iterable[Any]
) -> SecretValues:
    """Read each value beside a copy of it, which has it replaced wherever else it is written."""
    objects = (*cluster.nodes, *cluster.objects, *cluster.edits)
    documents = [encode_object(_without_values(each)) for each in objects]
    documents += others
    for key, data in values:
        documents.append({"kind": Secret.kind, "data": {key: b64encode(data).decode()}})
        documents.append({"data": {key: _text_or_base64(data)}})
    known = SecretValues()
    known.add_objects(documents, {place.file for place in map(origin_of, objects) if place})
    return known


def _without_values(obj: Any) -> Any:
    if not isinstance(obj, Secret):
        return obj
    return evolve(obj, data=obj.data.update(dict.fromkeys(obj.data, "")))


def _text_or_base64(data: bytes) -> str:
    try:
        return data.decode()
    except UnicodeDecodeError:
        return b64encode(data).decode()


class _Collector(SecretRedactor):
    """Finds what a trace would replace: the ``values`` with their keys, and the ``annotations``."""

    def __init__(self) -> None:
        super().__init__()
        self.values: list[tuple[str, bytes]] = []
        self.annotations: list[str] = []
        self._key = ""

    def _field(self, key: str, value: Any) -> Any:
        if key not in ("data", "stringData") or not isinstance(value, dict):
            return super()._field(key, value)
        for name, each in value.items():
            self._key = name
            super()._field(key, {name: each})
        return value

    def _redact_annotation(self, name: str, value: Any) -> Any:
        if name == LAST_APPLIED_ANNOTATION:
            return super()._redact_annotation(name, value)
        if isinstance(value, str) and not is_public_annotation(name) and value not in WHOLE_VALUES:
            self.annotations.append(value)
        return value

    def _placeholder(self, value: bytes) -> str:
        placeholder = super()._placeholder(value)
        if placeholder.encode() != value:
            self.values.append((self._key, value))
        return placeholder
