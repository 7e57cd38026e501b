"""Kubernetes API types as immutable values, with their encoding, defaulting and validation.

Every struct is an ``ApiStruct``. Its ``rest`` holds as JSON the fields that Kubernetes allows there
but the model does not interpret, so decoding and encoding lose nothing.
"""
