"use strict";
// Chooses the steps that the sequence diagram lists or folds, and the lines of each.
const MIN_FOLD = 3; // shorter runs of closed steps are listed
const SHORT_TRACE = 40; // a trace up to this length lists all of its steps
const MAX_LEFT_OUT = 3; // objects named in the line for what a summary leaves out
const MAX_EFFECTS = 4;
const MAX_ADDED = 12; // lost messages, or matches of the search, that are added to a summary
const MAX_DRAWN_IN_FULL = 4; // key steps
const WINDOW = 20; // open steps drawn on each side of the selected one
const STORY_WINDOW = 100; // the same, if they are the calls of a test's clients

const violationsAt = (number) => [
  ...data.violations.filter((each) => each.step === number).map((each) => `✗ ${each.invariant} is violated`),
  ...(data.steps[number].broken ? [`✗ ${data.invariant} ${data.verdict}`] : [])];

const isOfClient = (id) => [data.events[id].from, data.events[id].to].some((lane) => lane?.startsWith("client/"));
const isClientsStep = (step) => (data.focused || step.inCall) && step.summary.some(([id]) => isOfClient(id));

function levelOf(number) {
  if (view.levels.has(number)) return view.levels.get(number);
  const isOpen = data.steps[number].key || isClientsStep(data.steps[number]) || byId("all").checked || view.search || number === view.step || violationsAt(number).length;
  return isOpen ? SUMMARY : CLOSED;
}

// In a long trace of a user's invariant, a step shows its effects, and its arrows only on request.
const isTerse = (number) => data.focused && !byId("all").checked && !view.search && number !== view.step && !view.levels.has(number)
  && data.steps[number].effects.length > 0 && !isClientsStep(data.steps[number]) && data.steps.filter((step) => step.key).length > MAX_DRAWN_IN_FULL;

const elapsed = (first, last) => (data.cluster && first > 0 ? data.steps[last].clock - data.steps[first - 1].clock : 0);
const timeSinceStart = (number) => `${data.steps[number].clock - data.steps[0].clock} s in all`;
const sample = (names, limit) => [...names.slice(0, limit), ...(names.length > limit ? [`and ${names.length - limit} more`] : [])];

const leftOutText = (step) => `not drawn: requests for ${sample(step.leftOut.map(short), MAX_LEFT_OUT).join(", ")}`;
const lostText = (steps) => (steps.some((step) => lostIn(step).length) ? `${count(steps.flatMap(lostIn).length, "message")} lost` : "");

// Return [style, text] for each badge in the title of a step.
function badgesOf(number) {
  const step = data.steps[number];
  return [...[...new Set(step.faults)].map((fault) => ["fault", `fault: ${fault}`]),
    ...[...new Set(step.faultsAfter)].map((fault) => ["fault", `then: ${fault}`]),
    ["loss", lostText([step])],
    ["time", elapsed(number, number) > 0 && timeSinceStart(number)],
    ["differs", data.divergence?.[0] === number && "≠ first difference"]].filter(([, text]) => text);
}

// A summary also has the lost messages and the matches of the search. It merges watch events itself.
function summaryOf(step) {
  const lines = step.summary.map(([id, essential]) => ({ id, essential }));
  const others = eventsOf(step);
  for (const { id } of lines) if (others.includes(id)) others.splice(others.indexOf(id), 1);
  const isMatch = (id) => view.search && eventText(id).includes(view.search);
  const hasLostWatchEvents = lines.some(({ id }) => isLost(id) && data.events[id].kind === "watch");
  const isMissingLoss = (id) => isLost(id) && !(hasLostWatchEvents && data.events[id].kind === "watch");
  const added = [...others.filter(isMatch), ...others.filter((id) => isMissingLoss(id) && !isMatch(id))];
  const titles = step.count && view.search ? step.small.map(([text]) => text).filter((text) => normalized(text).includes(view.search)) : [];
  return [...lines, ...[...added.map((id) => ({ id })), ...[...new Set(titles)].map((text) => ({ text }))].slice(0, MAX_ADDED)];
}

// Return the lines of a step: {id, essential} for an event, {text} for a small step's title,
// and {actor, effect} for an effect that is drawn in the lane of the component that caused it.
function linesOf(number) {
  const step = data.steps[number], level = levelOf(number);
  if (view.flow !== null && level !== EXPANDED) return eventsOf(step).filter(inFlow).map((id) => ({ id }));
  if (level === CLOSED) return [];
  if (level === SUMMARY && isTerse(number)) return step.actor ? sample(step.effects, MAX_EFFECTS).map((effect) => ({ actor: step.actor, effect })) : [];
  if (level === SUMMARY) return summaryOf(step);
  const small = step.small.flatMap(([text, events]) => [step.count ? { text } : null, ...events.map((id) => ({ id }))]);
  return [...small.filter(Boolean), ...step.changes.map((id) => ({ id }))];
}

// Return the rows to draw: {number, lines} for a step, {fold: [numbers]} for hidden steps.
function planRows() {
  let numbers = data.steps.map((_, number) => number);
  if (view.flow !== null) numbers = numbers.filter((n) => eventsOf(data.steps[n]).some(inFlow));
  else if (view.search) numbers = numbers.filter(matchesSearch);
  const isFiltered = numbers.length < data.steps.length;
  const open = numbers.filter((n) => isFiltered || levelOf(n) !== CLOSED);
  const nearest = open.findIndex((n) => n >= view.step), centre = nearest < 0 ? open.length : nearest;
  const reach = byId("all").checked ? Infinity : open.some((n) => isClientsStep(data.steps[n])) ? STORY_WINDOW : WINDOW;
  const near = new Set(open.slice(Math.max(centre - reach, 0), centre + reach));
  const isShortTrace = !data.focused && !data.story && data.steps.filter((step) => step.phase === "trace").length <= SHORT_TRACE;
  const rows = [];
  let hidden = [];
  const flush = () => {
    if (hidden.length >= MIN_FOLD || (hidden.length > 1 && data.focused) || (hidden.length && data.story)) rows.push({ fold: hidden });
    else rows.push(...hidden.map((number) => ({ number, lines: linesOf(number) })));
    hidden = [];
  };
  for (const number of numbers) {
    const { calls, after, faultsAfter, broken } = data.steps[number];
    if (calls.length) flush(); // they are drawn above a fold too
    const hasCalls = (calls.length && !data.story) || after.length || faultsAfter || broken;
    const isListed = near.has(number) || view.unfolded.has(number) || view.levels.has(number) || number === view.step || hasCalls;
    if (isListed || (isShortTrace && data.steps[number].phase === "trace")) {
      flush();
      rows.push({ number, lines: linesOf(number) });
    } else hidden.push(number);
  }
  flush();
  return rows;
}

const linesAfter = (number) => data.steps[number].after.map((id) => ({ id }));
