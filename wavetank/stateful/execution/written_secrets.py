"""Gives placeholders to the values that a test writes into Secrets, since a write is in its trace.

An initial Secret has one constant under every key. A write of the value that the manifests have
under that key gets the same constant, and so changes nothing. Any other value gets a serial number.
"""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Iterable
from typing import Any

from wavetank.core.secrets.passwords import decode_base64
from wavetank.core.secrets.secret_annotations import (
    MIN_SEARCHED_LENGTH,
    REDACTED,
    is_public_annotation,
)
from wavetank.core.secrets.secret_texts import HIDDEN_IN_TRACES
from wavetank.core.traces.secrets import SecretRedactor
from wavetank.manifests.inventory.initial_objects import BLANK_SECRET_VALUE
from wavetank.manifests.secret_values import SecretValues
from wavetank.model.api.config import Secret
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.object_codec import encode_object

_NO_SECRET = Secret(ObjectMeta(""))


class WrittenSecrets(SecretRedactor):
    """The placeholders of one run."""

    def __init__(self) -> None:
        super().__init__()
        self._initial = _NO_SECRET
        self._values_written: dict[str, str] = {}

    def write_over(self, initial: Secret | None, data: Any, objects: Iterable[Any]) -> Any:
        """Redact a Secret or its patch. ``initial`` is that Secret in the manifests.

        The values are also hidden in all output, which may quote the call or a later copy. Those
        that are names in the cluster's ``objects`` stay.
        """
        self._initial = initial or _NO_SECRET
        values = self._values_written = {}
        redacted = self.write(data)
        if values:
            secret = {"kind": "Secret", "stringData": values}
            others = (encode_object(each) for each in objects if each.kind != "Secret")
            SecretValues().add_objects([secret, {"data": values}, *others], ())
        return redacted

    def _field(self, key: str, value: Any) -> Any:
        if key in ("data", "stringData") and isinstance(value, dict):
            value = {name: self._entry(name, each, key == "data") for name, each in value.items()}
        return super()._field(key, value)

    def _entry(self, name: str, value: Any, is_base64: bool) -> Any:
        """Note a value, and return the constant in its place if it is the initial one."""
        if not isinstance(value, str) or name == "$patch":
            return value
        text = decode_base64("".join(value.split())) if is_base64 else value
        is_hidden = text in self._placeholders.values() or text in HIDDEN_IN_TRACES
        if len(text) >= MIN_SEARCHED_LENGTH and not is_hidden:
            self._values_written[name] = text
        encoded = value if is_base64 else b64encode(value.encode(errors="replace")).decode()
        initial = self._initial.data.get(name)
        if initial is None or "".join(initial.split()) != "".join(encoded.split()):
            return value
        return BLANK_SECRET_VALUE if is_base64 else decode_base64(BLANK_SECRET_VALUE)

    def _redact_annotation(self, name: str, value: Any) -> Any:
        is_initial = (name, value) in self._initial.metadata.annotations.items()
        if is_initial and not is_public_annotation(name):
            return REDACTED
        return super()._redact_annotation(name, value)

    def _placeholder(self, value: bytes) -> str:
        """A test may write back the placeholder that it has read."""
        text = value.decode(errors="replace")
        return text if text in self._placeholders.values() else super()._placeholder(value)
