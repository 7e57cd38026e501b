# CronJobs. A story says that the last time is long ago; a Job's name tells which one was found.
# The days on which clocks are changed are those of 2026.
kinds: [CronJob, Job]
words:
  cron: "create CronJob $1 spec.schedule=$2 spec.jobTemplate.spec={backoffLimit: 0, template: {spec: {nodeName: n, terminationGracePeriodSeconds: 0, restartPolicy: Never, containers: [{name: c, image: c}]}}}"
  idle: spec.jobTemplate.spec.suspend=true
  since: patch CronJob/status $1 status.lastScheduleTime=$2
  long: since($1, "2024-06-10T00:00:00Z")
  due: cron($1, $2) idle spec.timeZone=$3; long($1)
  tick: cron(t, "0 0 1 1 *")
  month: patch CronJob t spec.schedule="0 0 1 $1 *"; touch
  ends: patch Pod/status $1 live status.phase=$2
  policy: spec.concurrencyPolicy=$1
  keeps: spec.successfulJobsHistoryLimit=$1 spec.failedJobsHistoryLimit=$2
  touch: patch CronJob t metadata.labels.at=rROUND
  sleeps: patch CronJob t spec.suspend=$1
  drop: delete Job all propagationPolicy=Background
stories:
  fields: due(a, "7 3 * * *"); due(b, "5/20 1 * * *"); due(c, "5-30/20 1 * * *"); due(d, "0 3-21/6 1 * *")
  fields-2: due(a, "58-59 23 * * *"); due(b, "* 23 1 * *"); due(c, "0 * 1 1 *"); due(d, "10,40 1 * * SUN-tue")
  days: due(a, "0 0 13 * mon"); due(b, "0 0 22 * mon"); due(c, "0 0 */2 * mon"); due(d, "0 0 */1 * mon")
  days-2: due(a, "0 0 ? * 2"); due(b, "0 0 5 * */2"); due(c, "0 0 5,* * 1"); due(d, "0 0 5 * ?")
  days-3: due(a, "0 0 31 2 *"); due(b, "0 0 1 */6 *"); due(c, "0 0 1 2/3 *"); due(d, "0 0 31 JAN *")
  words: due(a, "@yearly"); due(b, "@annually"); due(c, "@monthly"); due(d, "@weekly")
  words-2: due(a, "@daily"); due(b, "@midnight"); due(c, "@every 1000h30m"); due(d, "@every 999.5h")
  words-3: due(a, "@every 1234567s"); due(b, "@every 7654321000ms")
  uneven: due(a, "0,1 0 1 * *"); due(b, "0 1,2 1 1 *"); due(c, "0 0 1,2 * *"); due(d, "0 0 1 1,7 *")
  uneven-2: due(a, "0 0 1 6,7,12 *"); due(b, "0 0 * * 1-3")
  fixed: due(a, "0 0 1 * *", Asia/Kolkata); due(b, "0 0 1 * *", Asia/Kathmandu); due(c, "0 0 1 * *", Pacific/Marquesas); due(d, "0 0 1 * *", Pacific/Kiritimati)
  fixed-2: due(a, "0 0 1 * *", America/Bogota); due(b, "0 0 1 * *", Etc/UTC)
  berlin: due(a, "59 1 29 3 *", Europe/Berlin); due(b, "0 2 29 3 *", Europe/Berlin); due(c, "0 3 29 3 *", Europe/Berlin); due(d, "0 0 30 3 *", Europe/Berlin)
  berlin-2: due(a, "59 1 25 10 *", Europe/Berlin); due(b, "0 2 25 10 *", Europe/Berlin); due(c, "0 3 25 10 *", Europe/Berlin); due(d, "0 0 26 10 *", Europe/Berlin)
  new-york: due(a, "59 1 8 3 *", America/New_York); due(b, "0 3 8 3 *", America/New_York); due(c, "0 1 1 11 *", America/New_York); due(d, "0 2 1 11 *", America/New_York)
  sydney: due(a, "0 2 5 4 *", Australia/Sydney); due(b, "0 3 5 4 *", Australia/Sydney); due(c, "59 1 4 10 *", Australia/Sydney); due(d, "0 3 4 10 *", Australia/Sydney)
  sydney-2: due(a, "0 0 1 1 *", Australia/Sydney)
  lord-howe: due(a, "0 0 1 1 *", Australia/Lord_Howe); due(b, "0 12 1 7 *", Australia/Lord_Howe)
  santiago: due(a, "0 12 5 9 *", America/Santiago)
  midnight: due(b, "0 1 6 9 *", America/Santiago); due(c, "0 0 5 4 *", America/Santiago)
  chatham: due(a, "44 2 27 9 *", Pacific/Chatham); due(b, "0 5 27 9 *", Pacific/Chatham)
  nuuk: due(a, "59 22 28 3 *", America/Nuuk); due(b, "0 0 29 3 *", America/Nuuk)
  dublin: due(a, "0 2 29 3 *", Europe/Dublin); due(b, "0 2 25 10 *", Europe/Dublin)
  every: cron(t, "@every 1h") idle; since(t, NOW-3586) |
  every-third: cron(t, "@every 1h") idle; since(t, NOW-10786) |
  every-just-now: cron(a, "@every 1h") idle; since(a, NOW-3600); cron(b, "@every 1h") idle; since(b, NOW-7200); cron(c, "@every 1h") idle; since(c, NOW-10800)
  to-come: cron(t, "@every 1s") idle spec.suspend=true; since(t, NOW+600); sleeps(false)
  deadline: cron(a, "0 0 1 1 *") idle spec.startingDeadlineSeconds=600; long(a); cron(b, "0 0 1 1 *") idle spec.startingDeadlineSeconds=40000000; long(b); cron(c, "* * * * *") spec.startingDeadlineSeconds=0; long(c) | | | | | |
  suspended: tick idle spec.suspend=true; long(t) | sleeps(false) | sleeps(true); drop
  deleted: tick idle metadata.finalizers=[example.com/f]; delete CronJob t; long(t)
  new-schedule: tick idle; long(t) | patch CronJob t spec.schedule="0 0 1 2 *"
  allow: tick idle; long(t) | month(2)
  forbid: tick idle policy(Forbid); long(t) | month(2) | drop
  replace: tick idle policy(Replace); long(t) | month(2)
  replace-refused: tick idle policy(Replace); long(t) | refuse_write Job delete times=2; month(2)
  started: tick idle; long(t) | long(t)
  forgotten: tick idle; long(t) | long(t) status.active=null
  name-taken: tick idle; long(t) | patch Job all metadata.ownerReferences=null; long(t) status.active=null
  name-of-another: 'tick idle; long(t); create ConfigMap m | patch Job all metadata.ownerReferences=[{apiVersion: v1, kind: ConfigMap, name: m, uid: uid of ConfigMap m, controller: true}]; long(t) status.active=null'
  namesake: 'tick idle; create Job j spec={suspend: true, template: {spec: {restartPolicy: Never, containers: [{name: c, image: c}]}}}; patch CronJob/status t status.active=[{kind: Job, namespace: STORY, name: j, uid: other}]'
  stale: hold Job; tick idle policy(Forbid); long(t) | month(2) | release Job
  look-refused: tick idle; long(t) | refuse_write Job get times=2; drop
  create-refused: refuse_write Job create times=2; tick idle; long(t)
  status-refused: refuse_write CronJob/status update times=2; tick idle; long(t)
  ended-forgotten: {kinds: &pods [CronJob, Job, Pod], rounds: "tick; long(t) | ends(all, Succeeded) | long(t)"}
  successes: {kinds: *pods, rounds: "tick keeps(1, 0); month(2); long(t) | ends(all, Succeeded) | month(1); long(t) | ends(all, Succeeded) | drop"}
  failures: {kinds: *pods, rounds: "tick keeps(0, 3); long(t) | month(2) | ends(all, Failed) | refuse_write Job delete times=1; patch CronJob t keeps(0, 1); patch CronJob t metadata.labels.a=b"}
  leaving-counts: {kinds: *pods, rounds: "tick; long(t) | month(2) | ends(all, Succeeded) | patch Job 1 metadata.finalizers=[example.com/f]; delete Job 1 propagationPolicy=Background; patch CronJob t keeps(1, 1)"}
  gone: tick idle; long(t) | delete CronJob t
  one-of-two: cron(t, "0 0 1,2 1 *") idle; since(t, "2026-01-01T12:00:00Z")
  second-sunday: due(a, "0 3 8 3 *", America/New_York)
  first-of-summer: due(a, "0 3 4 10 *", Australia/Sydney)
  first-of-winter: due(a, "0 3 25 10 *", Europe/Berlin)
  clearing-refused: {kinds: *pods, rounds: "tick; long(t) | ends(all, Failed) | refuse_write Job delete times=1; patch CronJob t keeps(0, 0)"}
