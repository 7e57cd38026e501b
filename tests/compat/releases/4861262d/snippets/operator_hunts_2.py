# cloud.py
from wavetank import mock_exec, mock_http


@mock_http("storage.example.test")  # or NAME.NAMESPACE.svc, NAME.NAMESPACE.pod
def storage(request, state):
    if request.method == "POST":
        state.setdefault("buckets", []).append(request.json())
    return 200, state.get("buckets", [])


@mock_exec("db-*")
def database(request, state):
    return "accepting connections"  # or (exit_code, stdout, stderr)
