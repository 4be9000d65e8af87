/* SPDX-License-Identifier: Apache-2.0 */
/* row_editor.js: lists the rows of a table, and edits one by its primary key or rowid. */
import {exactQuery, readQuery, statementJson} from "./api.js";
import {button, element, labelled, searchBar, setChoices} from "./dom.js";
import {openForm} from "./form.js";
import {Grid} from "./grid.js";
import {querySource} from "./grid_query.js";
import {columnsOf} from "./schema.js";
import {quoted} from "./sql_text.js";
import {checkedJson, fromHex, isInteger, toJson, toText} from "./values.js";

const run = (sql, values = []) => exactQuery("v1/sql", statementJson(sql, values));

/* Each returns false if the text is not of its type. */
const PARSERS = {
  "text": (text) => text,
  "number": (json) => (isInteger(json) ||
    /^-?(0|[1-9]\d*)(?=[.e])(\.\d+)?(e[-+]?\d+)?$/i.test(json)) && {json},
  "hex blob": (text) => !(text.length % 2 || /[^\da-f]/i.test(text)) &&
    {base64: btoa(fromHex(text))},
  "JSON value": (text) => ({json: checkedJson(text, "The value")}),
  "NULL": () => null,
};

/* A textarea would change carriage returns, so such text is edited as JSON. */
function typeOf(value) {
  if (value === null) return "NULL";
  if (typeof value === "string") return value.includes("\r") ? "JSON value" : "text";
  return value.json ? "number" : value.text_base64 ? "JSON value" : "hex blob";
}

function fieldOf(name, old) {
  const type = setChoices(element("select", {ariaLabel: `Type of ${name}`}), Object.keys(PARSERS));
  const value = (typeOf(old) === "JSON value" ? toJson : toText)(old);
  const input = element("textarea", {value, rows: value.split("\n", 8).length});
  type.value = typeOf(old);
  input.oninput = () => type.value = type.value === "NULL" ? "text" : type.value;
  return {
    name, old, node: element("span", {}, input, type),
    isChanged: () => input.value !== value || type.value !== typeOf(old),
    read() {
      const parsed = PARSERS[type.value](input.value);
      if (parsed === false) throw new Error(`${name} is not a valid ${type.value}.`);
      return parsed;
    },
  };
}

function keyOf(columns) {
  const key = columns.filter((column) => column.key).map((column) => quoted(column.name));
  const rowid = ["_rowid_", "rowid", "oid"].find((name) =>
    columns.every((column) => column.name.toLowerCase() !== name));
  if (!key.length && !rowid) throw new Error("The table has no primary key or visible rowid.");
  return key.length ? key : [rowid];
}

/** @param {HTMLElement} section @param {string} table @returns {Promise<HTMLElement[]>} */
export async function rowEditor(section, table) {
  const columns = await columnsOf(table);
  const [names, key] = [columns.map((column) => column.name), keyOf(columns)];
  const filter = element("input", {name: "where", placeholder: "id = 7"});

  /* The old values are part of the condition, so that another client's change is not lost. */
  async function change(sql, values, row, checked) {
    const where = [...key.map((name) => `${name} = ?`),
      ...checked.map(({name}) => `${quoted(name)} IS ? COLLATE BINARY`)].join(" AND ");
    const {changes} = await run(`${sql} WHERE ${where}`,
      [...values, ...row.slice(names.length), ...checked.map(({old}) => old)]);
    await grid.reload();
    if (!changes) throw new Error("The row has changed since it was read, or its key is NULL.");
  }

  function edit(row) {
    const fields = names.map((name, i) => fieldOf(name, row[i]));
    openForm(section, `Row of ${table}`, fields.map(({name, node}) => [name, node]), {
      async Save() {
        const changed = fields.filter((field) => field.isChanged());
        if (!changed.length) return;
        await change(`UPDATE ${quoted(table)} SET ${changed.map((f) => `${quoted(f.name)} = ?`)}`,
          changed.map((field) => field.read()), row, changed);
      },
      Delete: () => change(`DELETE FROM ${quoted(table)}`, [], row, fields),
    });
  }

  function newGrid() {
    const sql = `SELECT ${names.map(quoted)}, ${key} FROM ${quoted(table)} ` +
      `WHERE (${filter.value.trim() || 1}\n)`;
    return new Grid(names, querySource(readQuery, sql, [...names, ...key]),
      (row) => button("Edit", () => edit(row)));
  }

  let grid = newGrid();
  const applyFilter = () => grid.replaceWith(grid = newGrid());
  return [searchBar("Filter", applyFilter, labelled("WHERE", filter)), grid];
}
