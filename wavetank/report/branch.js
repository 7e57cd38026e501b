"use strict";
// Interactive mode: lists the enabled actions of the selected step and sends commands to the server.
const MAX_ACTIONS_LISTED = 50; // per group; a search narrows the list
const OPEN_STATUSES = ["Not checked", "Violated", "Not converged yet"];
const branch = { options: null, filter: "", message: "", open: new Set(), queue: Promise.resolve(), pending: 0, isSent: false };

async function post(command, fields) {
  const body = JSON.stringify({ at: view.step, version: data.session.version, ...fields });
  let response;
  try {
    response = await fetch(`/${location.pathname.split("/")[1]}/api/${command}`, { method: "POST", headers: { "Content-Type": "application/json" }, body });
  } catch {
    throw new Error("The server has stopped. Start it again with wavetank show --interactive.");
  }
  const result = await response.json();
  if (result.error) throw new Error(result.error);
  return result;
}

// Commands run one at a time, in order.
function enqueue(work) {
  branch.pending += 1;
  document.body.dataset.busy = "true";
  branch.queue = branch.queue.then(work).catch((error) => {
    branch.message = error.message;
    byId("message").textContent = error.message;
  }).then(() => {
    branch.pending -= 1;
    document.body.dataset.busy = String(branch.pending > 0);
  });
}

// A command changes what is under the pointer, so the rest of its double-click has no effect.
document.addEventListener("click", (click) => {
  if (click.detail < 2) branch.isSent = false;
  else if (branch.isSent) {
    click.preventDefault();
    click.stopPropagation();
  }
}, true);

// A command is about the run and the step that were on the screen when the user chose it.
function send(command, fields) {
  const chosenIn = data, at = view.step;
  branch.isSent = true;
  enqueue(async () => {
    if (data !== chosenIn && command !== "save") throw new Error("The run was still changing, so your last choice was ignored.");
    const result = await post(command, { at, ...fields });
    branch.message = result.message || "";
    if (result.page) {
      load(result.page);
      branch.options = result.options;
      Object.assign(view, { flow: null, search: "", step: result.options.at });
      byId("search").value = "";
    }
    drawHeadline();
    select(view.step);
    if (document.activeElement === document.body) (byId("filter") || byId("chart")).focus({ preventScroll: true });
  });
}

// Return the options of the selected step, or null while they are being fetched.
function currentOptions() {
  const isCurrent = () => branch.options && branch.options.at === view.step;
  if (isCurrent()) return branch.options;
  enqueue(async () => {
    if (isCurrent()) return;
    branch.options = (await post("options")).options;
    drawPanel();
  });
  return null;
}

function drawActionGroups(options) {
  const words = branch.filter.toLowerCase().split(/\s+/);
  const groups = options.groups.map((group) => {
    const found = group.actions.filter(([, text]) => words.every((word) => `${group.name} ${text}`.toLowerCase().includes(word)));
    const list = () => [
      found.slice(0, MAX_ACTIONS_LISTED).map(([index, text]) => make("button", { class: "action", onclick: () => send("take", { index }) }, text)),
      found.length > MAX_ACTIONS_LISTED && make("p", { class: "aside" }, `and ${found.length - MAX_ACTIONS_LISTED} more; search to narrow the list`)];
    const isOpen = Boolean(branch.filter) || branch.open.has(group.name) || (!group.fault && found.length <= 6);
    const remember = (click) => click.target.closest("summary") && (click.currentTarget.open ? branch.open.delete(group.name) : branch.open.add(group.name));
    return found.length && disclosure(`${group.name} (${found.length})`, list, isOpen, { onclick: remember });
  });
  const section = (title, isFault) => {
    const own = groups.filter((drawn, at) => drawn && options.groups[at].fault === isFault);
    return make("section", {}, make("h2", {}, title), own.length ? own : make("p", { class: "aside" }, branch.filter ? "No match." : "None is enabled."));
  };
  const spent = () => options.spent.map((fault) => make("button", { class: "action", onclick: () => send("allow", { fault }) }, `Allow one more ${fault}`));
  return [section("Actions", false), section("Faults", true), options.spent.length && disclosure("Raise a fault limit", spent, false)].filter(Boolean);
}

function drawActions() {
  const options = currentOptions(), later = lastStep() - view.step;
  if (options && options.violated) return make("p", {}, "An invariant is violated here. Step back, or select an earlier step, to branch.");
  const list = make("div", { id: "actions" }, options ? drawActionGroups(options) : "Loading…");
  const filter = make("input", {
    id: "filter", type: "search", value: branch.filter, placeholder: "Search actions ( a ); Enter takes the first", "aria-label": "Search actions",
    oninput: () => {
      branch.filter = filter.value;
      if (options) list.replaceChildren(...drawActionGroups(options));
    },
    onkeydown: (key) => key.key === "Enter" && !key.repeat && list.querySelector("section .action")?.click(),
  });
  setTimeout(() => document.activeElement === filter && filter.selectionEnd === 0 && filter.select());
  return [filter, later > 0 && make("p", { class: "aside" }, `An action here replaces ${count(later, "later step")}.`), list];
}

function drawInvariants() {
  const options = currentOptions();
  if (!options) return "Loading…";
  return options.invariants.map(([title, rows]) => rows.length && disclosure(make("b", {}, `${title} (${rows.length})`),
    () => rows.map(([name, text]) => make("p", { class: "invariant" }, make("code", {}, name), make("span", { class: "aside" }, text))), OPEN_STATUSES.includes(title)));
}

// Each command that removes steps names them.
function labelCommands() {
  const from = (first) => (first === lastStep() ? `step ${first}` : `steps ${first} to ${lastStep()}`);
  const label = (command, text) => { byId(command).firstChild.textContent = text; };
  label("back", view.step ? `Step back: remove ${from(view.step)}` : "Step back");
  label("converge", view.step < lastStep() ? `Run until converged: replace ${from(view.step + 1)}` : "Run until converged");
}

function drawCommands() {
  const button = (command, text, key) => make("button", { id: command, "aria-keyshortcuts": key, onclick: () => send(command) }, text, " ", key && make("kbd", {}, key));
  return make("div", { class: "commands" },
    button("save", "Save as trace", "s"), button("reset", "Reset to the loaded run"), button("back", "Step back", "u"), button("converge", "Run until converged", "c"),
    make("span", { id: "message", role: "status" }, branch.message));
}
