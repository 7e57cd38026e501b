"""Variations: named changes that apply to the cluster of any subject.

A subject brings together what one component needs. Variations then add what it did not foresee: a
sidecar in a Job's pods, a hostname label that is not the node's name, a field at its int32 limit.
"""
