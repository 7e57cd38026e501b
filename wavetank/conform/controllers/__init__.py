"""Conformance of single controller decisions. There is one module per kind of recording."""
