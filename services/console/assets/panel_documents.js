/* SPDX-License-Identifier: Apache-2.0 */
/* panel_documents.js: finds and edits documents. They stay JSON text, which keeps their types. */
import {exactQuery, postText, statementJson} from "./api.js";
import {button, element, errorLine, labelled, searchBar, setChoices, toolbar} from "./dom.js";
import {saveLines} from "./export.js";
import {openForm} from "./form.js";
import {importButton, readObjects} from "./import.js";
import {resultTable} from "./results.js";
import {tablesUsing} from "./schema.js";
import {grantedNames, isScoped} from "./scope.js";
import {quoted} from "./sql_text.js";
import {checkedJson, membersOf} from "./values.js";

const PAGE = 50;
const pathOf = (name) => `v1/docs/${encodeURIComponent(name)}`;

function openDocument(section, name, [json, version], done) {
  const members = membersOf(json);
  const lines = Array.from(members, ([key, value]) => `\n  ${JSON.stringify(key)}: ${value}`);
  const text = element("textarea", {rows: 12, value: `{${lines}\n}`});
  async function change(verb, rest) {
    const reply = await postText(`${pathOf(name)}/${verb}`,
      `{"filter":{"_id":{"$eq":${members.get("_id")}}},"version":${version.json}${rest}}`);
    if (!reply.matched && !reply.deleted) throw new Error("The document no longer exists.");
    await done();
  }
  openForm(section, `Document of ${name}`, [["JSON", text]], {
    Save: async () => change("update", `,"update":${checkedJson(text.value, "The document")}`),
    Delete: () => change("delete", ""),
  });
}

function create(section) {
  const [error, list, choice] = [errorLine(), element("div"), element("select")];
  const filter = element("input", {name: "filter", size: 36, placeholder: '{"age": {"$gt": 30}}'});
  const find = (range) => exactQuery("v1/sql", statementJson(
    `SELECT doc, version FROM ${quoted(choice.value)}(?) ${range}`, [filter.value.trim() || "{}"]));
  const save = button("Export JSON Lines", error.guard(async () => {
    const {rows, truncated} = await find("");
    if (truncated) throw new Error("These exceed 100,000 documents or 16 MiB. Use sdb export URL.");
    saveLines(`${choice.value}.jsonl`, rows.map(([json]) => json));
  }));
  let latest = 0;

  const load = error.guard(async (wanted, skip = 0) => {
    const turn = ++latest;
    setChoices(choice, isScoped() ? grantedNames("collection") : await tablesUsing("collection"));
    const name = choice.value = wanted || choice.value;
    const {rows, truncated} = name ? await find(`LIMIT ${PAGE + 1} OFFSET ${skip}`) : {rows: []};
    if (turn !== latest) return;
    const page = {columns: ["Document", "Version"], rows: rows.slice(0, PAGE)};
    const edit = (i) => openDocument(section, name, rows[i], () => load(name, skip));
    const next = button("Next page", () => load(name, skip + page.rows.length));
    save.disabled = !name;
    list.replaceChildren(
      rows.length ? resultTable(page, (i) => button("Edit", () => edit(i))) : "No documents.",
      rows.length > PAGE || truncated ? next : "");
  });
  const insert = (name, json) => postText(pathOf(name), json).then(() => load(name));

  function add() {
    const name = element("input", {value: choice.value, required: true});
    const text = element("textarea", {rows: 12, value: "{}"});
    openForm(section, "New document", [["Collection", name], ["JSON", text]],
      {Save: () => insert(name.value, text.value)});
  }

  choice.onchange = () => load();
  section.append(
    searchBar("Find", load, labelled("Collection", choice), labelled("Filter", filter)),
    toolbar(button("New document", add),
      importButton(section, "Collection", (name, text) => insert(name, `[${readObjects(text)}]`)),
      save), error, list);
  return load;
}

export default {id: "documents", title: "Documents", role: "read", route: "docs", create};
