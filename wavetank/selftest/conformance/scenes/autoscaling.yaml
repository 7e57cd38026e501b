# HorizontalPodAutoscalers, reconciled every 15 seconds. T+15 in a line is the time of its reconcile.
autoscaler:
  twice as many at most: |
    Deployment web replicas=1; Scaler h queueeach=1 between=1:20 load=queue:50; look
    look
    look
    look
    look
  the highest of five minutes: |
    Deployment web replicas=6; Scaler h queueeach=1 between=2:20 load=queue:4; look
    Scaler h load=queue:5; look
    Scaler h load=queue:1; jump 262
    jump 15
    jump 15
    jump 15
    jump 15
  five minutes of a behavior that names no window: |
    Deployment web replicas=6; Scaler h queueeach=1 up=Max:0 adds=Pods:4:15 down=Max removes=Percent:100:15 load=queue:4; look
    jump 292
    jump 15
  out of bounds: |
    Deployment web replicas=9; Scaler h queueeach=1 between=2:8 load=queue:8; look
    look
    Deployment web replicas=1; look
    Deployment web replicas=0; look
    Deployment web replicas=2; look
  at the bounds: |
    Deployment web replicas=4; Scaler h queueeach=1 between=2:8 load=queue:9; look
    Scaler h freely load=queue:2; look
    Scaler h load=queue:1; look
    Scaler h load=queue:8; look
    Scaler h load=queue:20; look
  a policy ends at the bound: |
    Deployment web replicas=4; Scaler h queueeach=1 between=2:8 up=Max:0 adds=Pods:4:15 down=Max:0 removes=Pods:6:15 load=queue:20; look
    Scaler h load=queue:1; look
  to none and back: |
    Deployment web replicas=1; web w1; Scaler h queue=2 between=0:9 freely load=queue:0; look
    delete Pod w1; look
    Scaler h load=queue:5; look
  no target: |
    Scaler h queueeach=1 load=queue:2; look
    Deployment web replicas=1; look
    refuse_write get web 500; look
    look
  a target of an unknown kind: |
    Scaler h queueeach=1 target=Nothing:web; look
  the target cannot be scaled: |
    Deployment web replicas=2; Scaler h queueeach=1 load=queue:2; look
    Scaler h load=queue:4; refuse_write update web 500; look
    Scaler h load=queue:2; look
  the status cannot be written: |
    Deployment web replicas=2; Scaler h queueeach=1 load=queue:3; refuse_write status h 500; look
    look
    delete Scaler h; look
  the target has changed meanwhile: |
    Deployment web replicas=2; Scaler h queueeach=1 load=queue:4; refuse_write update web 409; look
  two for the same pods: |
    Deployment web replicas=2; Scaler h{1..2} objecteach=web:1; look
    web w1; jump 20
  two for different pods: |
    Deployment web replicas=2; Deployment db replicas=1; web w1; Scaler h queueeach=1 load=queue:3;
    Scaler i target=Deployment:db objecteach=db:1; look
  windows: |
    Deployment web replicas=4; Scaler h queueeach=1 freely up=Max:30 down=Max:45 load=queue:8; look
    Scaler h load=queue:6; look
    Scaler h load=queue:9; look
    look
    Scaler h load=queue:2; look
    look
    look
  a longer window up: |
    Deployment web replicas=4; Scaler h queueeach=1 freely up=Max:46 down=Max:15 load=queue:2; look
    look
    Scaler h load=queue:9; look
    look
    look
    look
  periods up: |
    Deployment web replicas=4; Scaler h queueeach=1 up=Max:0 adds=Pods:3:29 adds=Percent:50:46 down=Max:0 removes=Pods:1:15 load=queue:90; look
    look
    look
    look
    Scaler h up=Min:0; look
    look
    Scaler h up=Disabled:0; look
  periods down: |
    Deployment web replicas=40; Scaler h queueeach=1 down=Max:0 removes=Pods:7:31 removes=Percent:25:44 up=Max:0 adds=Pods:1:15 load=queue:1; look
    look
    look
    look
    Scaler h down=Min:0; look
    look
    Scaler h down=Disabled:0; look
  up and down in one period: |
    Deployment web replicas=10; Scaler h queueeach=1 down=Max:0 removes=Pods:3:60 up=Max:0 adds=Pods:2:60 load=queue:1; look
    Scaler h load=queue:30; look
    Scaler h load=queue:1; look
    look
  a shared load: |
    Deployment web replicas=3 load=cpu:301m; web w{1..3}; Pod other app=db cpu=1 uses=cpu:5; Scaler h percent=cpu:50 freely; look
    Pod w3 ready=False:-100; look
    Pod w2 terminating; look
    Pod w1 ready=False:-100; look
    Pod w1 phase=Succeeded; look
  the tolerance: |
    Deployment web replicas=20; web w1 uses=hits:110; Scaler h pods=hits:100 freely; look
    Pod w1 uses=hits:90; look
    Pod w1 uses=hits:111; look
    Pod w1 uses=hits:89; look
  pods that start: |
    Deployment web replicas=2; web w1 uses=cpu:50m; web w2 uses=cpu:52m; Scaler h average=cpu:50m; look
    Pod w2 started=-284 ready=True:-14; look
    Pod w2 started=-284 ready=True:-15; look
    Pod w2 started=-284 ready=False:-100; look
    Pod w2 started=-285 ready=True:+0; look
    Pod w2 started=-400 ready=False:-371; look
    Pod w2 started=-400 ready=False:-370; look
    Pod w2 started=-400 ready=True:-399; look
  pods that have told nothing: |
    Deployment web replicas=3; web w1 uses=cpu:50m uses=memory:50; Pod w{2..3} app=web cpu=100m memory=100 uses=cpu:#0m uses=memory:#0;
    Pod w2 started=-900; Pod w3 phase=Running ready=True:-900; Scaler h percent=cpu:50 percent=memory:50; look
  a metric of pods that is called cpu: |
    Deployment web replicas=1; web w1 uses=cpu:3; Pod w1 started=-5 ready=False:-5; Scaler h pods=cpu:1; look
  pods without a metric: |
    Deployment web replicas=4; web w{1..4}; Pod w{1..2} uses=cpu:0m; Scaler h percent=cpu:200 freely; look
    Deployment web replicas=4; Pod w{1..2} uses=cpu:2m; look
    Deployment web replicas=4; Pod w{1..2} uses=cpu:21m; Scaler h percent=cpu:80; look
    Deployment web replicas=4; Pod w{1..2} uses=cpu:22m; look
    Deployment web replicas=4; Pod w{1..2} uses=cpu:80m; look
    Deployment web replicas=4; Pod w{1..2} uses=cpu:100m; look
    Deployment web replicas=4; Pod w{1..2} uses=cpu:201m; look
  a guess never turns the direction: |
    Deployment web replicas=1; web w{1..4}; Pod w{1..3} uses=hits:1m; Scaler h pods=hits:10m freely; look
    Deployment web replicas=20; Pod w{1..3} uses=hits:20m; look
    Deployment web replicas=4; Pod w{1..3} uses=hits:10m; look
    Deployment web replicas=4; Pod w{1..3} uses=hits:21m; look
  pods that are pending: |
    Deployment web replicas=2; web w{1..2}; Pod w1 uses=hits:10m; Pod w2 phase=Pending; Scaler h pods=hits:10m freely; look
    Pod w1 uses=hits:31m; look
    Pod w1 uses=hits:5m; look
    Pod w1 phase=Failed; look
  requests: |
    Deployment web replicas=1; web w1 uses=cpu:300m second=cpu:200m; Scaler h percent=cpu:50 freely; look
    Scaler h container=50; look
    Scaler h percent=cpu:50; Pod w1 init=300m; look
    Pod w1 sidecar; look
    web w2 second=memory:1; look
  requests of nothing: |
    Deployment web replicas=2; web w1 uses=cpu:300m; Pod w1 cpu=0; Scaler h percent=cpu:50 freely; look
  a pod that starts holds growth back: |
    Deployment web replicas=3; web w{1..2} uses=cpu:80m; Pod w2 started=-5 ready=False:-5; Scaler h average=cpu:50m; look
    Pod w2 timeless started=-900; look
  requests of the pod as a whole: |
    Deployment web replicas=1; web w1 uses=cpu:200m uses=memory:50 whole=cpu:400m; Scaler h percent=cpu:50 percent=memory:50 container=200; look
  memory to the percent: |
    Deployment web replicas=1; web w1 uses=memory:100; Scaler h percent=memory:50; look
  shared among none, and one: |
    Deployment web replicas=1; Scaler h queueeach=100 load=queue:105 between=0:9 freely; look
  a higher recommendation is recent: |
    Deployment web replicas=1; Scaler h queueeach=1 load=queue:9 between=1:4; look
    Scaler h load=queue:5; look
  a percentage of many: |
    Deployment web replicas=200; Scaler h queueeach=1 between=1:900 load=queue:900 up=Max:0 adds=Percent:100:15 down=Max:0 removes=Pods:1:15; look
  no pods: |
    Deployment web replicas=2 load=cpu:1; Scaler h percent=cpu:50; look
    Scaler h queue=1 load=queue:5 freely; look
  the metric of an object: |
    Deployment web replicas=4 load=hits:21; web w{1..4}; Pod w3 ready=False:-5; Pod w4 phase=Failed; Scaler h object=web:20 freely; look
    Deployment web load=hits:61; look
    Scaler h objecteach=web:8; look
    Scaler h objecteach=web:20; look
    Scaler h object=other:20; look
  shared among the pods that there are: |
    Deployment web replicas=4 has=2; Scaler h queueeach=10 load=queue:21 freely; look
  one of several metrics fails: |
    Deployment web replicas=4; web w1; Scaler h pods=hits:1 queueeach=1 object=web:1 load=queue:2 freely; look
    Scaler h load=queue:4; look
    Scaler h load=queue:6; look
    Pod w1 uses=hits:2; Scaler h load=queue:8; look
    Deployment web load=hits:3; Scaler h load=queue:1; look
    Scaler h unload=queue; look
  metrics without a target: |
    Deployment web replicas=1 load=cpu:1; web w1; Scaler h aimless=Resource:resource:cpu load=queue:1; look
    Scaler h aimless=External:external; look
    Scaler h aimless=Other:other; look
  it flaps without a window: |
    Deployment web replicas=1 load=cpu:160m; web w1; Scaler h percent=cpu:120 between=1:3 up=Min:0 adds=Pods:1:60 down=Min:0 removes=Pods:1:60; look
    web w2; Pod w2 started=+0 ready=True:+0; look
    delete Pod w2; look
    web w3; Pod w3 started=+0 ready=True:+0; look
    delete Pod w3; look
