"""Measures an application's sampled runs, and states the claims that the worst of them violate."""

import tempfile
from dataclasses import dataclass, replace
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from random import Random
from sys import modules

import yaml
from hypothesis.stateful import invariant

from benchmarks.oracle.applications import BATCH_KINDS
from benchmarks.oracle.features import AUTOSCALER, JOB_OUTCOME
from benchmarks.oracle.sampler import (
    MAX_CREATION_SECONDS,
    Sample,
    SampledRun,
    Unusable,
    draw_sample,
)

SAMPLES, CLAIMS_PER_APPLICATION = 16, 2

MARGINS = (0, 0.1, 0.25)
"""The share of the longest violation by which a deadline is too short, besides one second."""


@dataclass(frozen=True)
class Measure:
    """A number that claims bound from below (``sign`` 1) or from above (-1).

    ``expression`` is Python. A measure of requests has the ``arguments`` of ``requests_succeed``.
    A claim about one that ``is_final`` has no deadline, because its violation does not end.
    """

    name: str
    expression: str
    sign: int
    arguments: str = ""
    is_final: bool = False

    def claim(self, bound, within):
        """Return the lines of a class body that claim the bound, with a deadline or None."""
        if self.arguments:
            deadline = "" if within is None else f", within={within}"
            return f"    claim = requests_succeed({self.arguments}{deadline})"
        deadline = "" if within is None else f"    @within_seconds({within})\n"
        check = f"assert {self.expression} {'>=' if self.sign > 0 else '<='} {bound}"
        return f"    @invariant()\n{deadline}    def claim(self):\n        {check}"


@dataclass(frozen=True)
class Claim:
    """A false claim: its ``source``, the ``worst`` that was measured, and the run that shows it.

    ``violations`` is the number of samples that violate it.
    """

    measure: str
    source: str
    worst: str
    violations: int
    witness: Sample

    @classmethod
    def from_json(cls, fields, witness_class=Sample):
        return cls(**fields | {"witness": witness_class.from_json(fields["witness"])})


def measures_of(application):
    running = 'len(in_phase(self.state, "Running"))'
    measures = [Measure("most running pods", running, -1)]
    if application.kind == "Job":
        measures.append(Measure("completions", 'len(in_phase(self.state, "Succeeded"))', 1))
    if application.kind in BATCH_KINDS:
        measures.append(Measure("pending pods", 'len(in_phase(self.state, "Pending"))', -1))
    if application.kind == "CronJob":
        measures.append(Measure("fewest running pods", running, 1))
    if application.kind not in BATCH_KINDS:
        needs = f', needs={{"app": {application.needs}}}' if application.needs else ""
        failing = f'int(bool(self.state.failing_requests("app"{needs})))'
        measures.append(Measure("serving pods", 'len(self.state.serving_pods("app"))', 1))
        measures.append(Measure("requests", failing, -1, f'"app"{needs}'))
    return measures


def feature_measures(application):
    """Return the measures that only the application's feature makes useful. They come first."""
    if application.feature == AUTOSCALER.name:
        replicas = 'self.state.get("Deployment", "app").spec.replicas'
        return [Measure("most replicas", replicas, -1)]
    if application.feature == JOB_OUTCOME.name:
        failed = 'len(jobs_with(self.state, "FailureTarget", "Failed"))'
        return [
            Measure("failed Jobs", failed, -1, is_final=True),
            Measure("unfinished Jobs", "len(unfinished_jobs(self.state))", -1),
        ]
    return []


def write_test(application, claim_source, folder, **options):
    """Write a pytest file and its manifest into a folder. Return the file."""
    lines = (f"    {name} = {value!r}" for name, value in (application.options | options).items())
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "app.yaml").write_text(manifest_text(application))
    path = folder / f"test_{folder.name.replace('-', '_')}.py"
    path.write_text(application.test_source("\n".join(lines), claim_source))
    return path


def manifest_text(application):
    return "---\n".join(
        yaml.safe_dump(each, default_flow_style=None, sort_keys=False, width=100)
        for each in application.objects
    )


_FOLDER = tempfile.TemporaryDirectory(prefix="oracle-")


def load_test(application, claim_source, **options):
    """Return the module of a test. It has a file, because wavetank reads a machine's source."""
    folder = Path(tempfile.mkdtemp(dir=_FOLDER.name))
    return load_module(write_test(application, claim_source, folder, **options))


