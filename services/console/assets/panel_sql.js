/* SPDX-License-Identifier: Apache-2.0 */
/* panel_sql.js: the SQL editor, with the schema browser, results and plans. */
import {query} from "./api.js";
import {element, errorLine} from "./dom.js";
import {planTree, resultTable} from "./results.js";
import {schemaBrowser} from "./schema.js";

const MAX_ROWS = 1000;
/* A semicolon, or any token that can contain one. */
const TOKENS = /;|'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|--.*|\/\*[^]*?(?:\*\/|$)/g;

/* The statement around `cursor`. EXPLAIN applies to one statement only, and the rest would run. */
function statementAt(text, cursor) {
  const ends = Array.from(text.matchAll(TOKENS)).filter((m) => m[0] === ";").map((m) => m.index);
  let found = "";
  let start = 0;
  for (const end of [...ends, text.length]) {
    const statement = text.slice(start, end);
    if (/\w/.test(statement.replace(TOKENS, ""))) found = statement;
    if (found && end + 1 >= cursor) break;
    start = end + 1;
  }
  return found;
}

function summary(result, milliseconds) {
  const count = (n, noun) => `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;
  const parts = [];
  if (result.columns.length)
    parts.push((result.truncated ? "First " : "") + count(result.rows.length, "row"));
  if (result.changes !== undefined) parts.push(`${count(result.changes, "row")} changed`);
  return [...parts, `${Math.round(milliseconds)} ms`].join(" · ");
}

function create(section) {
  const error = errorLine();
  const status = element("span", {className: "muted", role: "status"});
  const output = element("div", {className: "output"});
  const holder = element("div");
  const completions = Object.create(null);
  const runButton = element("button", {className: "primary", title: "Ctrl-Enter"}, "Run");
  const planButton = element("button", {}, "Explain");
  const cancelButton = element("button", {disabled: true}, "Cancel");
  let running = null;

  function setRunning(controller) {
    running = controller;
    runButton.disabled = planButton.disabled = Boolean(controller);
    cancelButton.disabled = !controller;
  }

  const execute = error.guard(async (text, isPlan) => {
    const started = performance.now();
    if (running || !text.trim()) return;
    setRunning(new AbortController());
    status.textContent = "Running…";
    error.textContent = "";
    output.replaceChildren();
    try {
      const result = await query(isPlan ? `EXPLAIN QUERY PLAN ${text}` : text,
        {maxRows: MAX_ROWS, signal: running.signal});
      if (result.columns.length) output.append((isPlan ? planTree : resultTable)(result));
      status.textContent = isPlan ? "Plan" : summary(result, performance.now() - started);
      if (result.changes !== undefined || result.truncated) schema.refresh();
    } catch (failure) {
      status.textContent = "";
      if (failure.name !== "AbortError") throw failure;
      status.textContent = "Cancelled. A change may already have been committed.";
    } finally {
      setRunning(null);
    }
  });

  const schema = schemaBrowser({
    completions,
    run: (text) => execute(text, false),
    show(text) {
      status.textContent = "Definition";
      output.replaceChildren(element("pre", {}, text));
    },
  });
  section.append(schema.node, element("div", {className: "workspace"}, holder,
    element("div", {className: "toolbar"}, runButton, planButton, cancelButton, status),
    error, output));

  const run = () => execute(editor.getSelection() || editor.getValue(), false);
  const editor = CodeMirror(holder, {
    mode: "text/x-sqlite",
    value: "-- Ctrl-Enter runs the selection, or everything. Ctrl-Space completes a name.\n",
    lineNumbers: true,
    screenReaderLabel: "SQL",
    hintOptions: {tables: completions},
    extraKeys: {"Ctrl-Enter": run, "Cmd-Enter": run, "Ctrl-Space": "autocomplete", "Tab": false},
  });
  editor.setCursor(1, 0);
  runButton.onclick = run;
  planButton.onclick = () =>
    execute(statementAt(editor.getValue(), editor.indexFromPos(editor.getCursor("to"))), true);
  cancelButton.onclick = () => running.abort();

  return () => {
    editor.refresh();
    editor.focus();
    schema.refresh();
  };
}

export default {id: "sql", title: "SQL", role: "read", create};
