"""Shortens the searches of the machines that a test runs."""


def limit_search(monkeypatch, work):
    """Give this much work to the samples, and to each part of the core inside a call."""
    monkeypatch.setattr("wavetank.stateful.searches.budget.PROCEDURE_BUDGET", 2 * work)
    monkeypatch.setattr("wavetank.stateful.searches.budget.CALLS_BUDGET", 2 * work)
    monkeypatch.setattr("wavetank.stateful.searches.inside_calls.search.CORE_WORK", work)
