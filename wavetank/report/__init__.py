"""Reports: terminal text, and a self-contained HTML page for each counterexample."""
