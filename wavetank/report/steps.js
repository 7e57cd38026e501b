"use strict";
// Navigation by mouse, keyboard and address (#step=7, #finding=2&step=7, #cell=3). This starts the page.
let entry = null; // the open finding or cell, in the report of a whole run

// Scroll so that the selected step is in view: its end if it is the last one, else its start.
function reveal() {
  const chart = byId("chart"), row = chart.querySelector("[aria-current]");
  if (!row) return;
  let end = row; // what befalls the clients after a step may be below its row
  while (data.steps[view.step].after.length && end.nextElementSibling?.matches(".call, .lines")) end = end.nextElementSibling;
  const top = row.offsetTop - byId("lanes").offsetHeight, bottom = end.offsetTop + end.offsetHeight - chart.clientHeight + 4;
  if ((view.step === lastStep() || view.step === violatingStep()) && levelOf(view.step) !== EXPANDED) chart.scrollTop = bottom;
  else if (chart.scrollTop > top || chart.scrollTop < bottom) chart.scrollTop = chart.scrollTop > top ? top : Math.min(top, bottom);
  // In a small window, the page scrolls too. Of a long step, it shows the part that the chart shows.
  const inner = row.getBoundingClientRect(), outer = chart.getBoundingClientRect();
  const below = Math.min(inner.bottom, outer.bottom) - innerHeight;
  if (outer.top < 0) byId("position").scrollIntoView({ block: "nearest" });
  else if (below > 0) scrollBy(0, Math.ceil(below));
}

// Redraw the chart, keeping the selected step where it is on the screen.
function redrawInPlace() {
  const chart = byId("chart"), hadFocus = chart.contains(document.activeElement);
  const position = () => chart.querySelector(`[data-step="${view.step}"]`)?.getBoundingClientRect().top;
  const scrolled = chart.scrollTop, before = position();
  drawChart();
  chart.scrollTop = scrolled;
  if (before !== undefined && position() !== undefined) chart.scrollTop += position() - before;
  if (hadFocus) chart.focus({ preventScroll: true });
}

function select(number, scroll = true) {
  view.step = Math.max(0, Math.min(lastStep(), number));
  const { round } = data.steps[view.step];
  byId("position").textContent = `step ${view.step} of ${lastStep()}${round ? `, round ${round}` : ""}`;
  byId("unfollow").hidden = view.flow === null;
  drawServices();
  redrawInPlace();
  if (scroll) reveal();
  drawPanel();
  if (data.session) labelCommands();
  history.replaceState(null, "", `#${entry ? `finding=${entries.indexOf(entry) + 1}&` : ""}step=${view.step}`);
}

// Return whether the search or the followed request leaves a step visible.
const isVisible = (n) => (view.flow !== null ? eventsOf(data.steps[n]).some(inFlow) : !view.search || matchesSearch(n));

// Select the step of a link or an address, and end a filter that hides it.
function selectVisibly(number) {
  if (!isVisible(Math.min(number, lastStep()))) {
    view.search = byId("search").value = "";
    view.flow = null;
  }
  select(number);
}

// The keys then move through the steps, and do not scroll the box that has the link.
function goTo(number) {
  selectVisibly(number);
  byId("chart").focus({ preventScroll: true });
}

function move(by) {
  let target = view.step, left = Math.abs(by);
  for (let n = view.step + Math.sign(by); left && n >= 0 && n <= lastStep(); n += Math.sign(by)) {
    if (isVisible(n)) [target, left] = [n, left - 1];
  }
  select(target);
}

function setLevel(number, level) {
  view.levels.set(number, Math.max(CLOSED, Math.min(EXPANDED, level)));
  select(number, false);
}

function follow(flow, number) {
  view.flow = flow;
  view.levels.clear();
  select(number);
}

function clearFilters() {
  view.search = byId("search").value = "";
  follow(null, view.step);
  byId("chart").focus();
}

const KEYS = {
  ArrowDown: () => move(1), j: () => move(1), ArrowUp: () => move(-1), k: () => move(-1),
  PageDown: () => move(10), PageUp: () => move(-10), Home: () => select(0), End: () => select(lastStep()),
  ArrowRight: () => setLevel(view.step, levelOf(view.step) + 1), ArrowLeft: () => setLevel(view.step, levelOf(view.step) - 1),
  "/": () => byId("search").focus(), Escape: clearFilters,
};
const SESSION_KEYS = {
  u: () => send("back"), c: () => send("converge"), s: () => send("save"),
  a: () => { showTab("Actions"); enqueue(() => byId("filter")?.focus()); },
};

document.addEventListener("keydown", (key) => {
  if (byId("viewer").hidden || key.ctrlKey || key.metaKey || key.altKey) return;
  const isTyping = key.target.matches?.("input[type=search]");
  const isScrolling = key.target.closest?.("#panel, #headline > section") && /^(Arrow|Page|Home|End)/.test(key.key);
  const handler = KEYS[key.key] || (data.session && !key.repeat && SESSION_KEYS[key.key]);
  if (!handler || ((isTyping || isScrolling) && key.key !== "Escape")) return;
  key.preventDefault();
  handler();
});
byId("first").onclick = KEYS.Home;
byId("previous").onclick = KEYS.ArrowUp;
byId("next").onclick = KEYS.ArrowDown;
byId("last").onclick = KEYS.End;
byId("unfollow").onclick = clearFilters;
byId("all").onchange = () => follow(view.flow, view.step);
byId("search").oninput = () => {
  view.search = normalized(byId("search").value);
  select(view.step);
};
byId("search").addEventListener("keydown", (key) => key.key === "Enter" && selectMatch(view.step));
byId("chart").addEventListener("keydown", (key) => key.key === "Enter" && key.target === byId("chart") && selectMatch(view.step + 1));
window.addEventListener("resize", () => byId("viewer").hidden || redrawInPlace());

async function route() {
  const address = new URLSearchParams(location.hash.slice(1));
  entry = entries[address.get("finding") - 1];
  let wanted = source.findings ? entry?.trace : source;
  if (wanted?.packed !== undefined) wanted = await unpackTrace(wanted);
  byId("viewer").hidden = !wanted;
  byId("report").hidden = Boolean(wanted);
  if (!wanted) return drawReport(Number(address.get("cell")));
  if (!data.steps.length || source.findings) {
    Object.assign(view, { unfolded: new Set(), flow: null, search: "", tab: null });
    byId("search").value = "";
    load(wanted);
  }
  drawHeadline();
  if (/^\d+$/.test(address.get("step"))) return selectVisibly(Number(address.get("step")));
  return selectVisibly(violatingStep() < 0 ? lastStep() : violatingStep());
}

window.addEventListener("hashchange", route);
route();
