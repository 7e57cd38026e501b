"use strict";
// The headline of a trace.
const MAX_EVIDENCE_LINES = 2;
const MAX_STEP_LINKS = 4;
const OPEN_SECTIONS = ["Warning", "Meanwhile", "Fix", "Outage", "Recovery", "Calls"];

const stepLink = (number, text) => make("button", { class: "link", onclick: () => goTo(number) }, text || `step ${number}`);

function drawEvidence() {
  const past = data.violations.flatMap(({ step, invariant, evidence }, at) => [...(at ? [`${invariant} is violated in step ${step}:`] : []), ...evidence]);
  const lines = [...data.evidence, ...past].map((text) => make("p", {}, text)), more = lines.slice(MAX_EVIDENCE_LINES);
  return lines.length && make("div", { class: "evidence" }, lines.slice(0, MAX_EVIDENCE_LINES), more.length && disclosure(`${more.length} more`, () => more, false));
}

// Each part of an outage is a numbered segment of the bar, and an item of the list below it.
function drawOutage(title, total) {
  const segments = data.outage.map(([seconds, text], at) => {
    const segment = make("span", { title: `${seconds} s: ${text}` }, String(at + 1));
    segment.style.flexGrow = seconds;
    return segment;
  });
  const label = `The parts of the outage, in order: ${data.outage.map(([seconds]) => `${seconds} s`).join(", ")}`;
  return [make("p", {}, make("b", {}, title), " ", total),
    make("div", { class: "outage-bar", role: "img", "aria-label": label }, segments),
    make("ol", { class: "outage-parts" }, data.outage.map(([seconds, text]) => make("li", {}, make("b", {}, `${seconds} s`), `: ${text}`)))];
}

// A procedure's calls are aligned in columns, and the line of an injection is highlighted.
function drawCalls(lines) {
  const drawLine = (text) => make("p", {}, /^ *>>>/.test(text) ? make("mark", {}, text) : text);
  return make("div", { class: "procedure-calls" }, lines.map(drawLine));
}

// A section of the explanation is a title followed by its lines.
function drawSection([title, ...lines]) {
  const section = (...content) => make("div", { class: "explanation" }, content);
  const drawLines = () => (title === "Calls" ? drawCalls(lines) : lines.map((text) => make("p", {}, text)));
  if (title === "Cause") return section(make("b", {}, title), drawLines());
  if (title === "Outage" && data.outage) return section(drawOutage(title, lines.at(-1)));
  return section(disclosure(title, drawLines, OPEN_SECTIONS.includes(title)));
}

// A column scrolls if it needs more height than the steps leave.
const drawColumn = (label, ...content) => make("section", { "aria-label": label, tabindex: "0" }, make("div", {}, content));

// Link to the steps that have a fault, or a user operation; namesOf(step) returns their names.
function drawStepLinks(namesOf) {
  const found = data.steps.flatMap((step, number) => namesOf(step).map((name) => [number, name]));
  const links = found.slice(0, MAX_STEP_LINKS).map(([number, fault], at) => [at > 0 && ", ", stepLink(number, `${fault} (step ${number})`)]);
  return found.length ? [links, found.length > MAX_STEP_LINKS && `, and ${found.length - MAX_STEP_LINKS} more`] : "none";
}

const notChecked = () => (data.session ? "is not checked on this branch" : "is not checked");

// "No violation" needs every check to be evaluated, in every step.
function drawVerdict() {
  const verdict = (name, style, ...text) => [make("code", {}, name), " ", make("span", { class: style }, text)];
  const [first] = data.violations, [open] = data.unchecked;
  if (!data.held) return verdict(data.invariant, "verdict", data.verdict);
  if (first) return verdict(first.invariant, "verdict", "is violated in ", stepLink(first.step));
  return open ? verdict(open[0], "undecided-verdict", notChecked()) : "No violation";
}

function drawUnchecked() {
  const lines = data.unchecked.map(([name, why], at) => (at || data.violations.length ? `${name} ${notChecked()}. ${why}` : why));
  if (lines.length && !data.violations.length) lines.push("No other invariant is violated so far.");
  return lines.length && make("p", { class: "unchecked" }, lines.join(" "));
}

function drawHeadline() {
  const fact = (name, ...value) => make("p", {}, make("b", {}, name), " ", ...value);
  const [step, buggy, correct] = data.divergence || [];
  const setting = make("p", {}, make("b", {}, `${data.layer} model: `), data.configuration, `; ${data.length}. `, make("b", {}, "Faults: "), drawStepLinks(faultsIn),
    data.steps.some((each) => each.operation) && [". ", make("b", {}, "User operations: "), drawStepLinks((each) => (each.operation ? [each.operation] : []))],
    data.level && [". ", make("b", {}, "Level:\u00a0"), data.level]);
  const sections = data.explanation || [];
  const cause = sections.find(([name]) => name === "Cause");
  const open = OPEN_SECTIONS.flatMap((wanted) => sections.filter(([name]) => name === wanted));
  const closed = sections.filter((each) => each !== cause && !open.includes(each));
  // The evidence and the setting go to the column that has more room.
  const isEvidenceLeft = !cause || open.length > 0, isSettingLeft = Boolean(data.divergence);
  const focused = document.activeElement.id;
  byId("headline").replaceChildren(...[
    drawColumn("Violation",
      source.findings && make("button", { id: "findings", class: "link", onclick: () => { location.hash = entry.cell ? `cell=${entry.cell}` : ""; } }, entry.cell ? "← The table" : "← All findings"),
      make("h1", {}, drawVerdict()), drawUnchecked(), data.says && make("p", { class: "aside" }, data.says.split(/(?<=\.)\s+(?=[A-Z])/)[0]),
      cause && drawSection(cause), isEvidenceLeft && drawEvidence(), isSettingLeft && setting),
    drawColumn("Details",
      !isSettingLeft && setting, !isEvidenceLeft && drawEvidence(), [...open, ...closed].map(drawSection),
      data.defect && fact(`${data.defect.label} ${data.defect.id}:`, data.defect.title),
      data.divergence && make("div", { class: "difference" },
        fact("≠ First difference from the correct model:", stepLink(step)),
        make("dl", {}, make("div", {}, make("dt", {}, "with the bug"), make("dd", {}, buggy)), make("div", {}, make("dt", {}, "correct"), make("dd", {}, correct))))),
    data.warning && make("p", { class: "drift", role: "alert" }, data.warning),
    data.session && drawCommands(),
  ].filter(Boolean));
  byId("emphasis").textContent = data.wasRead ? "◆ read by the invariant" : "◆ named in the evidence";
  byId("legend").textContent = data.legend;
  if (focused && document.activeElement === document.body) byId(focused)?.focus();
}
