"""Validation of what manifests and HTTP clients send, beyond what every write gets.

The model's own clients only copy validated templates, so a search does not pay for these rules.
``field_constraints`` has the constraints on single fields, and ``pods``, ``devices`` and
``other_kinds`` the rules that relate several. ``apply_constraints`` applies them. ``wavetank
conform validation`` compares the result with a real API server.
"""
