def section(trace, title="Inside the test"):
    """Return the text of one section of a trace's explanation, or ""."""
    return "\n".join(line for e in trace.explanation if e.title == title for line in e.lines)


def line_of(trace):
    """Return the source of the rule's line at which the last injection happened."""
    return trace.machine.calls[-1].inside[-1].source[0].split(": ", 1)[1]
