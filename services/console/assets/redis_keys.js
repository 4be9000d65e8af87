/* SPDX-License-Identifier: Apache-2.0 */
/* redis_keys.js: lists the Redis keys of a keyspace, and the contents of each type, through SQL. */
import {query, readQuery} from "./api.js";
import {button} from "./dom.js";
import {openViewer} from "./form.js";
import {Grid} from "./grid.js";
import {querySource} from "./grid_query.js";
import {cellText} from "./results.js";
import {isScoped} from "./scope.js";
import {toHex, utf8} from "./values.js";

/** @type {Record<string, [string, Record<string, string>]>} a function, and columns by heading */
const CONTENTS = {
  hash: ["redis_members", {Field: "member", Value: "value"}],
  list: ["redis_members", {Index: "position", Element: "member"}],
  set: ["redis_members", {Member: "member"}],
  zset: ["redis_members", {Member: "member", Score: "score"}],
  stream: ["redis_entries", {Entry: "position", ID: "id", Field: "field", Value: "value"}],
  string: ["redis_members", {Offset: "position", Bytes: "value"}],
};

/** @param {string} bytes a character for each @returns {string} */
const blobLiteral = (bytes) => `x'${toHex(bytes)}'`;
/** @param {string} text @returns {string} */
const textLiteral = (text) => `'${text.replace(/'/g, "''")}'`;

/**
 * @param {Record<string, string>} columns @param {string} from
 * @param {function(Array): Node} [action] @returns {Grid}
 */
function gridOf(columns, from, action) {
  const names = Object.keys(columns);
  return new Grid(names,
    querySource(readQuery, `SELECT ${Object.values(columns)} FROM ${from}`, names), action);
}

/** A scoped token, or a build without Redis, lacks the functions. @returns {Promise<string[]>} */
export async function redisKeyspaces() {
  if (isScoped() || !(await query("PRAGMA module_list")).rows.flat().includes("redis_keyspaces"))
    return [];
  const {rows} = await query("SELECT name FROM redis_keyspaces()");
  return rows.flat().filter((name) => typeof name === "string");
}

/**
 * @param {string} keyspace @param {string} prefix a character for each byte
 * @param {function(string): Promise<boolean>} editString returns false if it is not a plain entry
 * @param {{guard: Function}} error an errorLine
 * @returns {Grid}
 */
export function redisKeyGrid(keyspace, prefix, editString, error) {
  const space = textLiteral(keyspace);
  const open = error.guard(async ([key, type]) => {
    const bytes = typeof key === "string" ? utf8(key) : atob(key.base64);
    if (type === "string" && await editString(bytes)) return;
    const [table, columns] = CONTENTS[type];
    openViewer(grid, `${cellText(key)} (${type})`,
      gridOf(columns, `${table}(${blobLiteral(bytes)}, ${space})`));
  });
  const grid = gridOf({"Key": "key", "Type": "type", "Length": "length",
    "Expires (UTC)": "coalesce(datetime(expires_ms / 1000, 'unixepoch'), expires_ms, 'never')"},
  `(SELECT * FROM redis_keys(${space}) UNION ALL SELECT * FROM redis_streams(${space}))` +
    (prefix && ` WHERE hex(key) GLOB '${toHex(prefix).toUpperCase()}*'`),
  (row) => button("Open", () => open(row)));
  return grid;
}
