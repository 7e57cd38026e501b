"""Invariants of Jobs and CronJobs."""
