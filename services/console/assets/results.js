/* SPDX-License-Identifier: Apache-2.0 */
/* results.js: shows the rows or the plan of a statement. */
import {element, table} from "./dom.js";

const CELL_CHARACTERS = 1000;
const BLOB_BYTES = 32;

function describeBytes(base64) {
  const bytes = atob(base64);
  const hex = Array.from(bytes.slice(0, BLOB_BYTES),
    (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join("");
  return bytes.length > BLOB_BYTES ? `x'${hex}…' (${bytes.length} bytes)` : `x'${hex}'`;
}

function cell(value) {
  if (typeof value === "string") {
    const rest = value.length > CELL_CHARACTERS ? `… (${value.length} characters)` : "";
    return element("td", {}, value.slice(0, CELL_CHARACTERS) + rest);
  }
  if (value === null) return element("td", {className: "special"}, "NULL");
  if (typeof value === "number" || value.integer)
    return element("td", {className: "number"}, String(value.integer || value));
  return element("td", {className: "special"}, describeBytes(Object.values(value)[0]));
}

/** @param {{columns: string[], rows: Array[]}} result @returns {HTMLElement} */
export function resultTable(result) {
  return table(result.columns, result.rows.map((row) => row.map(cell)));
}

/** @param {{rows: Array[]}} result of EXPLAIN QUERY PLAN @returns {HTMLElement} */
export function planTree(result) {
  const root = element("ul", {className: "plan"});
  const lists = new Map();
  for (const [id, parent, , detail] of result.rows) {
    const children = element("ul");
    (lists.get(parent) || root).append(element("li", {}, detail, children));
    lists.set(id, children);
  }
  return root;
}
