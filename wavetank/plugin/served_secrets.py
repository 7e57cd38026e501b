"""Keeps what the clients of ``tank_cluster`` have written out of the reports of its test."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from wavetank.core.secrets.secret_texts import register_passwords
from wavetank.model.api.json_text import parse_json_object
from wavetank.stateful.options.secret_values import hide_secret_values
lazy from wavetank.programs.serve.cluster import config_of

if TYPE_CHECKING:
    from wavetank.programs.serve.cluster import Cluster


def hide_written_values(cluster: Cluster) -> None:
    """Register the values of Secrets and the literal passwords in the requests so far."""
    secrets: list[Any] = []
    others: list[Any] = []
    writes = {("/secrets" in each.path, each.body): None for each in cluster.requests if each.body}
    for is_secret, body in writes:
        if (data := parse_json_object(f'{{"body":{body}}}')) is not None:
            (secrets if is_secret else others).append(data["body"])
    register_passwords(others)
    hide_secret_values(secrets, config_of(cluster), others)
