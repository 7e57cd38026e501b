"""A blue/green switch that stops at its first error."""

from wavetank.stateful import KubeMachine, procedure, requests_succeed


class Switch(KubeMachine):
    manifests = "blue_green.yaml"
    start_converged = True
    faults = {"crash_api_server": 1}
    fault_seconds = {"crash_api_server": 60}
    user_operations = []
    check_model = False
    vary = ()

    web_answers = requests_succeed("web")

    @procedure(lost_replies=True)
    def switch(self):
        if not self.kubectl.scale("green", 1):
            return
        if not self.run_until(lambda state: state.ready_pods("green"), within=100):
            return
        if not self.kubectl.patch("service/web", {"spec": {"selector": {"colour": "green"}}}):
            return
        self.run_for(90)
        self.kubectl.scale("blue", 0)
