"""A fault that is added to a script hits the real component, and keeps the script's meaning."""

from random import Random

import pytest

from wavetank.programs.kubernetes.script_faults import with_component_fault

SCRIPT = ("wait 1", "scale web 2", "at scheduler:Bind:Pod", "suspend_handler", "wait 2", "jump 60")


@pytest.mark.slow
def test_every_fault_kind_is_added_around_the_scripts_commands():
    added = set()
    for seed in range(100):
        script = with_component_fault(SCRIPT, "job-controller", ["Pod"], Random(seed))
        assert tuple(each for each in script if each in SCRIPT) == SCRIPT
        assert script[script.index("suspend_handler") - 1] == "at scheduler:Bind:Pod"
        assert any("job-controller" in each for each in script)
        for at, each in enumerate(script):
            assert not each.startswith("hold") or each.replace("hold", "release") in script[at:]
        added |= {each.split()[0] for each in script}
    assert added >= {"break_watch", "hold", "crash", "refuse_write", "lose_answer", "delay"}


def test_an_empty_script_and_a_process_without_informers_get_a_fault():
    assert "scheduler" in with_component_fault((), "scheduler", (), Random(0))[0]
