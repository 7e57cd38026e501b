"""The problem in numbers, and the chain of those who decide it.

Rules of this folder: numpy, z3 and HiGHS are imported here alone, and the folder only when first
fit has failed. No placement is believed before the checker has taken it, and no refutation rests on
floating point.
"""
