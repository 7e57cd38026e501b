from wavetank import Plugin, Refusal, add_plugin


def at_most_two(pod, info, snapshot):
    return Refusal(("node(s) had two pods",)) if len(info.pods) >= 2 else None


add_plugin(Plugin("AtMostTwo", filter=at_most_two))
