/* SPDX-License-Identifier: Apache-2.0 */
/* panel_sql.js: the SQL editor, with the schema browser, results and plans. */
import {exactQuery, readQuery} from "./api.js";
import {element, errorLine, toolbar} from "./dom.js";
import {Grid} from "./grid.js";
import {loadedSource} from "./grid_loaded.js";
import {querySource} from "./grid_query.js";
import {importButton, importTable} from "./import.js";
import {linkButton, takeLinkedQuery} from "./query_link.js";
import {planTree, summary, warningLines} from "./results.js";
import {rowEditor} from "./row_editor.js";
import {schemaBrowser} from "./schema.js";
import {soleQuery, statementAt} from "./sql_text.js";

/** @typedef {{result: object, view: Node|string}} Outcome */

/** @param {string} sql @param {AbortSignal} signal */
const send = (sql, signal) =>
  exactQuery("v1/sql", JSON.stringify({sql, tag_vectors: true}), signal);

/**
 * Returns null, with nothing changed, unless the text is one query that does not write.
 * @param {string} text @param {AbortSignal} signal @returns {Promise<?Outcome>}
 */
async function runReadOnly(text, signal) {
  const sql = soleQuery(text);
  const result = sql && await readQuery(text, [], signal).catch((failure) => {
    if (failure.code !== "readonly") throw failure;
  });
  if (!result) return null;
  return {result, view: new Grid(result.columns, querySource(sql, result.columns, result))};
}

/** @param {string} text @param {AbortSignal} signal @returns {Promise<Outcome>} */
async function runAny(text, signal) {
  const outcome = await runReadOnly(text, signal);
  if (outcome) return outcome;
  const result = await send(text, signal);
  const {columns} = result;
  return {result, view: columns.length ? new Grid(columns, loadedSource(result)) : ""};
}

/**
 * EXPLAIN applies to one statement only, and any others would run.
 * @param {string} statement @param {AbortSignal} signal @returns {Promise<Outcome>}
 */
async function explain(statement, signal) {
  const result = await send(`EXPLAIN QUERY PLAN ${statement}`, signal);
  return {result, view: planTree(result)};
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
  let lastRun = ""; /* for a link, until the editor is used again */

  function setRunning(controller) {
    running = controller;
    runButton.disabled = planButton.disabled = Boolean(controller);
    cancelButton.disabled = !controller;
  }

  const execute = error.guard(async (text, runner) => {
    const started = performance.now();
    if (running || !text.trim()) return;
    lastRun = text;
    setRunning(new AbortController());
    status.textContent = "Running…";
    error.textContent = "";
    output.replaceChildren();
    try {
      const outcome = await runner(text, running.signal);
      if (!outcome) {
        status.textContent = "Not run: this link may change data. Read it, then press Run.";
        return;
      }
      const {result, view} = outcome;
      output.append(...warningLines(result), view);
      status.textContent =
        runner === explain ? "Plan" : summary(result, performance.now() - started);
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
    run: (text) => execute(text, runAny),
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
  const chosenText = () => editor.getSelection() || editor.getValue();
  const linker = linkButton(section, () => lastRun || chosenText());
  section.append(schema.node, element("div", {className: "workspace"}, holder,
    toolbar(runButton, planButton, cancelButton, linker, importer, status), error, output));

  const run = () => execute(chosenText(), runAny);
  const editor = CodeMirror(holder, {
    mode: "text/x-sqlite",
    value: "-- Ctrl-Enter runs the selection, or everything. Ctrl-Space completes a name.\n",
    lineNumbers: true,
    screenReaderLabel: "SQL",
    hintOptions: {tables: completions},
    extraKeys: {"Ctrl-Enter": run, "Cmd-Enter": run, "Ctrl-Space": "autocomplete", "Tab": false},
  });
  editor.setCursor(1, 0);
  editor.on("cursorActivity", () => lastRun = "");
  runButton.onclick = run;
  planButton.onclick = () =>
    execute(statementAt(editor.getValue(), editor.indexFromPos(editor.getCursor("to"))), explain);
  cancelButton.onclick = () => running.abort();

  return () => {
    const linked = takeLinkedQuery();
    if (linked) {
      editor.setValue(linked);
      execute(linked, runReadOnly);
    }
    editor.refresh();
    editor.focus();
    schema.refresh();
  };
}

export default {id: "sql", title: "SQL", role: "read", create};
