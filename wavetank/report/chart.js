"use strict";
// Sequence chart: one row per step, one column per lane. Only rows near the viewport are drawn.

const ROW = 64, HEAD = 46, AROUND = 24;
const chart = byId("chart");
const head = make("div", { class: "lanes-head", role: "presentation" });
const grid = make("div", { class: "grid", role: "presentation" }, head);
const rows = new Map();  // step -> its element
let columns = [], canvas = make("svg"), drawnFrom = -1, drawnTo = -1;
chart.append(grid);

// Lanes with more text are wider. The lanes fill the viewport, or scroll if they do not fit.
const weights = lanes.map(({ number, busy }) => {
  const sizes = busy.slice(0, 200).flatMap((step) => changesOf(step, number)).filter(({ fact }) => !fact[MINOR])
    .map(({ fact }) => Math.min(38, fact[BRIEF_LABEL].length + fact[BRIEF].length));
  const mean = sizes.reduce((sum, size) => sum + size, 0) / (sizes.length || 1);
  return Math.max(0.8, Math.min(1.5, mean / 19));
});

function layOut() {
  const say = parseFloat(getComputedStyle(document.documentElement).getPropertyValue("--say"));
  const order = shown.order();
  const sum = order.reduce((all, lane) => all + weights[lane], 0);
  const unit = Math.max(142, Math.min(270, (chart.clientWidth - say) / sum));
  let left = 0;
  columns = order.map((lane) => {
    const width = Math.floor(unit * weights[lane]);
    left += width;
    return { lane, left: left - width, width, middle: left - width / 2 };
  });
  document.documentElement.style.setProperty("--columns", `${say}px ${columns.map(({ width }) => `${width}px`).join(" ")}`);
  grid.style.width = `${say + left}px`;
  grid.style.height = `${HEAD + ROW * shown.steps.length + 12}px`;
  for (const old of head.querySelectorAll(".lane")) old.remove();
  head.append(...columns.map(({ lane }) => laneHead(lanes[lane])));
  clear();
  draw();
  sideways();
}

function laneHead({ title, named, number }) {
  const words = title.split("-").flatMap((part, at, all) => [at < all.length - 1 ? `${part}-` : part, make("wbr")]);
  const button = make("button", { class: named ? "lane named" : "lane", "aria-pressed": String(shown.lane === number),
    title: `${title}${named ? ": the evidence is about this" : ""}\nclick: only the steps that touch it` }, ...words);
  button.onclick = () => { shown.lane = shown.lane === number ? null : number; ask(); };
  return button;
}

function clear() {
  for (const row of rows.values()) row.remove();
  rows.clear();
  drawnFrom = drawnTo = -1;
}

// Draw the rows near the viewport and the arrows between them.
function draw(everything) {
  const first = Math.max(0, Math.floor(chart.scrollTop / ROW) - AROUND);
  const end = Math.min(shown.steps.length, Math.ceil((chart.scrollTop + chart.clientHeight) / ROW) + AROUND);
  const [from, to] = everything ? [0, shown.steps.length] : [first, end];
  if (!everything && from >= drawnFrom && to <= drawnTo && drawnTo - drawnFrom < 6 * AROUND + (to - from)) return;
  drawnFrom = from;
  drawnTo = to;
  const wanted = new Set(shown.steps.slice(from, to));
  for (const [step, row] of rows) if (!wanted.has(step)) { row.remove(); rows.delete(step); }
  for (const step of wanted) {
    if (rows.has(step)) continue;
    const row = rowOf(step);
    rows.set(step, row);
    grid.append(row);
  }
  drawArrows(from, to);
}

function rowOf(step) {
  const told = step ? data.steps[step - 1] : { say: "the start", moved: null, broken: false, phase: "trace" };
  const number = told.phase === "trace" ? String(step) : told.phase === "cycle" ? "⟳" : "…";
  const small = told.moved || "";
  const row = make("div", { class: `row ${told.phase}${told.broken ? " broken" : ""}`, "data-step": step, role: "button", id: `row-${step}`,
    tabindex: step === current ? 0 : -1, "aria-current": step === current ? "step" : null,
    style: `top: ${HEAD + ROW * shown.place[step]}px` },
  make("div", { class: "say" }, make("span", { class: "n" }, number),
    make("div", { class: "text" }, make("span", { title: told.say }, told.say),
      told.broken ? make("span", { class: "mark" }, `✗ ${data.invariant}`) : small && make("small", { title: small }, small))));
  for (const { lane } of columns) row.append(make("div", { class: "cell" }, pill(step, lane)));
  row.onclick = () => go(step);
  return row;
}

