"use strict";
// Renders an API object as YAML, with the lines that differ from its previous version marked.
const CONTEXT_LINES = 2;
const isCollection = (value) => value !== null && typeof value === "object" && Object.keys(value).length > 0;

function yamlScalar(value) {
  const isPlain = typeof value === "string" && /^[A-Za-z/][\w./-]*(:[\w./-]+)?$/.test(value) && !/^(true|false|null|yes|no|on|off|y|n)$/i.test(value);
  return isPlain ? value : JSON.stringify(value);
}

// Return {path, text} for each line. A list item's path uses its type or name, if it has one.
function yamlLines(value, path = "", indent = "") {
  const lines = [];
  for (const [key, item] of Object.entries(value)) {
    if (Array.isArray(value)) {
      const at = `${path}/${(isCollection(item) && (item.type || item.name)) || key}`;
      const inner = isCollection(item) ? yamlLines(item, at, `${indent}  `) : [{ path: at, text: `${indent}  ${yamlScalar(item)}` }];
      inner[0].text = `${indent}- ${inner[0].text.slice(indent.length + 2)}`;
      lines.push(...inner);
    } else {
      const at = `${path}/${key}`, head = `${indent}${yamlScalar(key)}:`;
      lines.push({ path: at, text: isCollection(item) ? head : `${head} ${yamlScalar(item)}` });
      if (isCollection(item)) lines.push(...yamlLines(item, at, Array.isArray(item) ? indent : `${indent}  `));
    }
  }
  return lines;
}

// Return {sign, path, text} for each line of both versions. Either version may be undefined.
function diffYaml(before, after) {
  const old = before ? yamlLines(before) : [], now = after ? yamlLines(after) : [];
  const id = (line) => `${line.path} ${line.text}`;
  const inOld = new Set(old.map(id)), inNew = new Set(now.map(id));
  const lines = [];
  let at = 0;
  const takeRemoved = () => {
    for (; at < old.length && !inNew.has(id(old[at])); at += 1) lines.push({ ...old[at], sign: "-" });
  };
  for (const line of now) {
    takeRemoved();
    if (inOld.has(id(line))) at += 1;
    lines.push({ ...line, sign: inOld.has(id(line)) ? " " : "+" });
  }
  for (; at < old.length; at += 1) if (!inNew.has(id(old[at]))) lines.push({ ...old[at], sign: "-" });
  return lines;
}

// With onlyChanges, unchanged lines are omitted, except for the parents and neighbours of changes.
function drawYaml(before, after, onlyChanges) {
  const lines = diffYaml(before, after), drawn = [];
  const changed = lines.map((line, at) => ({ ...line, at })).filter((line) => line.sign !== " ");
  const isContext = (line, at) => changed.some((c) => Math.abs(c.at - at) < CONTEXT_LINES || c.path.startsWith(`${line.path}/`));
  let skipping = false;
  lines.forEach((line, at) => {
    const isShown = !onlyChanges || isContext(line, at);
    const tag = { "+": "ins", "-": "del", " ": "span" }[line.sign];
    if (isShown) drawn.push(make(tag, {}, `${line.sign} ${line.text}`));
    else if (!skipping) drawn.push(make("span", { class: "aside" }, "  …"));
    skipping = !isShown;
  });
  return make("div", { class: "yaml" }, drawn);
}
