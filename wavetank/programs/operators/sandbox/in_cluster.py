"""Lets an operator that expects to run in a pod find the simulated API server."""

from __future__ import annotations

import builtins
import io
import os
import sys
from importlib.machinery import ModuleSpec, PathFinder
from typing import Any

from wavetank.programs.operators.sandbox.network import HOST, PORT

_NAMESPACE_FILE = "/run/secrets/kubernetes.io/serviceaccount/namespace"


class _InClusterImportHook:
    """Makes ``load_incluster_config()`` of the official clients select the simulator."""

    def find_spec(self, name: str, path: Any, target: Any = None) -> ModuleSpec | None:
        package, _, rest = name.partition(".")
        if package not in ("kubernetes", "kubernetes_asyncio") or rest != "config.incluster_config":
            return None
        spec = PathFinder.find_spec(name, path)
        if spec is None:
            return None
        loader: Any = spec.loader
        execute = loader.exec_module

        def exec_module(module: Any) -> None:
            def load_and_set(_: Any, client_configuration: Any = None) -> None:
                configuration = client_configuration or type.__call__(module.Configuration)
                configuration.host = f"http://{HOST}:{PORT}"
                if client_configuration is None:
                    module.Configuration.set_default(configuration)

            execute(module)
            module.InClusterConfigLoader.load_and_set = load_and_set

        loader.exec_module = exec_module
        return spec


def install_in_cluster_configuration(namespace_file: str) -> None:
    """Patch this process. ``namespace_file`` stands in for that of the service account."""
    real_open = builtins.open

    def open_file(file: Any, *arguments: Any, **options: Any) -> Any:
        is_namespace = isinstance(file, str | os.PathLike) and str(file).endswith(_NAMESPACE_FILE)
        return real_open(namespace_file if is_namespace else file, *arguments, **options)

    class Open:
        """Like the built-in function, it is not bound when stored as a class attribute."""

        __call__ = staticmethod(open_file)

    vars(builtins)["open"] = vars(io)["open"] = Open()
    sys.meta_path.insert(0, _InClusterImportHook())
