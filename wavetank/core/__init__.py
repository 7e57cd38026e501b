"""What every use of wavetank needs: the registry of models, runs, traces and extensions.

``runs`` steps a model and checks the invariants, ``traces`` saves and replays a run, and ``models``
registers the models that ``extensions`` add to. ``variants`` and ``defects`` are the catalogues of
configurations and of injectable bugs. The folders below these each serve one concept, such as
``interrupts``, ``secrets``, ``files`` and ``output``.

May import: ``model`` and ``invariants``. The registry names a model's view and its generator as
``module:name``, and loads them on demand.
"""
