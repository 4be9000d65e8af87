/* SPDX-License-Identifier: Apache-2.0 */
/* panel_graph.js: runs Cypher, and shows the result as a drawing and a table. */
import {exactQuery} from "./api.js";
import {button, element, errorLine, labelled, setChoices, toolbar} from "./dom.js";
import {drawGraph} from "./graph_drawing.js";
import {Grid} from "./grid.js";
import {loadedSource} from "./grid_loaded.js";
import {summary, warningLines} from "./results.js";
import {tablesUsing} from "./schema.js";

const DRAWN_ROWS = 1000;

function create(section) {
  const [error, output, choice] = [errorLine(), element("div"), element("select")];
  const status = element("span", {className: "muted", role: "status"});
  const text = element("textarea", {rows: 3, ariaLabel: "Cypher", spellcheck: false,
    value: "MATCH (a) OPTIONAL MATCH (a)-[r]->(b) RETURN a, r, b LIMIT 50"});
  const run = element("button", {className: "primary", title: "Ctrl-Enter"}, "Run");
  let running;
  const cancel = Object.assign(button("Cancel", () => running.abort()), {disabled: true});

  run.onclick = error.guard(async () => {
    const started = performance.now();
    running = new AbortController();
    [run.disabled, cancel.disabled, status.textContent] = [true, false, ""];
    output.replaceChildren();
    try {
      const result = await exactQuery("v1/cypher",
        JSON.stringify({query: text.value, graph: choice.value || undefined}), running.signal);
      status.textContent = summary(result, performance.now() - started);
      output.append(...warningLines(result));
      if (result.columns.length)
        output.append(...drawGraph(result.rows.slice(0, DRAWN_ROWS)),
          new Grid(result.columns, loadedSource(result)));
    } catch (failure) {
      if (failure.name !== "AbortError") throw failure;
      status.textContent = "Cancelled. A change may already have been committed.";
    } finally {
      [run.disabled, cancel.disabled] = [false, true];
    }
  });
  text.onkeydown = (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) run.click();
  };
  section.append(text, toolbar(labelled("Graph", choice), run, cancel, status), error, output);
  return error.guard(async () => {
    const names = await tablesUsing("graph");
    setChoices(choice, names.length ? names : ["graph"]);
  });
}

export default {id: "graph", title: "Graph", role: "read", route: "cypher", create};
