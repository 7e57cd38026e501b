"""The base of the request handlers of wavetank's threaded HTTP servers."""

from __future__ import annotations

from http.server import BaseHTTPRequestHandler
from typing import Any


class QuietRequestHandler(BaseHTTPRequestHandler):
    """A handler that logs nothing. Every response gets the ``common_headers``."""

    common_headers: tuple[tuple[str, str], ...] = ()

    def log_message(self, format: str, *args: Any) -> None:
        """Log nothing."""

    def read_body(self) -> bytes:
        """Return the body of the request, whatever its size."""
        return self.rfile.read(int(self.headers.get("Content-Length", 0)))

    def respond(
        self, code: int, content_type: str = "text/plain", body: bytes | None = b""
    ) -> None:
        """Send a response. If ``body`` is None, send only the headers of a stream."""
        framing = ("Connection", "close") if body is None else ("Content-Length", str(len(body)))
        self.send_response(code)
        for name, value in (("Content-Type", content_type), framing, *self.common_headers):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body or b"")
