"""Runs real operators against the simulator, in one process and event loop, on simulated time."""
