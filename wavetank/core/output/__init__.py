"""Text for a terminal or a log: reports, progress, and the escaping of users' text."""
