"""Simplifies the witness of a wrong pass, and names what is left as the kind of miss."""

from dataclasses import replace
from itertools import product

from benchmarks.oracle.claims import replay
from benchmarks.oracle.sampler import HEAL


def explain_miss(application, claim):
    """Return what the simplest witness needs, and its description. None if the claim holds in it.

    That happens if the model has changed since the claim was sampled.
    """
    if (run := replay(application, claim.source, claim.witness)) is None:
        return None
    for simplify in (_fewer_events, _plain_placement, _plain_durations, _plain_timing):
        seen = {repr(run.sample)}
        candidates = simplify(application, run.sample)
        while (sample := next(candidates, None)) is not None:
            if repr(sample) not in seen:
                seen.add(repr(sample))
                if simpler := replay(application, claim.source, sample):
                    run, candidates = simpler, simplify(application, sample)
    return list(_needs(application, run.sample)), run.describe()


def _fewer_events(_application, sample):
    for index, event in enumerate(sample.events):
        later = sample.events[index + 1 :]
        kept = [replace(each, seconds=each.seconds + event.seconds) for each in later[:1]]
        yield replace(sample, events=(*sample.events[:index], *kept, *later[1:]))


def _plain_placement(_application, sample):
    yield replace(sample, history="")
    yield replace(sample, placement="", places_later=False)
    yield replace(sample, places_later=False)


def _plain_durations(application, sample):
    """Yield the corners at which all containers move together, or else single ends."""
    yield replace(sample, creation=0)
    yield replace(sample, probe_phase="early")
    if _is_shared_corner(application, sample):
        return
    names = sorted({_duration_of(key) for key in application.ranges})
    for ends in product((0, 1), repeat=len(names)):
        end_of = dict(zip(names, ends, strict=True))
        seconds = {key: each[end_of[_duration_of(key)]] for key, each in application.ranges.items()}
        yield replace(sample, seconds=seconds)
    for key in _inner_values(application, sample):
        for end in application.ranges[key]:
            yield replace(sample, seconds=sample.seconds | {key: end})


def _plain_timing(_application, sample):
    for (index, event), field in product(enumerate(sample.events), ("steps", "seconds")):
        events = (*sample.events[:index], replace(event, **{field: 0}), *sample.events[index + 1 :])
        yield replace(sample, events=events)


def _duration_of(key):
    return key.rpartition(" ")[2]


def _inner_values(application, sample):
    return [key for key, ends in application.ranges.items() if sample.seconds[key] not in ends]


def _is_shared_corner(application, sample):
    if _inner_values(application, sample):
        return False
    ends = {(_duration_of(k), sample.seconds[k] == v[1]) for k, v in application.ranges.items()}
    return len(ends) == len(dict(ends))


def _needs(application, sample):
    count = sum(event.name != HEAL for event in sample.events)
    yield ("no disturbance", "one disturbance", "two disturbances", "three disturbances")[count]
    if count < len(sample.events):
        yield "an early repair"
    if _inner_values(application, sample):
        yield "a duration inside its range"
    elif not _is_shared_corner(application, sample):
        yield "containers at different ends"
    elif longest := {k for k, ends in application.ranges.items() if sample.seconds[k] == ends[1]}:
        yield f"the longest {' and '.join(sorted(set(map(_duration_of, longest))))}"
    if sample.creation:
        yield "a slow creation"
    if sample.probe_phase != "early":
        yield "late probes"
    if sample.history:
        yield "a placement that history leaves"
    if sample.placement:
        yield "another node for later pods" if sample.places_later else "another first placement"
    if any(event.seconds for event in sample.events[:1]):
        yield "a later start"
    if any(event.seconds for event in sample.events[1:]):
        yield "a delay between disturbances"
    if any(event.steps for event in sample.events):
        yield "a moment within the controllers' work"
