"use strict";
// Step navigation, search and the state panel.

let current = last;

function go(wanted, quiet) {
  const step = Math.max(0, Math.min(last, wanted));
  const moved = step !== current;
  current = step;
  const place = shown.place[step], top = HEAD + ROW * place;
  if (top < chart.scrollTop + HEAD + 14 || top + 2 * ROW > chart.scrollTop + chart.clientHeight) {
    chart.scrollTop = Math.max(0, top - chart.clientHeight / 2);
  }
  draw();
  const held = chart.contains(document.activeElement) && document.activeElement.classList.contains("row");
  for (const [of, row] of rows) {
    row.tabIndex = of === step ? 0 : -1;
    if (of === step) row.setAttribute("aria-current", "step");
    else row.removeAttribute("aria-current");
  }
  const row = rows.get(step);
  if (row) {
    if (held && moved) row.focus({ preventScroll: true });
    follow(row);
  }
  mark();
  panel(step);
  if (!quiet) history.replaceState(null, "", `#step=${step}`);
}

// Scroll horizontally if none of the changed lanes is visible.
function follow(row) {
  const say = row.firstElementChild.offsetWidth;
  const changed = [...row.querySelectorAll(".pill")].map((pill) => pill.parentElement);
  const inSight = ({ offsetLeft, offsetWidth }) =>
    offsetLeft - say >= chart.scrollLeft && offsetLeft + offsetWidth <= chart.scrollLeft + chart.clientWidth;
  if (!changed.length || changed.some(inSight)) return;
  const left = changed[0].offsetLeft - say, right = changed[0].offsetLeft + changed[0].offsetWidth;
  chart.scrollLeft = left < chart.scrollLeft ? left : right - chart.clientWidth;
}

// Redraw after a step or lane filter has changed.
function ask() {
  shown.refresh();
  layOut();
  byId("found").textContent = shown.all() ? "" : `${shown.steps.length - 1} of ${last}`;
  go(shown.isAsked(current) ? current : shown.steps[shown.place[current]], true);
}

function next(by) {
  const place = Math.max(0, Math.min(shown.steps.length - 1, shown.place[current] + by));
  go(shown.steps[place]);
}

function tools() {
  const search = make("input", { type: "search", id: "search", placeholder: "search steps  ( / )", "aria-label": "Search steps" });
  search.oninput = () => { shown.words = search.value.trim().toLowerCase(); ask(); };
  const menu = make("div", { class: "menu" });
  for (const lane of data.order) {
    const box = make("input", { type: "checkbox" });
    box.checked = shown.lanes.has(lane);
    box.onchange = () => { if (box.checked) shown.lanes.add(lane); else shown.lanes.delete(lane); ask(); };
    menu.append(make("label", {}, box, ` ${lanes[lane].title}`));
  }
  head.append(make("div", { class: "tools" }, search, make("output", { id: "found" }),
    make("details", {}, make("summary", {}, "lanes ▾"), menu)));
}

function title() {
  byId("invariant").textContent = data.invariant;
  byId("verdict").textContent = data.verdict;
  byId("length").textContent = `counterexample in the ${data.layer} world: ${data.length}`;
  byId("says").append(data.says ? `Must hold: ${data.says} ` : "", data.source ? make("cite", {}, `(${data.source})`) : "");
  if (data.defect) {
    byId("defect").append(make("b", {}, `Put back: ${data.defect.id}.`), ` ${data.defect.title} (${data.defect.source})`);
  }
  byId("evidence").firstElementChild.append(...data.evidence.map((sentence) => make("li", {}, sentence)));
  byId("legend").textContent = data.legend && ` · ${data.legend}`;
  if (data.warning) { byId("warning").textContent = data.warning; byId("warning").hidden = false; }
  for (const [name, value] of [...data.about, ...data.settings]) {
    byId("facts").append(make("dt", {}, name), make("dd", {}, value));
  }
}

