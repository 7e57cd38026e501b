# Snapshots for the Job, CronJob and TTL controllers (notation: search/generation/snapshots.py).
.once: &once hold api-1; settle; stop

job_states:
  steps: 130
  settings: &job {controllers: [job-controller]}
  script: *once
  snapshot:
    # Starting, scaling and suspending
    - job indexed=2 foreign status.startTime=null template/decorated template/init template/sidecar
    - job completions=0
    - job podReplacementPolicy=Failed: [2*ready terminating]
    - job indexed=2 parallelism=1 podReplacementPolicy=Failed: [ready index=0 terminating, ready index=1 terminating, ready index=4 terminating]
    - job completions=1 status.succeeded=2: [ready duplicates]
    - job indexed=1 template/variable template/hostname=own template/subdomain=peers
    - job indexed=1 template/variable=JOB_COMPLETION_INDEX template/tracked
    - job lacks=Suspended lacks=FailureTarget lacks=Failed lacks=Complete: [ready]
    - job lacks=Suspended suspend=true foreign: [ready decorated]
    - job suspend=true condition=Suspended
    - job suspend=true completions=0 status.startTime=null
    - job suspend=true deleted: [ready]
    - job given-up
    - job activeDeadlineSeconds=0 status.startTime=null
    - job parallelism=2147483647 completions=1 backoffLimit=2147483647 activeDeadlineSeconds=2147483647
    - job indexed=0 per-index
    - job suspend=true status.startTime=null activeDeadlineSeconds=1
    - job suspend=true size=2 activeDeadlineSeconds=5: [ready, ready terminating]
    - job suspend=true: [succeeded]
    - job condition=Suspended activeDeadlineSeconds=2000
    - job condition=Suspended status.startTime=null parallelism=0
    - job parallelism=1: [ready, unready, pending]
    - job parallelism=3 status.succeeded=1: [ready]
    - job parallelism=3: [succeeded, ready terminating]
    - job size=3 status.succeeded=2: [2*ready]
    - job size=3 deleted: [ready]
    - job managedBy=example.com/other: [succeeded]
    - job managedBy=example.com/other completed: [succeeded]
    - job managedBy=kubernetes.io/job-controller
    # Counting and tracking
    - job size=4 uncounted-success=s1 uncounted-success=s2 uncounted-failure=f1: [succeeded name=s1, failed name=f1, failed untracked]
    - job uncounted-failure=f2: [succeeded name=f2 terminating]
    - job size=2: [succeeded terminating, ready orphan untracked decorated]
    - job parallelism=0: [ready app=other, failed orphan of-predecessor, ready orphan terminating, ready orphan of-operator]
    - job completed: [succeeded decorated]
    - job size=2 podReplacementPolicy=Failed: [ready terminating, failed terminating]
    - job podReplacementPolicy=Failed status.active=0 status.ready=0 status.terminating=0 status.uncountedTerminatedPods.failed=null: [ready terminating]
    # Backoff and limits
    - job size=3: [ready, failed=15, failed=30]
    - job size=3: [failed=5, succeeded=3]
    - job size=3: [failed=3, succeeded=5, failed=8]
    - job: [rejected age=2]
    - job: [failed stopped=3]
    - job: [failed second=3]
    - job: [ready terminating]
    - job backoffLimit=0 foreign: [succeeded terminating decorated]
    - job: [unready=4 status.phase=Failed]
    - job backoffLimit=1: [failed]
    - job backoffLimit=0 size=2: [failed, ready]
    - job backoffLimit=0 parallelism=2: [failed, succeeded]
    - job backoffLimit=3 size=2 template/restartPolicy=OnFailure: [unready restarts=1, at init-exit=1]
    - job backoffLimit=0 size=2 template/restartPolicy=OnFailure: [ready, succeeded restarts=2]
    - job backoffLimit=1: [ready restarts=2]
    - job activeDeadlineSeconds=1000 podReplacementPolicy=Failed: [ready]
    - job activeDeadlineSeconds=1003: [failed=1]
    - job activeDeadlineSeconds=5 condition=SuccessCriteriaMet status.succeeded=1
    - job condition=FailureTarget suspend=true: [succeeded]

