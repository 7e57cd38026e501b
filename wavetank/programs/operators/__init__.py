"""Tests real operators: Python ones in a sandbox on simulated time, and others as processes."""
