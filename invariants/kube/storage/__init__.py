"""Invariants of PersistentVolumes, their PVCs and their attachments."""
