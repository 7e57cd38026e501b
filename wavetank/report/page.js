"use strict";
// The trace's data and the view's settings. All data is inserted as text, never parsed as HTML.
const source = JSON.parse(document.getElementById("data").textContent);
const byId = (id) => document.getElementById(id);

// make("p", {class: "x", onclick: handler}, "text", child, [children]...)
function make(tag, attributes, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes || {})) {
    if (typeof value === "function") element.addEventListener(name.slice(2), value);
    else if (value !== null && value !== undefined && value !== false) element.setAttribute(name, value);
  }
  element.append(...children.flat(Infinity).filter(Boolean));
  return element;
}

const classes = (...names) => names.filter(Boolean).join(" ");
const count = (n, noun) => `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;
const short = (name) => name.replace(" default/", " ");

const NO_DATA = { steps: [], facts: [], events: [], eventRows: [] };
let data = NO_DATA;
let lanes = new Map();
const lastStep = () => data.steps.length - 1;
const violatingStep = () => data.steps.findLastIndex((step) => step.broken);
const laneTitle = (id) => (lanes.has(id) ? lanes.get(id).title : id);

const CLOSED = 0, SUMMARY = 1, EXPANDED = 2;
const view = {
  step: 0, // the selected step
  levels: new Map(), // CLOSED, SUMMARY or EXPANDED, for the steps that the user has toggled
  unfolded: new Set(), // steps that the user has taken out of a fold
  search: "",
  flow: null, // the number of the request being followed
  tab: null,
  object: null, // the object to show first in the Objects tab
};

// Replace the steps from update.first on. The tables of facts and events only grow.
function load(update) {
  const kept = update.first ? data : NO_DATA;
  data = {
    violations: [],
    unchecked: [],
    ...update,
    steps: kept.steps.slice(0, update.first).concat(update.steps),
    facts: kept.facts.concat(update.facts),
    events: kept.events.concat(update.events),
    eventRows: kept.eventRows.concat(update.eventRows || []),
  };
  lanes = new Map(data.lanes.map((lane) => [lane.id, lane]));
  for (const step of [...view.levels.keys()]) if (step >= update.first) view.levels.delete(step);
}

// Return one part of the state ("now", "objects", "nodes", "pods", "caches" or "read") after a step, as a Map.
function stateAt(part, step) {
  const state = new Map();
  for (let at = 0; at <= step; at += 1) {
    for (const [key, value] of Object.entries(data.steps[at][part] || {})) {
      if (value === null) state.delete(key);
      else state.set(key, value);
    }
  }
  return state;
}

const eventsOf = (step) => [...step.small.flatMap(([, events]) => events), ...step.changes];
const inFlow = (id) => (data.events[id].flows || []).includes(view.flow);
const isLost = (id) => data.events[id].fate === "lost";
const lostIn = (step) => [...eventsOf(step), ...step.after].filter(isLost);
const faultsIn = (step) => [...step.faults, ...(step.faultsAfter || [])];
