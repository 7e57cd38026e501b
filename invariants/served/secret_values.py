"""The values of a cluster's Secrets, and their removal from texts that are shown."""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.json_data import map_strings

SECRET = "<secret>"
MIN_SECRET_LENGTH = 6
"""Shorter values of Secrets are not concealed, because they would match ordinary words."""


def secret_values(plane: ControlPlane) -> set[str]:
    """Return the values that are text, and long enough to be concealed."""
    values = set()
    for secret in plane.objects("Secret"):
        for value in secret.data.values():
            with suppress(ValueError):
                values.add(b64decode(value).decode().strip())
    return {each for each in values if len(each) >= MIN_SECRET_LENGTH}


def replace_secrets(data: Any, placeholders: Mapping[str, str]) -> Any:
    """Replace each value by its placeholder, in a text or in the strings of JSON data."""
    values = sorted(placeholders, key=lambda each: (-len(each), each))

    def replace(text: str) -> str:
        for each in values:
            text = text.replace(each, placeholders[each])
        return text

    return map_strings(data, replace)
