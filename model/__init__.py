"""The system model: pure values and functions, with no I/O, clock or randomness."""

if __name__ == "model":  # imported from a clone: replace this copy by an alias
    import sys
    from importlib import import_module

    del sys.modules[__name__]
    import_module("wavetank")
    import_module(__name__)
