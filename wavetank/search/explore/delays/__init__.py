"""Delay-bounded search of a cluster: every schedule that deviates at most N times from a fair one.

Emmi, Qadeer and Rakamaric, "Delay-bounded scheduling", POPL 2011. The number of schedules is
polynomial in the length of the run, so the search reaches converged clusters, which a breadth-first
search of all interleavings does not.

``scheduler`` defines the deterministic schedule, ``deviations`` what may happen instead of each of
its steps, ``search`` enumerates the schedules, and ``counterexample`` shortens a failing one.
"""
