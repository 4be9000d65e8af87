/* SPDX-License-Identifier: Apache-2.0 */
/* schema.js: the schema of the server's database, as far as the token can see it. */
import {query, runQuery} from "./api.js";
import {sqlCatalog} from "./catalog.js";
import {grantedNames, isScoped} from "./scope.js";
import {quoted} from "./sql_text.js";

const wholeCatalog = sqlCatalog(runQuery);

export const {columnsOf} = wholeCatalog;

/* A scoped token cannot read definitions. */
async function grantedTables() {
  const results = await Promise.all(
    grantedNames("table").map((name) => query(`PRAGMA table_list(${quoted(name)})`)));
  const types = new Map(results.flatMap(({rows}) => rows).map(([, name, type]) => [name, type]));
  return Array.from(types, ([name, type]) =>
    ({type: type === "view" ? type : "table", name, table: name, sql: ""}));
}

/** @type {import("./connection.js").Catalog} */
export const catalog =
  {columnsOf, objects: () => isScoped() ? grantedTables() : wholeCatalog.objects()};

/** @param {string} engine or the module of a virtual table @returns {Promise<string[]>} */
export async function tablesUsing(engine) {
  const names = isScoped() ? grantedNames("table").map((name) => `(${quoted(name)})`) : [""];
  const results = await Promise.all(names.map((name) => query(`PRAGMA table_engine${name}`)));
  const tables = results.flatMap(({rows}) => rows).filter((row) => row[2] === engine);
  return [...new Set(tables.map(([, name]) => name))].sort((a, b) => a.localeCompare(b));
}
