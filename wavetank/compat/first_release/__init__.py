"""Adapters for the traces and programs of the first release, 07ac9cd9.

The adapters are not imported until such a trace is read or such a program is run.
"""
