"""Reproductions of the defects in docs/reference/real-defects.md, without the simulator."""
