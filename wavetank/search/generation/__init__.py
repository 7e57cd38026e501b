"""Cluster generation: builds small Kubernetes clusters from named choices.

Hunts, the seed corpus and ``wavetank.strategies`` all use this code. They differ only in where the
choices come from: a seeded random generator, a stored recipe or Hypothesis.

Each cluster combines a *subject*, such as ``preemption``, with *variations*, such as sidecars.
"""