job_policies:
  settings: *job
  script: *once
  snapshot:
    - job on-exit-1=FailJob backoffLimit=0 size=2: [failed, ready terminating]
    - job on-exit-1=FailJob: [rejected init-exit=1]
    - job on-exit-1=FailJob: [unready exit=1 terminating]
    - job on-exit-1=Ignore backoffLimit=0: [failed=2]
    - job on-exit-1=Count on-disruption=Ignore: [failed=2 disrupted]
    - job on-disruption=Ignore size=3: [failed=2 disrupted, failed disrupted=False, ready disrupted terminating]
    - job unless-exit-1=FailJob size=2: [failed=2 exit=0 init-exit=2, failed]
    - job unless-exit-1=FailJob: [failed exit=2]
    - job on-disruption=FailJob: [failed disrupted untracked]
    - job on-exit-1=Ignore activeDeadlineSeconds=5: [failed]
    - job indexed=6 parallelism=1 per-index done-indexes=0-2 status.succeeded=3 failed-indexes=3,4 status.failed=2: [succeeded index=1]
    - job indexed=1 per-index podReplacementPolicy=Failed: [failed index=0, ready index=0 failures=1 terminating]
    - job indexed=2 parallelism=1: [ready index=0, unready index=1]
    - job indexed=3: [pending index=0, ready index=0, ready index=3, ready]
    - job indexed=2 done-indexes=1-3,5 status.succeeded=4: [succeeded index=4, failed index=2]
    - job indexed=9 parallelism=1 done-indexes=0,2,5 status.succeeded=3: [2*succeeded index=1, succeeded index=6, succeeded index=3 untracked]
    - job indexed=2 podReplacementPolicy=Failed: [ready index=0 terminating]
    - job indexed=3 per-index=3: [failed=15 index=0 failures=1, failed index=0, failed=12 index=1, failed index=2, ready index=2]
    - job indexed=2 per-index=90: [failed=30 index=0 failures=70, failed=5 index=1]
    - job indexed=1 per-index=90: [failed=610 index=0 failures=7]
    - job indexed=2 per-index=0 on-exit-1=Ignore: [failed index=0 ignored=1, failed=15 index=1 ignored=1]
    - job indexed=2 per-index maxFailedIndexes=1 on-exit-1=FailIndex: [failed index=0]
    - job indexed=2 per-index maxFailedIndexes=0: [failed index=0 failures=1, ready index=1]
    - job indexed=2 per-index failed-indexes=0 status.failed=2 needs-count=1: [succeeded index=1]
    - job indexed=2 per-index=0: [ready index=0 terminating, ready index=1, failed index=5]
    - job indexed=1 per-index suspend=true: [failed index=0]
    - job indexed=1 per-index deleted: [failed index=0]
    - job indexed=3 needs-indexes=0-1 needs-one-of=1-2: [succeeded index=1, ready index=0]
    - job indexed=3 parallelism=1 needs-indexes=0-1 needs-one-of=2 needs-count=2: [succeeded index=1, ready index=0]
    - job indexed=2 needs-count=1 backoffLimit=0: [succeeded index=0, failed index=1]

job_combinations:
  settings: *job
  script: settle; stop
  snapshot:
    - ? >-
        14*job size=1|size=2|size=3|parallelism=2 ||suspend=true|condition=Suspended |backoffLimit=0|backoffLimit=1
        |podReplacementPolicy=Failed|on-exit-1=Ignore|on-disruption=Ignore+on-exit-1=FailJob ||activeDeadlineSeconds=5|activeDeadlineSeconds=1005
      : [2*ready|unready|pending|failed|failed=3|succeeded|absent ||terminating |disrupted]
    - ? >-
        20*job indexed=2|indexed=3 ||parallelism=1 |||suspend=true |per-index=0|per-index|per-index+maxFailedIndexes=0
        |podReplacementPolicy=Failed|on-exit-1=Ignore|on-disruption=Ignore |needs-count=1|needs-indexes=0 ||backoffLimit=1
      : - ready|failed|failed=3|succeeded index=0 ||terminating |disrupted |failures=1
        - ready|pending|failed|succeeded|absent index=1|index=2 ||terminating

job_errors:
  steps: 270
  settings: *job
  snapshot:
    - job name=a size=2
    - job name=b: [succeeded]
    - job name=c suspend=true: [ready]
    - job name=d activeDeadlineSeconds=5: [ready]
    - job name=e: [failed=2]
    - job name=f: [ready orphan untracked]
    - succeeded tracked
  edits:
    touch: {patch: Pod *, to: annotated}
    wipe: [{patch: Pod *, to: untracked}, {delete: Pod *, grace: 0}]
    resume: {patch: Job c, to: suspend=false}
    stop: {patch: Pod d-*, to: failed=0}
    delete: {delete: Job f, propagation: Background}
  script: fail_once refuse_write; wait 1; edit resume; edit stop; edit delete; settle; stop
  branches:
    - "0: hold */Pod; edit wipe; work 50; stop"
    - "0: hold */Job; edit touch; work 50; stop"
    - "0: hold api-1; fail_once refuse_write *:Pod; stop"

job_backoff:
  settings: *job
  snapshot:
    - job name=a size=4: [failed=8, ready name=p, ready name=q, ready name=r]
  edits:
    fail: {patch: Pod p, to: failed=0}
    succeed: {patch: Pod q, to: succeeded=-10}
    again: {patch: Pod r, to: failed=-20}
    suspend: {patch: Job a, to: suspend=true}
    resume: {patch: Job a, to: suspend=false}
  script: settle; edit fail; settle; wait 1; edit succeed; wait 1; edit again; settle; edit suspend; wait 1; edit resume; settle; stop

