"""A webhook that fails open stops the controllers.

Gatekeeper's webhook intercepted every write, with `failurePolicy: Ignore` and a timeout of 5
seconds. When its node was replaced without a drain, each renewal of a Lease waited for that
timeout, and the controller manager and the scheduler gave up first. No controller was left to
replace the webhook's pod. With a timeout of 3 seconds, the cluster recovered. In the test, the
webhook hangs for 25 seconds.

Source: https://github.com/open-policy-agent/gatekeeper/issues/870
"""

from hypothesis import settings
from hypothesis.stateful import precondition, rule

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine, controllers_reconcile


class WebhookFailure(FullMachine):
    manifests = "lease_webhook.yaml"
    control_plane = ControlPlaneConfig(hosts=1)
    start_converged = True
    faults = {}
    user_operations = []
    vary = ()
    has_hung = False

    controllers_resume = controllers_reconcile(within=10)

    @precondition(lambda self: not self.has_hung)
    @rule()
    def webhook_hangs(self):
        self.has_hung = True
        self.set_webhook("slow 60")
        self.run_for(25)
        self.set_webhook(None)  # removes the annotation

    def set_webhook(self, behaviour):
        annotations = {"webhook.wavetank/validation.gatekeeper.sh": behaviour}
        patch = {"metadata": {"annotations": annotations}}
        self.kubectl.patch("validatingwebhookconfiguration/gatekeeper", patch)


TestWebhookFailure = WebhookFailure.TestCase
TestWebhookFailure.settings = settings(TestWebhookFailure.settings, max_examples=2)
