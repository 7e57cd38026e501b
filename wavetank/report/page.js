"use strict";
// Trace data for the page: each lane's state at each step, and the changes between steps.
// All data is inserted as text and never parsed as HTML.

const data = JSON.parse(document.getElementById("data").textContent);
const byId = (id) => document.getElementById(id);
const last = data.steps.length;

// Shorthand for elements: make("p", {class: "x"}, "text", child...)
const SVG = "http://www.w3.org/2000/svg";
const DRAWN = new Set(["svg", "line", "path", "text", "title", "marker", "defs", "g"]);
function make(tag, attributes, ...children) {
  const element = DRAWN.has(tag) ? document.createElementNS(SVG, tag) : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes || {})) {
    if (value !== null && value !== undefined && value !== false) element.setAttribute(name, value);
  }
  element.append(...children.filter((child) => child !== null && child !== undefined && child !== ""));
  return element;
}

const [LABEL, TEXT, ENTRIES, BRIEF_LABEL, BRIEF, MINOR, NAMED] = [0, 1, 2, 3, 4, 5, 6];
const NOTHING = ["", []];
const lanes = data.lanes.map(([title, named], number) => ({ title, named, number, busy: [] }));

// states[step][lane] = [standing, [fact indexes]]. Unchanged lanes are shared between steps.
const states = [lanes.map((lane) => data.start[lane.number] || NOTHING)];
for (const { now } of data.steps) {
  const next = states[states.length - 1].slice();
  for (const [lane, shown] of Object.entries(now)) next[Number(lane)] = shown;
  states.push(next);
}
data.steps.forEach((step, at) => { for (const lane of Object.keys(step.now)) lanes[lane].busy.push(at + 1); });

const whole = (fact) => (fact[ENTRIES] ? `[${fact[ENTRIES].join(" ")}] ${fact[TEXT]}`.trim() : fact[TEXT]);

// Return {label, was, now, fact} for each line of a lane that the step changed.
// was and now are facts, or undefined.
function changesOf(step, lane) {
  if (!step || !(lane in data.steps[step - 1].now)) return [];
  const was = new Map(states[step - 1][lane][1].map((id) => [data.facts[id][LABEL], id]));
  const found = [];
  for (const id of states[step][lane][1]) {
    const label = data.facts[id][LABEL], old = was.get(label);
    was.delete(label);
    if (old !== id) found.push({ label, was: data.facts[old], now: data.facts[id], fact: data.facts[id] });
  }
  for (const [label, old] of was) found.push({ label, was: data.facts[old], now: undefined, fact: data.facts[old] });
  return found;
}

// The visible steps and lanes: all of them, or those that match the filters.
const shown = {
  lanes: new Set(data.drawn), lane: null, words: "", steps: [], place: [],
  order() { return data.order.filter((lane) => this.lanes.has(lane)); },
  isAsked(step) {
    if (step === 0) return true;
    const told = data.steps[step - 1];
    if (this.lane !== null && !(this.lane in told.now) && !flightsOf(step).some((f) => f.source === this.lane || f.target === this.lane)) return false;
    return !this.words || `${step} ${told.say} ${told.moved || ""} ${told.seen.map(([, words]) => words).join(" ")}`.toLowerCase().includes(this.words);
  },
  // place[step] is the step's row or, if it is hidden, the row of the previous visible step.
  refresh() {
    this.steps = [];
    this.place = [];
    for (let step = 0; step <= last; step += 1) {
      if (this.isAsked(step)) this.steps.push(step);
      this.place.push(this.steps.length - 1);
    }
  },
  all() { return this.steps.length === last + 1; },
};

const flights = data.flights.map(([source, target, message, word, sent, ended, fate]) =>
  ({ source, target, message, word, sent, ended, fate }));
const flightsAt = new Map();
for (const flight of flights) {
  for (const step of new Set([flight.sent, flight.ended])) {
    if (step !== null) flightsAt.set(step, [...(flightsAt.get(step) || []), flight]);
  }
}
const flightsOf = (step) => flightsAt.get(step) || [];
