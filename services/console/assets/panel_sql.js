/* SPDX-License-Identifier: Apache-2.0 */
/* panel_sql.js: the SQL workspace on the server's database, with links, imports and row edits. */
import {readQuery, runQuery} from "./api.js";
import {button} from "./dom.js";
import {importButton, importTable} from "./import.js";
import {linkButton, takeLinkedQuery} from "./query_link.js";
import {rowEditor} from "./row_editor.js";
import {catalog} from "./schema.js";
import {SqlWorkspace} from "./sql_workspace.js";

function create(section) {
  const cancelButton = Object.assign(button("Cancel", () => workspace.cancel()), {disabled: true});
  const linker = linkButton(section, () => workspace.lastRun || workspace.chosenText());
  const importer = importButton(section, "Table", async (table, text, file) => {
    const count = await importTable(table, text, file);
    workspace.status.textContent = `Rows imported into ${table}: ${count}`;
    await workspace.schema.refresh();
  });
  const workspace = new SqlWorkspace(section, {run: runQuery, read: readQuery, catalog}, {
    tools: [cancelButton, linker, importer],
    cancelled: "Cancelled. A change may already have been committed.",
    onRunning: (isRunning) => cancelButton.disabled = !isRunning,
    edit: async (table) => workspace.show(`Rows of ${table}`, ...await rowEditor(section, table)),
  });

  return () => {
    const {editor, schema} = workspace;
    const linked = takeLinkedQuery();
    if (linked) {
      editor.setValue(linked);
      workspace.runLinked(linked);
    }
    editor.refresh();
    editor.focus();
    schema.refresh();
  };
}

export default {id: "sql", title: "SQL", role: "read", create};
