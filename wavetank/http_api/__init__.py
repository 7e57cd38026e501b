"""The Kubernetes API over HTTP, without I/O, for ``serve`` and for the ``api_url`` of a test.

``handler.py`` maps a request to a response or a watch stream, and ``wire.py`` reads and writes
HTTP/1.1. The other modules are what the handler needs: discovery, OpenAPI, tables, tokens, and
bodies in protobuf or YAML.

May import: ``core``, ``manifests`` and ``report``.
"""
