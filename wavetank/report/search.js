"use strict";
// The search of steps. It reads the texts that the chart draws, at any level of a step.
const normalized = (text) => text.replace(/\s+/g, " ").trim().toLowerCase();
const joined = (texts) => normalized(texts.flat(Infinity).filter(Boolean).join(" "));

function eventText(id) {
  const { ends, tag, text, reply, sent, detail } = labelOf(data.events[id]);
  return joined([ends, tag, text, reply, sent, detail]);
}

function stepText(number) {
  const step = data.steps[number];
  const events = new Set([...eventsOf(step), ...step.summary.map(([id]) => id), ...step.after]);
  return joined([
    number > 0 && step.phase !== data.steps[number - 1].phase && PHASE_TITLES[step.phase], step.calls,
    String(number), step.say, badgesOf(number).map(([, text]) => text), step.count && count(step.count, "small step"),
    step.effects, step.effects && sample(step.effects, MAX_EFFECTS), step.small.map(([text]) => step.count && text), [...events].map(eventText),
    step.leftOut && leftOutText(step), number === lastStep() && data.finalCalls, violationsAt(number),
    (step.reported || []).map(([id]) => data.eventRows[id].slice(2, 5))]);
}

let searched = { data: null, texts: [] };
function matchesSearch(number) {
  if (searched.data !== data) searched = { data, texts: data.steps.map((_, each) => stepText(each)) };
  return searched.texts[number].includes(view.search);
}

// Select the first match from this step on, or else the first of all.
function selectMatch(first) {
  const matches = data.steps.map((_, number) => number).filter(matchesSearch);
  if (!view.search || !matches.length) return;
  select(matches.find((number) => number >= first) ?? matches[0]);
  byId("chart").focus({ preventScroll: true });
}
