from wavetank.model.apiserver.http import HttpRequest, HttpResponse, serve
from wavetank.model.program import begin

running = begin(serve, HttpRequest("GET", "/api/v1/namespaces/default/pods", "limit=10"), 0)
running.asked  # Range(key='/registry/pods/default/', ...): etcd's answer goes in with resume()
