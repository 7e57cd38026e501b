"""Backward compatibility with earlier releases: deprecated import paths and names."""
