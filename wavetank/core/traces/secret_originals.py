"""Puts the values of Secrets back into a trace's steps, for a test that runs with the real ones."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import evolve, fields

from wavetank.core.runs.run import Run
from wavetank.core.secrets.secret_annotations import REDACTED
from wavetank.core.secrets.secret_texts import may_stand_for, original_among
from wavetank.core.traces.action_summaries import has_summary, summary_in
from wavetank.core.traces.codec import to_json_data
from wavetank.core.traces.trace import Trace


def with_original_steps(trace: Trace, run: Run[Any]) -> Trace:
    """Return the trace with the real arguments in its steps, given a new run of its test.

    The real text is in the same field of the run's configuration. If no field has an argument, it
    is looked up among the values that the action accepts.
    """
    real = dict(_strings_in(to_json_data(run.config, terse=True)))
    originals = {
        text: real[path]
        for path, text in _strings_in(to_json_data(trace.config, terse=True))
        if REDACTED in text and may_stand_for(text, real.get(path, ""))
    }

    def restore(action: Any) -> Any:
        if has_summary(action):  # it may be cut before its placeholder, or within it
            action = evolve(action, summary=summary_in(run.config, action))
        rule = run.model.rule_of(action)
        if rule is None or REDACTED not in repr(action):
            return action
        for field, domain in zip(fields(type(action)), rule.domains(run.state), strict=False):
            saved = getattr(action, field.name)
            original = originals.get(saved) or original_among(saved, domain)
            action = evolve(action, **{field.name: original})
        return action

    return trace.with_equivalent_inputs(actions=tuple(map(restore, trace.actions)))


def _strings_in(data: Any, path: tuple[object, ...] = ()) -> Iterator[tuple[object, str]]:
    """Yield each string after its path. That names the objects, since a fix may add others."""
    if isinstance(data, str):
        yield path, data
    elif isinstance(data, dict):
        if isinstance(metadata := data.get("metadata"), dict) and "name" in metadata:
            path = (*path[:-1], data.get("kind"), metadata.get("namespace"), metadata["name"])
        for key, each in data.items():
            yield from _strings_in(each, (*path, key))
    elif isinstance(data, list):
        for index, each in enumerate(data):
            yield from _strings_in(each, (*path, index))
