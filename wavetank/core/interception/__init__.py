"""Reversible patches that put the standard library under a simulator's control.

The process of an operator installs them for good, and a test while its user's code runs. They
change the library's own functions and types where they can, so they also reach a name that was
bound earlier, and an object that was created earlier.

A program may keep a replacement, or an object that it has created, beyond the simulation. Neither
belongs to that simulation: each asks for the present one at each call, and is real without one.

An operator's process imports these modules, so they import only the standard library, time-machine
and each other.
"""
