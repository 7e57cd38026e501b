"""Makes a procedure, and each of its clients, a process of its own.

``procedure.py`` starts and ends the first, and ``processes.py`` switches between them. The other
modules patch what a process has of its own: its ``identity``, ``signals``, ``exit_handlers`` and
``resources``. ``killed_code.py`` keeps a process that is killed from running any further line.
"""
