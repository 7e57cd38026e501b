"""Refinement: the executable model takes only steps of the proved systems.

Each file maps one component of the model to the abstract system of the proof of the same name. A
mapping only proposes abstract steps. Whether they are enabled and what they do is decided by the
proof's own actions, and the result is compared with the model. The abstraction functions are
ordinary Python, and are trusted.

Each abstract action has one definition: the z3 terms that are proved are also translated to Python
and executed.
"""
