"use strict";
// The sequence diagram. Every arrow and note has a line of its own, so labels cannot overlap.
const MIN_LANE_WIDTH = 108; // pixels; lanes that do not fit share the last column
const CAUSE_WEIGHT = 1e6; // more than any lane gets from its events
const OTHERS = "\0others";
const TAG_SYMBOLS = { lost: "✕", rejected: "⊘", delayed: "◷", flying: "…", doubled: "×2" };

// Return the IDs of the lanes to draw, left to right. Those of the cause are drawn even if idle.
function planLanes(rows) {
  const weight = new Map(data.lanes.filter((lane) => lane.inCause).map((lane) => [lane.id, CAUSE_WEIGHT]));
  for (const { id, essential, actor } of rows.flatMap((row) => (row.fold ? [] : [...row.lines, ...linesAfter(row.number)]))) {
    for (const lane of [actor, data.events[id]?.from, data.events[id]?.to].filter(Boolean)) {
      weight.set(lane, (weight.get(lane) || 0) + (essential ? 1000 : lanes.get(lane).named ? 100 : 1));
    }
  }
  const room = Math.max(Math.floor(byId("chart").clientWidth / MIN_LANE_WIDTH), 3);
  const ranked = [...weight.keys()].sort((a, b) => weight.get(b) - weight.get(a));
  const kept = new Set(ranked.length > room ? ranked.slice(0, room - 1) : ranked);
  const columns = data.lanes.map((lane) => lane.id).filter((id) => kept.has(id));
  return ranked.length > room ? [...columns, OTHERS] : columns;
}

let columns = [];
const columnOf = (lane) => (columns.includes(lane) ? columns.indexOf(lane) : columns.length - 1);
const xOf = (lane) => (lane ? ((columnOf(lane) + 0.5) * 100) / columns.length : 50);

// Return the texts of an event's label, in order.
function labelOf(event) {
  const ends = [...new Set([event.from, event.to])].filter(Boolean).map(laneTitle).join(" → ");
  return {
    ends: ends && `${ends}:`, tag: event.tag ? `${TAG_SYMBOLS[event.fate]} ${event.tag}` : event.warning && "!", text: event.text,
    reply: event.reply && `⇠ ${event.reply}`, sent: event.sent && `(sent in step ${event.sent})`, detail: event.detail,
  };
}

function drawEvent({ id, essential }, number) {
  const event = data.events[id];
  const from = xOf(event.from), to = event.to ? xOf(event.to) : from;
  const isArrow = from !== to;
  const isMerged = [event.from, event.to].some((lane) => lane && !columns.includes(lane));
  const { ends, tag, text, reply, sent, detail } = labelOf(event);
  const showEnds = isMerged || (event.to && event.to !== event.from && !isArrow);
  const canFollow = event.flows && view.flow === null && event.kind === "request";
  const label = make("div", { class: "label", style: `--x:${(from + to) / 2}` },
    ends && make("span", { class: showEnds ? "ends" : "unseen" }, `${ends} `),
    tag && [make("span", { class: "tag" }, tag), " "],
    make("span", { class: event.named ? "text named" : "text" }, text),
    [reply, sent].map((each) => each && make("span", { class: "aside" }, ` ${each}`)),
    canFollow && make("button", { class: "link follow", onclick: () => follow(event.flows[0], number) }, "follow"),
    detail && make("div", { class: "detail" }, detail));
  const span = `left:${Math.min(from, to)}%;width:${Math.abs(to - from)}%`;
  const wire = (kind, right) => make("div", { class: classes("wire", kind, right ? "right" : "left"), style: span });
  const kind = classes("line", isArrow ? "arrow" : "note", event.fate, event.warning && "warning", essential && "essential");
  return make("div", { class: kind }, label, !isArrow && event.from && make("i", { class: "pin", style: `left:${from}%` }), isArrow && wire(event.kind, to > from), isArrow && event.reply && wire("response", to < from));
}

function drawStepLine(line, number) {
  if (line.text) return make("div", { class: "small" }, make("span", {}, line.text));
  if (!line.effect) return drawEvent(line, number);
  const x = xOf(line.actor);
  return make("div", { class: "line note" }, make("div", { class: "label effect", style: `--x:${x}` }, line.effect), make("i", { class: "pin", style: `left:${x}%` }));
}

const drawCall = (text) => make("div", { class: "phase call" }, text);

function drawLines(lines, number, standings) {
  const lifelines = columns.map((lane) => make("i", { class: classes("lifeline", data.steps[number].absent?.includes(lane) ? "down" : standings.get(lane)), style: `left:${xOf(lane)}%` }));
  return lines.length && make("div", { class: "lines" }, lifelines, lines.map((line) => drawStepLine(line, number)));
}

