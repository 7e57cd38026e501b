"""Gives each run, and each client, the modules of a process of its own.

All of them share one Python. So the mutable objects that modules hold stay where they are, and
their *contents* are saved and written back. No object is copied, and so none changes its identity.

A *holder* reads and writes the contents of one object. A *look* compares the holders with their
objects. A *twin* is a client's own lock or pool in place of one that a module has.

- ``fresh_runs.py``: when the state is restored for a run, and after a test.
- ``sharing.py``: the objects that clients share nevertheless.
- ``savepoints.py``: saves and restores contents.
- ``bodies.py``: keeps the loop of a client over a collection valid while others run.
- ``imports.py``: what an import changes during a test.
- ``kept.py``: what is never restored, such as the records of a mock server.
- ``packages.py``: the modules of the user's and of each library, and which of them have changed.
- ``discovery.py``, ``references.py``: find the objects.
- ``holders.py``, ``native_holders.py``, ``process_holders.py``: read and write each kind of object.
"""
