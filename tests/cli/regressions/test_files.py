"""What users have given us as files, and the right answer to each. No input is a traceback."""

import re
from pathlib import Path

import pytest

from wavetank.cli import main

HERE = Path(__file__).parent

Printed = pytest.CaptureFixture[str]

TRACES = {
    "01_empty": (2, "line 1: not JSON"),
    "02_binary": (2, "text; save it as UTF-8"),
    "04_not_object": (2, "not a trace: expected an object"),
    "05_null": (2, "not a trace: expected an object"),
    "07_deep_closed": (2, "nested too deeply"),
    "08_other_format": (2, "not a trace: expected an object"),
    "10_version_99": (2, "$.version: 99; .* made by a newer one"),
    "11_version_text": (2, "$.version: '1'"),
    "12_version_float": (2, "$.version: expected a whole number"),
    "13_no_actions": (2, "$.actions: the field is missing"),
    "14_unknown_field": (2, "$.extra: unknown field"),
    "15_unknown_model": (2, "$.layer: unknown model 'zookeeper'"),
    "16_unknown_invariant": (2, "$.invariant: unknown invariant 'everything_is_fine'"),
    "17_unknown_defect": (2, "$.defect: unknown defect 'R99'; did you mean 'R9'"),
    "18_unknown_action": (2, "$.actions.0..do: the raft model has no action 'explode'"),
    "19_action_not_object": (2, "$.actions.0.: expected an object"),
    "20_action_missing_field": (2, "$.actions.0..member: the field is missing"),
    "22_action_extra_field": (2, "$.actions.0..x: unknown field"),
    "23_action_not_enabled": (3, "no longer enabled"),
    "24_member_does_not_exist": (3, "member 99 does not exist"),
    "25_member_negative": (3, "member -1 does not exist"),
    "26_wrong_digests_count": (2, "$.digests: expected one for the start"),
    "28_evidence_number": (2, "$.evidence.0.: expected a string, found 1"),
    "29_evidence_escape": (2, "$.evidence.0.: expected text"),
    "30_evidence_markup": (1, "still violated"),
    "31_html_in_evidence": (1, "still violated"),
    "32_defect_other_model": (2, "$.defect: B1 is a defect of kube"),
    "33_invariant_other_model": (2, "is not in the raft model, only in kube"),
    "34_config_unknown_field": (2, "$.config.memberz: unknown field; did you mean 'members'"),
    "35_config_members_0": (2, "'members' must be >= 1"),
    "36_config_members_1e9": (2, "'members' must be <= 7"),
    "37_config_members_nan": (2, "$.config.members: expected a whole number, found nan"),
    "38_config_election_timeout_0": (2, "election_timeout"),
    "40_config_link_capacity_0": (2, "link_capacity"),
    "41_config_faults_bad_key": (2, "$.config.faults: unknown fault 'meteor'"),
    "42_config_faults_negative": (2, "$.config.faults.crash: expected a number from 0"),
    "43_kube_config_objects_bad": (2, "$.config.objects.0."),
    "44_kube_config_unknown_kind": (2, "$.config.objects.0."),
    "46_kube_process_unknown": (3, "process 'nobody' does not exist"),
    "47_kube_informer_unknown": (3, "informer 'nobody/Pod' does not exist"),
    "49_seed_text": (2, "$.seed: expected a whole number or null"),
    "50_seed_huge": (2, "not a trace"),
    "51_made_by_number": (2, "$.made_by.wavetank: expected a string"),
    "52_extensions_missing": (2, "the trace needs --with no_such_file.py"),
    "53_duplicate_json_keys": (2, "the field 'layer' is there twice"),
    "55_no_actions_at_all": (0, "holds now"),
    "56_bom": (1, "still violated"),
    "58_trailing_text": (2, "not JSON"),
    "59_actions_null": (2, "$.actions: expected a list"),
    "60_model_list": (2, "$.layer: expected a string"),
    "61_invariant_list": (2, "$.invariant: expected a string"),
    "62_huge_string": (2, "$.config: expected an object, found 'x+... .20002 characters"),
    "64_action_bool_member": (2, "expected a whole number, found True"),
    "65_action_float_member": (2, "expected a whole number, found 1.0"),
    "67_config_faults_dashes_key": (2, "$.config.faults: unknown fault '--5'"),
    "68_livelock_verdict_on_safety": (2, "$.verdict: 'livelock' is said of what must happen"),
    "70_config_proposals_1e18": (2, "expected a number from 0 to 10,000"),
    "71_config_clock_skew_neg": (2, "$.config: clock_skew must be at least 1"),
    "73_etcd_model_config": (2, "$.config.clients: expected a number from 0 to 10,000"),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", TRACES)
def test_a_trace_is_replayed_or_refused_in_one_line(name: str, capsys: Printed) -> None:
    expected, said = TRACES[name]
    code = main(["replay", str(HERE / "broken_traces" / f"{name}.json")])
    printed = capsys.readouterr()
    assert code == expected, printed
    assert re.search(said.replace("$", r"\$"), printed.out + printed.err), printed
    assert printed.err.count("\n") == (code == 2), printed.err
    assert max(map(len, printed.err.splitlines()), default=0) < 1000


SCRIPTS = {
    "01_empty": (2, "no blocks"),
    "02_comment_only": (2, "no blocks"),
    "04_no_separator": (2, "no '----' line"),
    "05_unknown_command": (1, "0 of 1 block"),
    "07_negative_number": (0, "1 block in 1 script agree"),
    "08_huge_number": (1, "0 of 1 block"),
    "10_campaign_without_nodes": (1, "0 of 1 block"),
    "11_node_does_not_exist": (1, "0 of 2 blocks"),
    "12_unclosed_paren": (2, "no closing parenthesis"),
    "13_unknown_option": (1, "0 of 1 block"),
    "14_subtest_open": (2, "no 'subtest end'"),
    "15_double_sep_unclosed": (2, "two '----' lines"),
    "16_backslash_end": (2, "no '----' line"),
    "17_quorum_mixed": (1, "0 of 1 block"),
    "18_quorum_huge": (1, "0 of 1 block"),
    "19_confchange_bad": (1, "0 of 1 block"),
    "20_stabilize_forever": (2, "node 1000000000 does not exist"),
    "22_index_2_70": (2, "value out of range"),
    "23_mixed_suites": (2, "unknown argument 'voters'"),
    "24_utf8": (2, "node 1 does not exist"),
    "25_crlf": (0, "1 block in 1 script agree"),
    "26_nul": (1, "0 of 1 block"),
}


@pytest.mark.parametrize("name", SCRIPTS)
def test_script_agrees_differs_or_is_rejected(name: str, capsys: Printed) -> None:
    expected, said = SCRIPTS[name]
    code = main(["conform", "raft", str(HERE / "scripts" / f"{name}.txt")])
    printed = capsys.readouterr()
    assert code == expected, printed
    assert said in printed.out + printed.err, printed


STATE_TRACES = {
    "01_empty": (2, "no state trace events"),
    "02_binary": (2, "text; save it as UTF-8"),
    "04_deep": (2, ":1: invalid JSON"),
    "05_deep_event": (2, ":1: nested too deeply"),
    "07_missing_fields": (2, ":1: event has no field 'state'"),
    "08_unknown_name": (2, "event.name: unknown value 'Explode'"),
    "10_nan": (2, "event.state.term: expected a non-negative integer"),
    "11_negative": (2, "event.state.term: expected a non-negative integer"),
    "12_huge_int": (2, ":1: invalid JSON"),
    "13_huge_log": (1, "not explained"),
    "14_truncated": (2, ":2: invalid JSON"),
    "15_event_list": (2, "event: expected an object, found a list"),
    "16_event_null": (2, "no state trace events"),
    "17_many_voters": (1, "not explained"),
    "18_nid_weird": (2, "event.nid: expected a quoted ID"),
    "19_role_unknown": (2, "unknown value 'StateKing'"),
    "20_duplicate_keys": (1, "not explained"),
    "22_bool_term": (2, "event.state.term: expected a non-negative integer"),
    "23_float_term": (2, "event.state.term: expected a non-negative integer"),
}


@pytest.mark.parametrize("name", STATE_TRACES)
def test_a_state_trace_is_explained_or_refused_with_its_line(name: str, capsys: Printed) -> None:
    expected, said = STATE_TRACES[name]
    code = main(["conform", "trace", str(HERE / "state_traces" / f"{name}.ndjson")])
    printed = capsys.readouterr()
    assert code == expected, printed
    assert said in printed.out + printed.err, printed


def test_every_input_file_has_a_test_case() -> None:
    own = {"45_kube_no_nodes", "74_full_pass_time_saved_by_hunt", "75_show_footer_hides_chart"}
    own.add("76_full_story_with_reprs")
    stems = {path.stem for path in (HERE / "broken_traces").iterdir()}
    assert stems - own == set(TRACES)
    assert {path.stem for path in (HERE / "scripts").iterdir()} == set(SCRIPTS)
    assert {path.stem for path in (HERE / "state_traces").iterdir()} == set(STATE_TRACES)
