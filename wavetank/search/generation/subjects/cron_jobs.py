"""Clusters around a CronJob: concurrency policies, history limits, schedules and time zones."""

from __future__ import annotations

from wavetank.invariants.kube.oracle.names import TTL_CONTROLLER
from wavetank.model.api.times import parse_time
from wavetank.model.cluster.edits import ObjectDeletion
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import HOLD_FINALIZER, ClusterDraft, Manifest, maybe_held
from wavetank.search.generation.nodes import add_nodes
from wavetank.search.generation.pods import plain_pod_spec
from wavetank.search.generation.subjects.jobs import job_pod_template

START_TIME = "2026-01-01T00:00:50Z"
"""The initial time, ten seconds before the first run of most schedules."""

FIRST_JOB_NAME = f"tick-{(parse_time(START_TIME) or 0) // 60 + 1}"
"""The name of the Job for that run."""


def _podless_job(**fields: int | str) -> Manifest:
    """Return the spec of a Job that needs no pod, and so completes at once."""
    return {"completions": 0, "template": {"spec": plain_pod_spec("work:1", "Never")}, **fields}


def _add_cron_job(choices: Choices, draft: ClusterDraft, spec: Manifest, job: Manifest) -> Manifest:
    """Add a CronJob with these fields, which users may suspend and whose Jobs they may delete."""
    job_metadata = {"labels": {"app": "tick"}, "annotations": {"example.com/team": "batch"}}
    spec = spec | {
        "jobTemplate": {
            "metadata": job_metadata if choices.flag("labelled") else None,
            "spec": job,
        },
        "startingDeadlineSeconds": choices.pick("deadline", None, None, None, 10, 30, 100),
        "suspend": choices.flag("suspend", 8),
        "successfulJobsHistoryLimit": choices.pick("successes", None, 0, 1, 1, 2),
        "failedJobsHistoryLimit": choices.pick("failures", None, 0, 2),
    }
    metadata = maybe_held(choices, "held", 8)
    draft.allow_patches(
        "CronJob", "default/tick", {"spec": {"suspend": True}}, {"spec": {"suspend": False}}
    )
    draft.extend("deletions", ObjectDeletion("Job", "default/*", "Background"))
    draft.emphasis["time"] = 4
    return draft.add("CronJob", "tick", metadata=metadata, spec=spec)


def _frequent_schedule(choices: Choices) -> Manifest:
    schedules = ("* * * * *",) * 4 + ("*/2 * * * *", "@every 90s", "@every 30s")
    return {
        "schedule": choices.pick("schedule", *schedules),
        "concurrencyPolicy": choices.pick("concurrency", "Allow", "Forbid", "Replace"),
    }


def cron_job(choices: Choices, draft: ClusterDraft) -> None:
    """A CronJob whose Jobs run pods, often for longer than its interval."""
    add_nodes(choices, draft, ("a",))
    cron_choices = choices.within("tick")
    # Made first, so that job_pod_template gets one of these longer run times.
    cron_choices.within("pod").pick("runs", None, 15, 75, 75)
    job = {
        "template": job_pod_template(cron_choices, draft, 0, 0, 1),
        "backoffLimit": 0,
        "ttlSecondsAfterFinished": cron_choices.pick("ttl", None, None, None, 0, 20),
    }
    if job["ttlSecondsAfterFinished"] is not None:
        draft.controllers.add(TTL_CONTROLLER)
    _add_cron_job(cron_choices, draft, _frequent_schedule(cron_choices), job)
    draft.settings["begins"] = START_TIME


def cron_job_history(choices: Choices, draft: ClusterDraft) -> None:
    """A CronJob whose Jobs wait until users let them complete or fail, in any order."""
    cron_choices = choices.within("tick")
    job = _podless_job(completions=1, parallelism=0, completionMode="Indexed")
    if cron_choices.flag("completes", 3):
        job = _podless_job()
    cron = _add_cron_job(cron_choices, draft, _frequent_schedule(cron_choices), job)
    match choices.pick("rival", None, None, None, "job", "namesake", "quota"):
        case "job":
            draft.add("Job", FIRST_JOB_NAME, spec=_podless_job())
        case "namesake":
            draft.add("CronJob", "tick", metadata={"namespace": "other"}, spec=cron["spec"])
        case "quota":
            draft.add("ResourceQuota", "quota", spec={"hard": {"count/jobs.batch": "1"}})
    draft.allow_patches(
        "Job",
        "default/*",
        {"spec": {"completions": 0}},
        {"spec": {"activeDeadlineSeconds": 1}},
        {"spec": {"suspend": True}},
        {"spec": {"suspend": False}},
        {"metadata": {"ownerReferences": None}},
        {"metadata": {"finalizers": [HOLD_FINALIZER]}},
        {"metadata": {"finalizers": None}},
    )
    draft.settings["begins"] = START_TIME


BOUNDARY_START_TIMES = {
    "newYear": "2026-12-31T23:59:40Z",
    "leapDay": "2028-02-28T23:59:40Z",
    "halfPast": "2026-06-14T18:29:40Z",
    "europeSpring": "2026-03-29T00:58:50Z",
    "europeAutumn": "2026-10-25T00:58:50Z",
    "americaSpring": "2026-03-08T06:58:50Z",
    "americaAutumn": "2026-11-01T05:58:50Z",
    "australiaSpring": "2026-10-03T15:58:50Z",
    "australiaAutumn": "2026-04-04T15:58:50Z",
}
"""Initial times, each shortly before a day begins or daylight saving time changes somewhere."""

SCHEDULES = (
    "0 * * * *",
    "@hourly",
    "@daily",
    "@weekly",
    "@monthly",
    "@yearly",
    "@every 1m30s",
    "0,1,5 * * * *",
    "0-4/2 0-3 * * *",
    "1/2 1,2 * * ?",
    "* 2 * * *",
    "* 1,3 * * sun",
    "* * 1,29 * mon",
    "* * */2 * 1-5",
    "* * 29 jan-mar *",
    "* * * jan,dec *",
    "0 0 31 2 *",
)

TIME_ZONES = ("Europe/Berlin", "America/New_York", "Australia/Sydney", "Asia/Kolkata", "Etc/UTC")


def cron_schedule(choices: Choices, draft: ClusterDraft) -> None:
    """A CronJob with any schedule and time zone, around midnight or a change of the clocks."""
    cron_choices = choices.within("tick")
    spec = {
        "schedule": cron_choices.pick("schedule", *SCHEDULES),
        "timeZone": cron_choices.pick("timeZone", None, *TIME_ZONES),
    }
    _add_cron_job(cron_choices, draft, spec, _podless_job())
    draft.settings["begins"] = choices.choose("plane.begins", BOUNDARY_START_TIMES)


SUBJECTS = (cron_job, cron_job_history, cron_schedule)
