"""The selector that the API server makes for a Job, of the Job's own uid.

Models ``generateSelector`` (pkg/registry/batch/job/strategy.go) and ``ValidateGeneratedSelector``
(pkg/apis/batch/validation). Rules of this file: with ``manualSelector: true`` the user minds it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.batch import Job
from wavetank.model.api.causes import INVALID, REQUIRED, Cause
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

_UID, _NAME = "controller-uid", "job-name"


def with_own_selector(job: Job, prefixes: tuple[str, ...]) -> Job:
    """The Job with labels of its uid and name on its pods, and a selector of the uid.

    ``prefixes``: before the labels, each written; the selector uses the first. What the user has
    said there stays.
    """
    if job.spec.rest.get("manualSelector") is True:
        labelled: Job = as_read(job)
        return labelled
    spec, own = job.spec, {}
    for prefix in prefixes:
        own.update({prefix + _UID: job.metadata.uid, prefix + _NAME: job.metadata.name})
    labels = spec.template.labels
    about = evolve(spec.template.metadata, labels=FrozenMap(own).update(labels))
    template = evolve(spec.template, metadata=about)
    selector = spec.selector or LabelSelector()
    chosen = FrozenMap[str, str]({prefixes[0] + _UID: job.metadata.uid}).update(
        selector.match_labels
    )
    selector = evolve(selector, match_labels=chosen)
    metadata = job.metadata
    if labels and not metadata.labels:
        metadata = evolve(metadata, labels=about.labels)
    spec = evolve(spec, template=template, selector=selector)
    return evolve(job, metadata=metadata, spec=spec)


def as_read(obj: Any) -> Any:
    """An object as it is decoded: a Job without labels of its own has those of its pods.

    That is so whoever decodes it (``SetDefaults_Job``), a client's request or what the store has. A
    new Job gets its pods' labels later, so the store does not have them among its own until it is
    written again, and that is a change.
    """
    if not isinstance(obj, Job) or obj.metadata.labels or not obj.spec.template.labels:
        return obj
    return evolve(obj, metadata=evolve(obj.metadata, labels=obj.spec.template.labels))


def new_selector_is_good(job: Job) -> Iterator[Cause]:
    """A Job that is created selects its own pods, whoever has made the selector."""
    yield from own_selector_is_good(job)
    selector, labels = job.spec.selector, job.spec.template.labels
    if selector is not None and not matches(selector, labels):
        what = "`selector` does not match template `labels`"
        yield Cause("spec.template.metadata.labels", INVALID, what)


def own_selector_is_good(job: Job, old: Job | None = None) -> Iterator[Cause]:
    """A Job that exists selects its own pods, and no others; ``old``: what it was before."""
    spec = job.spec
    if spec.rest.get("manualSelector") is True or spec.selector is None:
        return
    labels, at = spec.template.labels, "spec.template.metadata.labels"
    expected = {_UID: job.metadata.uid, _NAME: job.metadata.name}
    modern = {f"batch.kubernetes.io/{key}": value for key, value in expected.items()}
    had = (old or job).spec.template.labels
    for key, value in (expected | {key: modern[key] for key in modern if key in had}).items():
        if key not in labels:
            yield Cause(f"{at}[{key}]", REQUIRED, f"must be {value!r}")
        elif labels[key] != value:
            yield Cause(f"{at}[{key}]", INVALID, f"must be {value!r}")
    if not matches(spec.selector, expected | modern):
        yield Cause("spec.selector", INVALID, "`selector` not auto-generated")
