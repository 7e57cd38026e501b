"""Operational expectations for routine work: rollouts, node drains and Service traffic."""
