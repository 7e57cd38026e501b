"""Hunts an operator that is a process, in any language, over a socket on 127.0.0.1."""
