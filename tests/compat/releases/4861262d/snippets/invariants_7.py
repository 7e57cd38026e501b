# writers.py
from wavetank import ApiEvent, history


@history("kube", start=0, sees=(ApiEvent,), by=("scheduler",), of=("Deployment",))
def the_scheduler_writes_no_deployment(memory, event):
    yield f"{event.by} wrote {event.key}"
    return memory
