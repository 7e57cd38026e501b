"""Systematic search: every single disturbance of a cluster, then every pair.

A *timeline* is a few disturbances (faults, user operations and a machine's own rules) under the
fair schedule. Each stays in place until its effects have played out, which random steps rarely do.

Unlike sampling, an enumeration can also say what it covered.
"""
