durations = {
    "web": {"startup": (5, 60), "shutdown": 10},
    "report": {"run": 1200},
    "endpoints": 5,
}
