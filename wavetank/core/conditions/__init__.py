"""Condition coverage of the model: feedback for the search that is finer than branch coverage.

A small bug changes one operand or boundary, and branch coverage saturates long before those are
reached.
"""
