"""Linearizability of histories, modelled and recorded."""
