"""Mocks of a storage API and of a command in pods, for buckets.py."""

from wavetank import mock_exec, mock_http


@mock_http("storage.example.test")
def storage(request, state):
    buckets = state.setdefault("buckets", [])
    if request.method == "POST":
        buckets.append(request.json())
        return 201, buckets[-1]
    return buckets


@mock_exec("db-*")
def database(request, state):
    if request.command == ("pg_isready",):
        return "accepting connections\n"
    return 127, "", "command not found\n"
