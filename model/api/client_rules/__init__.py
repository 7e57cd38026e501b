"""Validation of what manifests and HTTP clients send, beyond what every write gets.

The model's own clients only copy validated templates, so a search does not pay for these rules.
``table`` has the constraints on single fields, and ``pods``, ``devices`` and ``others`` the rules
that relate several. ``walk`` applies them. ``wavetank conform validation`` compares the result with
a real API server.
"""
