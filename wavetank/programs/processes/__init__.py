"""Child processes and their sockets, for every real program that wavetank runs.

``launcher`` starts a server such as etcd. ``process_group``, ``go_clock`` and ``isolation`` control
a program under test: its processes, its clock and its namespaces. ``listener`` and ``connection``
carry its requests to the simulated API server. Nothing here knows which program it runs.
"""
