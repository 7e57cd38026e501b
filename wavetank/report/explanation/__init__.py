"""Why a pod, a workload or a Service does not serve, as a list of ``Cause`` values.

The explanations read a state and, if there is one, the history of the run that led to it. They
state only what these show: a cause that cannot be established is left out. ``check`` and ``whatif``
use the same words for budgets and resource requests.

``failures`` explains a failed check. It builds on ``services``, ``workloads`` and ``pods``.
``outages`` decides whether the cause lies in the control plane instead.

What is explained follows from what the check has read:

- Serving or ready pods and endpoints: the lost pods and their replacements, or a selector that
  matches no pod.
- Requests: the pod to which the first failing one is routed, or why there is none.
- ``pods_on_node``, or the result of a node operation: what blocks the drain.
- ``pods_of``, ``objects``, ``get``: the problems of those workloads, other than pods that are
  merely starting. With ``restart_count`` or ``last_state``, their restarts.
- The result of a call: its rejection, or the state of the control plane while it waited.
- A claim about the control plane: the outage, the restore or the lost write.
- ``converge``, or ``run_until`` without a query: the first workload that has a problem, among those
  that the assertion names if it names any.
"""
