"""Conformance of single components. In a scene, one program runs against a scripted API server."""