job_cleanup:
  settings: *job
  snapshot:
    - job completed: [succeeded, failed terminating]
    - job given-up: [failed]
    - job suspend=true: [succeeded orphan of-predecessor, ready orphan terminating]
    - job name=a: [succeeded]
    - job name=b: [ready]
    - job name=c: [ready]
    - job name=d: [ready]
    - job name=e managedBy=example.com/other: [succeeded]
  edits:
    touch: {patch: Pod a-*, to: annotated}
    leave:
      - {delete: Job b, propagation: Background}
      - {patch: Pod c-*, to: app=other}
      - {patch: Job c, to: suspend=true}
      - {patch: Pod d-*, to: succeeded=0}
      - {delete: Pod d-*}
      - {delete: Job e, propagation: Background}
  script: hold */Job; settle; edit touch; settle; release; wait 1; edit leave
  branches: ["6: break_watch Pod; break_watch Job; edit leave"]

cron_job_states:
  settings: &cron {controllers: [cronjob-controller], flags: {cronjob-finds-existing-job: 1}}
  script: *once
  snapshot:
    - cronjob age=9000 decorated
    - cronjob age=10
    - cronjob last-run=-90
    - cronjob startingDeadlineSeconds=20
    - cronjob startingDeadlineSeconds=0
    - cronjob startingDeadlineSeconds=200 last-run=30
    - cronjob age=90000 startingDeadlineSeconds=40
    - cronjob deleted
    - cronjob startingDeadlineSeconds=30
    - cronjob concurrencyPolicy=Forbid startingDeadlineSeconds=10 runs=a: [run=a completed]
    - cronjob concurrencyPolicy=Replace startingDeadlineSeconds=10 runs=a: [run=a]
    - cronjob runs=a elsewhere suspend=true
    - cronjob runs=a: [run=a metadata.uid=uid-successor]
    - cronjob never age=10
    - cronjob daily=2,4 timeZone=America/New_York
    - cronjob daily=3,4 timeZone=America/New_York
    - cronjob daily=18,19 timeZone=Australia/Sydney
    - cronjob minutes=30 timeZone=Asia/Kolkata
    - cronjob minutes=20,40,45
    - cronjob minutes=10/25
    - cronjob first-or=SUN
    - cronjob schedule=@hourly
    - cronjob every=1m30s last-run=200
    - cronjob concurrencyPolicy=Forbid runs=a: [run=a]
    - cronjob concurrencyPolicy=Forbid runs=a runs=b: [run=a given-up]
    - cronjob concurrencyPolicy=Forbid runs=a: [run=a condition=FailureTarget]
    - cronjob concurrencyPolicy=Replace runs=a runs=b: [run=a, run=b]
    - cronjob concurrencyPolicy=Replace runs=$minute: [run=$minute]
    - cronjob: [run=$minute]
    - cronjob: [run=$minute completed=1]
    - cronjob: [run=$minute orphan]
    - cronjob: [run=$minute orphan of-predecessor]
    - cronjob suspend=true runs=a successfulJobsHistoryLimit=0: [run=a completed]
    - cronjob last-run=30 status.lastSuccessfulTime=t-50 successfulJobsHistoryLimit=2:
        [run=a completed status.startTime=t-200, run=b completed, run=c completed, run=d given-up, run=e given-up status.startTime=null, run=f]
    - cronjob last-run=30: [run=a completed=10, run=b completed]

cron_job_errors:
  steps: 100
  settings: *cron
  snapshot:
    - cronjob name=a concurrencyPolicy=Replace runs=a runs=b failedJobsHistoryLimit=0: [run=a, run=c given-up]
    - cronjob name=b daily=7,9: [run=$minute]
  edits:
    reschedule: {patch: CronJob b, to: minutes=1}
    wipe: [{delete: Job *, propagation: Background}, {delete: CronJob b}]
  script: fail_once refuse_write; edit reschedule; settle; timer 1; edit wipe; settle; stop
  branches: ["0: hold */Job; edit wipe; work 25; stop"]

time_to_live:
  settings: {controllers: [ttl-after-finished-controller]}
  snapshot:
    - job name=a completed ttlSecondsAfterFinished=0
    - job name=b given-up ttlSecondsAfterFinished=100
    - job name=c completed ttlSecondsAfterFinished=105
    - job name=d completed ttlSecondsAfterFinished=0
    - job completed ttlSecondsAfterFinished=0 deleted
    - job condition=FailureTarget ttlSecondsAfterFinished=0
    - job completed
  edits:
    race: [{patch: Job a, to: ttlSecondsAfterFinished=500}, {delete: Job d, propagation: Background}]
  script: hold */Job; edit race; fail_once refuse_write; release; wait 1