function panel(step) {
  const told = step ? data.steps[step - 1] : null;
  byId("position").textContent = told ? told.where : "the start";
  for (const id of ["first", "previous"]) byId(id).disabled = step === 0;
  for (const id of ["next", "last"]) byId(id).disabled = step === last;
  const said = [make("p", { class: "main" }, told ? told.say : "The start: nothing has happened yet.")];
  if (told) {
    if (told.moved) said.push(make("p", { class: "message" }, told.moved));
    said.push(...told.seen.map(([kind, words]) => make("p", { class: kind }, `${kind === "small" ? "▹" : "▸"} ${words}`)));
    if (told.phase === "cycle") said.push(make("p", { class: "again" }, "⟳ This step is one of those that repeat for ever."));
    if (told.broken) said.push(make("p", { class: "mark" }, `✗ ${data.verdict}`));
  }
  byId("said").replaceChildren(...said);
  byId("state").replaceChildren(...data.order.map((lane) => card(lanes[lane], step)));
}

function card({ title: name, number }, step) {
  const [standing, ids] = states[step][number];
  const changes = new Map(changesOf(step, number).map((change) => [change.label, change]));
  const table = make("table");
  for (const id of ids) table.append(line(data.facts[id], changes.get(data.facts[id][LABEL])));
  for (const change of changes.values()) if (!change.now) table.append(line(change.was, change));
  const classes = ["lane-card", changes.size ? "changed" : "", standing].join(" ");
  return make("section", { class: classes },
    make("h3", {}, name, changes.size ? make("span", {}, `✱ ${changes.size} changed`) : null),
    table.childElementCount ? table : make("p", { class: "empty" }, "nothing"));
}

function line(fact, change) {
  const classes = [change ? "changed" : "", change && !change.now ? "gone" : "", fact[NAMED] ? "named" : ""];
  const was = change && change.was && change.now ? make("del", {}, whole(change.was)) : null;
  const now = !change || change.now ? [...boxes(fact, change && change.was), fact[TEXT]] : ["none any more"];
  return make("tr", { class: classes.filter(Boolean).join(" ") || null },
    make("th", { title: fact[LABEL] }, fact[LABEL]), make("td", {}, was, ...now));
}

// Render entries as a row of boxes, highlighting new ones.
function boxes(fact, was) {
  if (!fact[ENTRIES]) return [];
  if (!fact[ENTRIES].length) return ["empty "];
  return fact[ENTRIES].map((entry, at) =>
    make("span", { class: was && was[ENTRIES] && was[ENTRIES][at] !== entry ? "box fresh" : "box" }, entry));
}

function fromAddress() {
  const match = /step=(\d+)/.exec(location.hash);
  return match ? Number(match[1]) : null;
}

const KEYS = { ArrowDown: 1, ArrowRight: 1, j: 1, ArrowUp: -1, ArrowLeft: -1, k: -1, PageDown: 10, PageUp: -10,
  Home: -Infinity, End: Infinity };
document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  const search = byId("search");
  if (event.key === "Escape") {
    search.value = shown.words = "";
    shown.lane = null;
    search.blur();
    return ask();
  }
  if (/^(INPUT|SUMMARY)$/.test(event.target.tagName || "")) return undefined;
  if (event.key === "/") { event.preventDefault(); search.focus(); }
  else if (event.shiftKey && /^Arrow(Left|Right)$/.test(event.key)) {
    event.preventDefault();
    chart.scrollLeft += event.key === "ArrowLeft" ? -200 : 200;
  } else if (event.key in KEYS) { event.preventDefault(); next(KEYS[event.key]); }
  return undefined;
});
addEventListener("hashchange", () => { const step = fromAddress(); if (step !== null) go(step, true); });
addEventListener("beforeprint", () => draw(true));
chart.addEventListener("scroll", () => { draw(); sideways(); });
for (const [id, by] of [["first", -Infinity], ["previous", -1], ["next", 1], ["last", Infinity]]) byId(id).onclick = () => next(by);
for (const [id, by] of [["more-left", -0.6], ["more-right", 0.6]]) byId(id).onclick = () => { chart.scrollLeft += by * chart.clientWidth; };

title();
tools();
shown.refresh();
layOut();
go(fromAddress() ?? last, true);
new ResizeObserver(() => { layOut(); go(current, true); }).observe(chart);
