"""Variants: small named configurations of each model that make rare behaviour frequent."""
