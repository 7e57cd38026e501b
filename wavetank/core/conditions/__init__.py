"""Condition coverage of the model: feedback for the search that is finer than branch coverage.

A small bug changes one operand or boundary, and branch coverage saturates long before those are
reached.

The goals are both outcomes of each condition, the boundaries of each comparison, and collections
with none, one and several members. A hunt also counts the combinations of a cluster's features,
disturbances and phases.
"""
