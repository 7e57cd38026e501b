"""Backward compatibility with earlier releases: deprecated import paths and names.

The paths are listed in ``aliases.txt``. Other packages import only the tables and warnings, and
``in_process/`` (operators without a sandbox) from two deprecated methods.
"""
