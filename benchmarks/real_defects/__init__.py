"""Reproductions of the defects in this folder's README.md, without the simulator."""
