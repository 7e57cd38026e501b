"""The version of wavetank.

It has its own module because, in the folder that contains an editable clone, Python takes the clone
for a namespace package ``wavetank`` and never runs ``wavetank/__init__.py``.
"""

__version__ = "0.14.0.dev0"
