"""Fault-injection testing of a real three-member etcd cluster against etcd's guarantees.

The package runs the member processes behind a proxy that can partition them, drives them with
register, watch and lease clients, injects faults and records a history. It then checks the history,
and tries to reproduce any divergence between members in the model.
"""