// areLinesDeferred: what befalls the clients after the step is drawn below the next calls, which explain it.
function drawStep({ number, lines }, standings, areLinesDeferred) {
  const step = data.steps[number], level = levelOf(number);
  const hasMore = step.count || eventsOf(step).length > step.summary.length;
  const toggle = level === CLOSED && step.summary.length ? ["▸ open", SUMMARY]
    : level === EXPANDED ? ["▾ collapse", SUMMARY]
    : hasMore ? [`▸ ${step.count ? count(step.count, "small step") : "all events"}`, EXPANDED] : null;
  const title = make("div", { class: "title" },
    make("span", { class: "number" }, String(number)),
    make("span", { class: "say" }, step.say, badgesOf(number).map(([style, text]) => [" ", make("span", { class: `badge ${style}` }, text)])),
    toggle && make("button", { class: "link toggle", tabindex: "-1", "aria-expanded": String(level === EXPANDED), onclick: () => setLevel(number, toggle[1]) }, toggle[0]));
  const drawn = new Set(lines.map((line) => line.effect || data.events[line.id]?.text));
  const effects = sample(step.effects || [], MAX_EFFECTS).filter((text) => !drawn.has(text));
  return make("div", {
    class: classes("row", step.phase, step.key && "key", step.broken && "broken", step.inCall && "in-call"), "data-step": number,
    "aria-current": number === view.step && "step", onclick: (click) => click.target.closest("button") || !getSelection().isCollapsed || select(number, false),
  }, title, level !== CLOSED && effects.map((text) => make("div", { class: "effect" }, text)),
  drawLines(lines, number, standings),
  level === SUMMARY && view.flow === null && !isTerse(number) && step.leftOut && make("button", { class: "link left-out", tabindex: "-1", onclick: () => setLevel(number, EXPANDED) }, leftOutText(step)),
  number === lastStep() && data.finalCalls.map(drawCall), !areLinesDeferred && drawLines(linesAfter(number), number, standings),
  violationsAt(number).map((text) => make("div", { class: "violation" }, text)));
}

function drawFold(numbers) {
  const first = numbers[0], last = numbers[numbers.length - 1], seconds = elapsed(Math.max(first, 1), last);
  const unfold = () => {
    for (const number of last < view.step ? numbers.slice(-2 * WINDOW) : numbers.slice(0, 2 * WINDOW)) view.unfolded.add(number);
    drawChart();
    byId("chart").focus();
  };
  const lost = lostText(numbers.map((number) => data.steps[number]));
  const leaseSeconds = numbers.reduce((sum, number) => sum + (data.steps[number].leaseSeconds || 0), 0);
  return make("button", { class: "fold", onclick: unfold }, `▸ ${count(numbers.length, "step")} collapsed (${first === last ? first : `${first} to ${last}`}) `,
    leaseSeconds > 0 && make("span", { class: "badge time" }, `${leaseSeconds} s pass for leases`),
    lost && make("span", { class: "badge loss" }, lost), seconds > 0 && make("span", { class: "badge time" }, `${seconds} s pass, ${timeSinceStart(last)}`));
}

const PHASE_TITLES = {
  calm: "Recovery phase: faults stop, and every component runs in turn",
  cycle: "These rounds repeat forever",
  trace: "Further steps",
};

function drawLaneHeads() {
  const lag = new Map([...(data.focused ? [] : stateAt("caches", view.step).values())].map((cache) => [cache.lane, cache.lag]));
  byId("lanes").replaceChildren(...columns.map((id) => {
    const { title, named, host } = lanes.get(id) || { title: "other components" };
    const words = `${named ? "◆\u00a0" : ""}${title}`.split(" ");
    return make("div", { class: classes("lane", named && "named") },
      make("div", {}, words.map((word, at) => [at > 0 && " ", make("span", { class: "word" }, word)])),
      host && make("div", { class: "aside" }, `on ${host}`),
      lag.has(id) && make("div", { class: "lag" }, lag.get(id)));
  }));
}

// With all steps open, the chart is long, and does not depend on which one is selected.
let drawnView = {};
function isChartCurrent() {
  const key = byId("all").checked && JSON.stringify([[...view.levels], view.search, view.flow, byId("chart").clientWidth]);
  const isCurrent = key && drawnView.key === key && drawnView.data === data;
  drawnView = { key, data };
  return isCurrent;
}

function drawChart() {
  if (isChartCurrent()) {
    byId("chart").querySelector("[aria-current]")?.removeAttribute("aria-current");
    byId("chart").querySelector(`[data-step="${view.step}"]`)?.setAttribute("aria-current", "step");
    drawLaneHeads();
    return;
  }
  const rows = planRows(), standings = new Map(), drawn = [];
  columns = planLanes(rows);
  const defersLines = (at) => rows[at]?.lines && (rows[at + 1]?.fold?.[0] ?? rows[at + 1]?.number) === rows[at].number + 1 && !data.steps[rows[at].number].broken;
  let applied = 0, phase = "trace";
  for (const [at, row] of rows.entries()) {
    const number = row.fold ? row.fold[0] : row.number, step = data.steps[number];
    for (; applied <= number; applied += 1) {
      for (const [lane, card] of Object.entries(data.steps[applied].now)) standings.set(lane, card && card[0]);
    }
    if (step.phase !== phase) drawn.push(make("div", { class: "phase" }, PHASE_TITLES[step.phase]));
    drawn.push(...step.calls.map(drawCall));
    if (defersLines(at - 1)) drawn.push(drawLines(linesAfter(number - 1), number - 1, standings));
    phase = step.phase;
    drawn.push(row.fold ? drawFold(row.fold) : drawStep(row, standings, defersLines(at)));
  }
  if (!drawn.length) drawn.push(make("p", { class: "empty" }, "No step matches the search."));
  byId("chart").replaceChildren(make("div", { id: "lanes" }), make("div", { id: "rows" }, drawn));
  drawLaneHeads();
}
