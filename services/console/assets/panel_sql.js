/* SPDX-License-Identifier: Apache-2.0 */
/* panel_sql.js: the SQL editor, with the schema browser, results and plans. */
import {exactQuery} from "./api.js";
import {element, errorLine, toolbar} from "./dom.js";
import {exportButtons} from "./export.js";
import {importButton, importTable} from "./import.js";
import {planTree, resultTable, summary} from "./results.js";
import {rowEditor} from "./row_editor.js";
import {schemaBrowser} from "./schema.js";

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
      const result = await exactQuery("v1/sql",
        JSON.stringify({sql: isPlan ? `EXPLAIN QUERY PLAN ${text}` : text}), running.signal);
      if (isPlan) output.append(planTree(result));
      else if (result.columns.length)
        output.append(toolbar(...exportButtons(result, error)), resultTable(result));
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
    async edit(table) {
      output.replaceChildren(...await rowEditor(section, table));
      status.textContent = `Rows of ${table}`;
    },
    show(text) {
      status.textContent = "Definition";
      output.replaceChildren(element("pre", {}, text));
    },
  });
  const importer = importButton(section, "Table", async (table, text, file) => {
    status.textContent = `Rows imported into ${table}: ${await importTable(table, text, file)}`;
    await schema.refresh();
  });
  section.append(schema.node, element("div", {className: "workspace"}, holder,
    toolbar(runButton, planButton, cancelButton, importer, status), error, output));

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
