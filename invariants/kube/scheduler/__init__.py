"""Invariants of the scheduler: placement, binding, the queue, preemption and topology spread."""
