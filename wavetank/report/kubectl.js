"use strict";
// The kubectl tab: the pods and the Events after the selected step. See kubectl/page_steps.py.
const MAX_TABLE_ROWS = 50; // rows that are drawn without a click
const NONE = "<none>";
const NORMAL_STATUS = /^(Running|Completed|Pending|ContainerCreating|PodInitializing|Terminating|Init:\d+\/\d+)$/;

// As format_duration in kubectl/ages.py: [below this many seconds, the unit, a second unit].
const UNIT_SECONDS = { s: 1, m: 60, h: 3600, d: 86400, y: 365 * 86400 };
const AGE_FORMATS = [[120, "s"], [600, "m", "s"], [3 * 3600, "m"], [8 * 3600, "h", "m"], [2 * 86400, "h"],
  [8 * 86400, "d", "h"], [730 * 86400, "d"], [2920 * 86400, "y", "d"], [Infinity, "y"]];
function formatDuration(seconds) {
  if (seconds < 0) return seconds < -1 ? "<invalid>" : "0s";
  const [, large, small] = AGE_FORMATS.find(([limit]) => seconds < limit);
  const rest = small && Math.floor((seconds % UNIT_SECONDS[large]) / UNIT_SECONDS[small]);
  return `${Math.floor(seconds / UNIT_SECONDS[large])}${large}${rest ? rest + small : ""}`;
}
const ageOf = (time) => formatDuration(data.steps[view.step].clock - time);

const kubectlTable = (name, headings, rows) => make("table", { class: "kubectl", "aria-label": name },
  make("tr", {}, headings.map((text) => make("th", { scope: "col" }, text))), rows);

function drawPodRow([key, [, ready, status, restarts, restartedAt, createdAt, ip, node, nominated, gates, lastExit]]) {
  const below = (label, text) => text !== NONE && make("div", { class: "aside" }, label, text);
  const name = `Pod ${key}`;
  const changed = view.step > 0 && key in (data.steps[view.step].pods || {}) && "changed";
  return [make("tr", { class: changed },
    make("td", { class: "wraps" }, make("button", { class: "link", onclick: () => showTab("Objects", name) }, key.replace(/^default\//, "")), below("", ip)),
    make("td", {}, ready, below("gates ", gates)),
    make("td", { class: classes(status.length > 17 && "wraps", !NORMAL_STATUS.test(status) && "abnormal") }, status),
    make("td", {}, restartedAt === null ? `${restarts}` : `${restarts} (${ageOf(restartedAt)} ago)`),
    make("td", {}, ageOf(createdAt)),
    make("td", { class: node.length > 6 && "wraps" }, node, below("nominated ", nominated))),
  lastExit && make("tr", { class: classes("message", changed) }, make("td", { colspan: "6", class: "abnormal" }, `Last State: ${lastExit}`))];
}

function drawEventRow([id, [time, step]]) {
  const [, type, reason, object, message] = data.eventRows[id], changed = step === view.step && "changed";
  return [make("tr", { class: changed },
    make("td", {}, make("button", { class: "link", title: `Go to step ${step}`, onclick: () => selectVisibly(step) }, ageOf(time))),
    make("td", { class: type === "Warning" && "abnormal" }, type),
    make("td", { class: reason.length > 20 && "wraps" }, reason), make("td", { class: "wraps" }, object)),
  make("tr", { class: classes("message", changed) }, make("td", { colspan: "4", class: "aside" }, message))];
}

// Return [row number, [time, step]] for the last occurrence of each Event so far, newest first.
function eventsAt(last) {
  const seen = new Map();
  for (let step = 0; step <= last; step += 1) {
    for (const [id, time] of data.steps[step].reported || []) {
      seen.delete(id);
      seen.set(id, [time, step]);
    }
  }
  return [...seen].sort((a, b) => a[1][0] - b[1][0]).reverse();
}

// Draw the rows of the objects involved, and the others on request.
function drawKubectlSection(title, noun, rows, isInvolved, drawTable) {
  const first = rows.filter(isInvolved).slice(0, MAX_TABLE_ROWS), shown = new Set(first);
  const others = rows.filter((row) => !shown.has(row));
  return make("section", {}, make("h2", {}, title),
    !rows.length && make("p", { class: "aside" }, "No resources found"), first.length && drawTable(first),
    others.length && disclosure(count(others.length, `other ${noun}`), () => drawTable(others), false));
}

function drawKubectl() {
  const pods = [...stateAt("pods", view.step)].sort(([a], [b]) => (a < b ? -1 : 1));
  return [
    drawKubectlSection(make("code", {}, "kubectl get pods -o wide"), "pod", pods, ([, row]) => row[0] || !NORMAL_STATUS.test(row[2]),
      (rows) => kubectlTable("Pods", ["NAME", "READY", "STATUS", "RESTARTS", "AGE", "NODE"], rows.map(drawPodRow))),
    drawKubectlSection([make("code", {}, "kubectl get events"), make("span", { class: "aside" }, " newest first")], "event", eventsAt(view.step), ([id]) => data.eventRows[id][0],
      (rows) => kubectlTable("Events", ["LAST SEEN", "TYPE", "REASON", "OBJECT"], rows.map(drawEventRow))),
  ];
}
