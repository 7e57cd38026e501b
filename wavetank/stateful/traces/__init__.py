"""A machine's failure as a trace, and the replay of such a trace on the machine."""
