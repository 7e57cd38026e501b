"use strict";
// The report of a whole run: the table of check, the details of one cell, and the findings.
const cells = (source.table?.rows || []).flatMap(([, own]) => own);

// The findings, and then the details of each cell. #finding=N opens the trace of the Nth entry.
const entries = [...(source.findings || []), ...cells.map(([, health, details], at) => details && { ...details, health, cell: at + 1 })];

const BADGES = { warning: "differs", degraded: "differs", conditional: "differs", note: "time", undecided: "time", neutral: "time" };

async function unpackTrace(trace) {
  const bytes = Uint8Array.from(atob(source.traces[trace.packed]), (each) => each.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate"))).json();
}

function drawEntry(shown) {
  return make("article", {},
    make("h2", {}, make("span", { class: `badge ${BADGES[shown.health || shown.severity] || "fault"}` }, shown.severity), " ", shown.title),
    shown.location && make("p", {}, make("code", {}, shown.location)),
    shown.lines.map((text) => make("p", {}, text)),
    shown.trace ? make("a", { href: `#finding=${entries.indexOf(shown) + 1}` }, `Open the trace (${shown.trace.length})`) : make("p", { class: "aside" }, "There is no trace."));
}

// The details of the selected cell open below its row.
function drawTable({ headings, rows }, selected) {
  const drawCell = (cell) => {
    const [text, health, details] = cell, number = cells.indexOf(cell) + 1, isOpen = number === selected?.cell;
    return make("td", { class: health }, details ? make("a", { id: `cell-${number}`, href: `#cell=${isOpen ? "" : number}`, "aria-expanded": String(isOpen) }, text) : text);
  };
  const drawRow = ([title, own]) => [
    make("tr", {}, make("th", { scope: "row" }, title), own.map(drawCell)),
    own.includes(cells[selected?.cell - 1]) && make("tr", {}, make("td", { colspan: headings.length }, drawEntry(selected)))];
  return make("div", { class: "answers" }, make("table", { "aria-label": "What each Service survives" },
    make("thead", {}, make("tr", {}, headings.map((text) => make("th", { scope: "col" }, text)))),
    make("tbody", {}, rows.map(drawRow))));
}

function drawReport(cell) {
  const { table } = source, drawLines = (lines) => lines.map((text) => make("p", {}, text));
  byId("report").replaceChildren(make("div", {},
    make("h1", {}, source.title), drawLines(source.summary),
    cells.length && [drawTable(table, entries.find((each) => each?.cell === cell)), make("p", { class: "aside" }, "Select a cell to see its cause, its fix and its trace.")],
    table?.coverage.length && disclosure("Coverage", () => drawLines(table.coverage), false),
    source.findings.map(drawEntry)));
  byId(`cell-${cell}`)?.focus();
}
