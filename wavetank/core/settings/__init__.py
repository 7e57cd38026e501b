"""Settings of a command or of pytest that apply to everything that it runs."""