// Show a step's changes to a lane: facts named in the evidence first, minor facts omitted.
function pill(step, lane) {
  const changes = changesOf(step, lane).filter(({ fact }) => !fact[MINOR]).sort((a, b) => b.fact[NAMED] - a.fact[NAMED]);
  if (!changes.length) return null;
  const most = changes.length > 3 ? 2 : 3;
  const size = changes.length === 1 ? "pill one" : changes.length === 2 ? "pill two" : "pill";
  const said = changes.map(({ label, was, now }) => `${label}: ${was ? whole(was) : "none"} → ${now ? whole(now) : "none"}`);
  return make("div", { class: size, title: said.join("\n") },
    ...changes.slice(0, most).map(({ fact, now }) => make("div", {},
      make(now ? "b" : "s", { class: fact[NAMED] ? "named" : null }, fact[BRIEF_LABEL]), now ? ` ${fact[BRIEF]}` : "")),
    changes.length > most ? make("div", {}, make("i", {}, `and ${changes.length - most} more`)) : null);
}

function drawArrows(from, to) {
  const width = columns.reduce((sum, column) => sum + column.width, 0);
  const next = make("svg", { width, height: ROW * shown.steps.length, "aria-hidden": "true" },
    make("defs", {}, make("marker", { id: "tip", viewBox: "0 0 10 10", refX: 9, refY: 5, markerWidth: 9, markerHeight: 9,
      markerUnits: "userSpaceOnUse", orient: "auto" }, make("path", { d: "M0 0.5 L10 5 L0 9.5 Z", fill: "context-stroke" }))));
  const y = (place) => ROW * (place + 0.5);
  columns.forEach(({ lane, middle }) => {
    let begin = from;
    const standing = (place) => states[shown.steps[place]][lane][0];
    for (let place = from + 1; place <= to; place += 1) {
      if (place < to && standing(place) === standing(begin)) continue;
      const y2 = place === shown.steps.length ? y(place - 1) + 22 : y(place);
      next.append(make("line", { class: `life ${standing(begin)}`, x1: middle, x2: middle, y1: y(begin), y2 }));
      begin = place;
    }
  });
  const at = new Map(columns.map((column, number) => [column.lane, { ...column, number }]));
  for (const flight of flights) {
    const ended = flight.ended === null ? flight.sent : flight.ended;
    if (shown.place[ended] < from || shown.place[flight.sent] >= to || !at.has(flight.source) || !at.has(flight.target)) continue;
    if (!shown.all() && !(shown.isAsked(flight.sent) && shown.isAsked(ended))) continue;
    next.append(arrow(flight, at.get(flight.source), at.get(flight.target), y));
  }
  canvas.replaceWith(next);
  if (!next.isConnected) grid.append(next);
  canvas = next;
  mark();
}

// Return how far a lane's box at a step extends from the lane's line.
function reach(step, number) {
  const row = rows.get(step);
  const box = row && row.children[1 + number].firstElementChild;
  return box ? box.offsetWidth / 2 + 2 : 3;
}

function arrow(flight, from, to, y) {
  const flying = flight.ended === null, lost = flight.fate === "lost";
  const way = Math.sign(to.middle - from.middle) || 1;
  const x1 = from.middle + way * reach(flight.sent, from.number), y1 = y(shown.place[flight.sent]);
  let x2 = to.middle, y2 = y1 + 26;
  if (flying) x2 = x1 + (x2 - x1) * 0.35;
  else {
    y2 = y(shown.place[flight.ended]);
    x2 = lost ? x1 + (x2 - x1) * 0.6 : x2 - way * reach(flight.ended, to.number);
  }
  const kind = flying ? "flying" : lost ? "lost" : "";
  const shape = make("g", {}, make("line", { class: `flight ${kind}`, x1, y1, x2, y2, "data-sent": flight.sent, "data-ended": flying ? -1 : flight.ended,
    "marker-end": lost || flying ? null : "url(#tip)" }, make("title", {}, `${flight.message}: ${flight.fate}`)));
  if (lost) {
    for (const turn of [1, -1]) shape.append(make("line", { class: "cross", x1: x2 - 5, y1: y2 - 5 * turn, x2: x2 + 5, y2: y2 + 5 * turn }));
  }
  if (!flying && Math.abs(x2 - x1) > 7 * flight.word.length + 16) {
    shape.append(make("text", { x: (x1 + x2) / 2, y: (y1 + y2) / 2 - 4 }, flight.word));
  }
  return shape;
}

// Highlight the arrows of the current step.
function mark() {
  for (const line of canvas.querySelectorAll(".flight")) {
    line.classList.toggle("now", current > 0 && (Number(line.dataset.sent) === current || Number(line.dataset.ended) === current));
  }
}

// Show how many lanes are scrolled out of view on each side.
function sideways() {
  const say = head.firstElementChild.offsetWidth;
  const seen = [chart.scrollLeft, chart.scrollLeft + chart.clientWidth - say];
  const left = columns.filter(({ middle }) => middle < seen[0]), right = columns.filter(({ middle }) => middle > seen[1]);
  for (const [id, hidden, words] of [["more-left", left, (words) => `◂ ${words}`], ["more-right", right, (words) => `${words} ▸`]]) {
    byId(id).hidden = hidden.length === 0;
    byId(id).textContent = words(hidden.length === 1 ? lanes[hidden[0].lane].title : `${hidden.length} more`);
    byId(id).title = hidden.map(({ lane }) => lanes[lane].title).join("\n");
  }
}
