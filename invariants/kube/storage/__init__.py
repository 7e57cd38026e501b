"""Invariants of PersistentVolumes, their claims and their attachments."""
