"""Leaves out the phases of ``check`` whose results a test does not read."""

from wavetank.checks import runner
from wavetank.checks.answer_findings import OPERATIONS
from wavetank.engine.answers import Question
from wavetank.engine.questions import ServiceSurvey
from wavetank.manifests.inventory.cascades import has_load_or_need

FIX_TRIALS = "try_fixes"
HUNT = "hunt"
ROUTINES = "simulate_operations"
"""Without this phase the cluster does not start, so no pairs or questions are played either."""
UPGRADE = "simulate_upgrade"
QUESTIONS = "answer_questions"
"""Even with ``--no-questions``, this phase plays each rollout for ``rollout-drops-requests``."""


def leave_out(monkeypatch, *phases):
    for phase in phases:
        monkeypatch.setattr(runner._CheckRun, phase, lambda *_: None)


def ask_only(monkeypatch, *wanted):
    """Leave out the other columns of the table, unless any of them could show a cascade."""

    def survey(manifests, config, services, questions):
        if not any(map(has_load_or_need, manifests.objects)):
            questions = [each for each in questions if each in wanted]
        return ServiceSurvey(manifests, config, services, questions)

    monkeypatch.setattr(runner, "ServiceSurvey", survey)


def ask_only_for_findings(monkeypatch):
    """Leave out the columns from which no finding is derived without ``--base``."""
    ask_only(monkeypatch, Question.ROLLOUT, *OPERATIONS)