def load_module(path):
    spec = spec_from_file_location(path.stem, path)
    modules[path.stem] = module = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def replay(application, claim_source, sample):
    """Return the run if wavetank's own check of the claim fails in it, and otherwise None."""
    run = SampledRun(application, sample)
    try:
        run.play(load_test(application, claim_source).Generated)
    except Unusable:
        return None
    except AssertionError as error:
        if run.machine._wavetank.running != "claim":
            raise
        run.log.append(f"violated: {' '.join(str(error).split())[:200] or 'the assertion fails'}")
        return run
    return None


def find_claims(application, samples=SAMPLES):
    """Return a few claims, each about another measure, that hold unless something goes wrong."""
    random, measures = Random(f"claims {application.seed}"), measures_of(application)
    measures = [*feature_measures(application), *random.sample(measures, len(measures))]
    drawn = [draw_sample(application, number) for number in range(samples)]
    runs = list(_measured_runs(application, measures, [*undisturbed_samples(application), *drawn]))
    claims = []
    for measure in measures if runs else ():
        series = [(sample, by_measure[measure]) for sample, by_measure in runs]
        claim = _claim_near_worst(random, measure, series, application.kind == "CronJob")
        if claim and _is_kept(application, claim):
            claims.append(claim)
        if len(claims) == CLAIMS_PER_APPLICATION:
            break
    return claims


def undisturbed_samples(application):
    """Return the runs in which a claim must hold. With a feature, the slowest is one of them."""
    shortest = Sample({key: least for key, (least, _) in application.ranges.items()}, ())
    upper_ends = {key: most for key, (_, most) in application.ranges.items()}
    longest = Sample(upper_ends, (), creation=MAX_CREATION_SECONDS, probe_phase="late")
    return [shortest, longest] if application.feature else [shortest]


def _is_kept(application, claim):
    """Return whether the witness violates the claim and, with a feature, needs its disturbances."""
    if not replay(application, claim.source, claim.witness):
        return False
    undisturbed = replace(claim.witness, events=())
    return not (application.feature and replay(application, claim.source, undisturbed))


def _measured_runs(application, measures, samples):
    """Yield each usable sample, with each measure's changes as (time, signed value).

    There are none if the first is unusable.
    """
    module = load_test(application, "")
    functions = {each: eval(f"lambda self: {each.expression}", vars(module)) for each in measures}
    changes = {}

    class Measuring(module.Generated):
        manifests = str(Path(module.__file__).with_name("app.yaml"))

        @invariant()
        def measure(self):
            for measure, function in functions.items():
                value, own = measure.sign * function(self), changes.setdefault(measure, [])
                if not own or own[-1][1] != value:
                    own.append((self.state.clock, value))

    for sample in samples:
        run, changes = SampledRun(application, sample), {}
        try:
            run.play(Measuring)
        except Unusable:
            if sample is samples[0]:
                return
            continue
        end = run.machine.state.clock
        yield run.sample, {each: [*own, (end, own[-1][1])] for each, own in changes.items()}


def longest_below(changes, bound):
    """Return the most seconds in a row with a value below the bound, or None if there is none."""
    longest = since = None
    for clock, value in changes:
        if value < bound and since is None:
            since = clock
        if since is not None:
            longest = max(longest or 0, clock - since)
        if value >= bound:
            since = None
    return longest


def _claim_near_worst(random, measure, series, is_periodic):
    """Bound the measure just short of its extreme, or give a bound a deadline that is too short.

    The claim must hold in the runs without a disturbance.
    """
    plain = [changes for sample, changes in series if not sample.events]
    series = [(sample, changes) for sample, changes in series if sample.events]
    values = sorted({value for _, changes in series for _, value in changes})
    final_value = min(changes[-1][1] for changes in plain)
    bounds = [each for each in values[1:] if is_periodic or each <= final_value]
    candidates = []
    for bound in bounds:
        lengths = [(longest_below(changes, bound), sample) for sample, changes in series]
        lengths = [each for each in lengths if each[0] is not None]
        longest, witness = max(lengths, key=lambda each: each[0])
        plain_lengths = (longest_below(changes, bound) for changes in plain)
        unharmed = max((each for each in plain_lengths if each is not None), default=None)
        if measure.is_final and unharmed is not None:
            continue
        is_rare = len(lengths) <= len(series) // 4
        needs_no_deadline = measure.is_final or not longest
        if unharmed is None and (needs_no_deadline or (is_rare and random.random() < 0.7)):
            within, violations = None, len(lengths)
        else:
            within = longest - 1 - int(longest * random.choice(MARGINS))
            violations = sum(length > within for length, _ in lengths)
        if within is None or within >= (unharmed or 0):
            source = measure.claim(measure.sign * bound, within)
            worst = f"false for {longest} s"
            candidates.append(Claim(measure.name, source, worst, violations, witness))
    return random.choice((candidates[0], *candidates)) if candidates else None
