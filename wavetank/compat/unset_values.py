"""The types that marked the defaults of a configuration up to 0.7.0. Its pickles name them."""

UnsetCount = int
UnsetApplyWith = str
