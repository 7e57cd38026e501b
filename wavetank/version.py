"""Which wavetank this is.

In a module of its own: in the folder that holds an editable clone, Python takes the clone itself
for the package ``wavetank``, finds all modules in it, and never runs the package's own lines.
"""

__version__ = "0.2.0"
