"""Keeping the programs of earlier releases working: deprecated import paths, names and adapters.

``aliases.txt`` lists former modules and names, and ``members.txt`` former attributes and keywords.
``imports`` applies them. The other modules adapt calls whose signature has changed.

May import: every package. No package imports this one; ``wavetank/__init__.py`` installs its hooks.
"""
