annotations:
  behaviour.wavetank.dev/web: "opens_after=45 ports=8080 memory=200Mi leaks=1Mi"
