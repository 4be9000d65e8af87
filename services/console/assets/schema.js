/* SPDX-License-Identifier: Apache-2.0 */
/* schema.js: the schema browser: tables and views with their columns, indexes and triggers. */
import {query, quoted} from "./api.js";
import {element, errorLine} from "./dom.js";
import {grantedNames, isScoped} from "./scope.js";

const SHOWN_MAX = 500;

/** @param {string} name @returns {Promise<{name: string, type: string, key: boolean}[]>} */
export async function columnsOf(name) {
  const result = await query(`PRAGMA table_info(${quoted(name)})`);
  return result.rows.map(([, column, type, , , pk]) => ({name: column, type, key: pk > 0}));
}

/* A scoped token cannot read definitions. */
async function grantedTables() {
  const results = await Promise.all(
    grantedNames("table").map((name) => query(`PRAGMA table_list(${quoted(name)})`)));
  const types = new Map(results.flatMap(({rows}) => rows).map(([, name, type]) => [name, type]));
  return Array.from(types, ([name, type]) =>
    ({type: type === "view" ? type : "table", name, table: name, sql: ""}));
}

/** @returns {Promise<{type: string, name: string, table: string, sql: string}[]>} */
async function schemaObjects() {
  if (isScoped()) return grantedTables();
  const result = await query("SELECT type, name, tbl_name, sql FROM sqlite_schema " +
    "WHERE sql IS NOT NULL AND name NOT GLOB 'sqlite_*' ORDER BY name COLLATE NOCASE");
  return result.rows.map(([type, name, table, sql]) => ({type, name, table, sql}));
}

/** @param {string} engine or the module of a virtual table @returns {Promise<string[]>} */
export async function tablesUsing(engine) {
  const names = isScoped() ? grantedNames("table").map((name) => `(${quoted(name)})`) : [""];
  const results = await Promise.all(names.map((name) => query(`PRAGMA table_engine${name}`)));
  const tables = results.flatMap(({rows}) => rows).filter((row) => row[2] === engine);
  return [...new Set(tables.map(([, name]) => name))].sort((a, b) => a.localeCompare(b));
}

function note(text) {
  return element("span", {className: "muted"}, ` ${text}`);
}

/**
 * @param {{run: Function, show: Function, edit: Function, completions: object}} editor
 * @returns {{node: HTMLElement, refresh: function(): Promise}}
 */
export function schemaBrowser(editor) {
  const error = errorLine();
  const list = element("div");
  const filter = element("input", {type: "search", placeholder: "Filter", ariaLabel: "Filter"});
  const opened = new Set();
  let objects = [];

  const link = (text, onclick) => element("button", {className: "link", onclick}, text);

  async function fill(object, items) {
    const columns = await columnsOf(object.name);
    const attached = objects.filter((other) => other.table === object.name && other !== object);
    editor.completions[object.name] = columns.map((column) => column.name);
    items.replaceChildren(
      ...columns.map((c) => element("li", {}, c.name, note(c.type + (c.key ? " key" : "")))),
      ...attached.map((other) =>
        element("li", {}, link(other.name, () => editor.show(other.sql)), note(other.type))),
      element("li", {},
        link("Rows", () => editor.run(`SELECT * FROM ${quoted(object.name)};`)),
        ...object.type === "table"
          ? [" · ", link("Edit", error.guard(() => editor.edit(object.name)))] : [],
        ...object.sql ? [" · ", link("Definition", () => editor.show(object.sql))] : []));
  }

  function entry(object) {
    const items = element("ul");
    const details = element("details", {open: opened.has(object.name)},
      element("summary", {}, object.name), items);
    details.ontoggle = error.guard(async () => {
      if (!details.open) return opened.delete(object.name);
      opened.add(object.name);
      return fill(object, items);
    });
    return details;
  }

  function render() {
    const wanted = objects.filter((o) => o.name.toLowerCase().includes(filter.value.toLowerCase()));
    list.replaceChildren();
    for (const [type, heading] of [["table", "Tables"], ["view", "Views"]]) {
      const found = wanted.filter((object) => object.type === type);
      if (!found.length) continue;
      list.append(element("h2", {}, heading), ...found.slice(0, SHOWN_MAX).map(entry));
      if (found.length > SHOWN_MAX) list.append(note(`and ${found.length - SHOWN_MAX} more`));
    }
    if (!objects.length) list.append(element("p", {className: "muted"}, "No tables yet."));
  }

  filter.oninput = render;
  return {
    node: element("aside", {ariaLabel: "Schema"}, filter, error, list),
    refresh: error.guard(async () => {
      objects = await schemaObjects();
      for (const {type, name} of objects)
        if (type === "table" || type === "view")
          editor.completions[name] = editor.completions[name] || [];
      render();
    }),
  };
}
