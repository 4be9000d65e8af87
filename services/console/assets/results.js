/* SPDX-License-Identifier: Apache-2.0 */
/* results.js: shows the rows or the plan of a statement. */
import {element, table} from "./dom.js";
import {formatBytes, toHex, toText} from "./values.js";

export const SHOWN_ROWS = 1000;
const CELL_CHARACTERS = 1000;
const BLOB_BYTES = 32;

function describeBytes(base64) {
  const bytes = atob(base64);
  const hex = toHex(bytes.slice(0, BLOB_BYTES));
  return bytes.length > BLOB_BYTES ? `x'${hex}…' (${formatBytes(bytes.length)})` : `x'${hex}'`;
}

function cell(value) {
  if (typeof value === "string") {
    const rest = value.length > CELL_CHARACTERS ? `… (${value.length} characters)` : "";
    return element("td", {}, value.slice(0, CELL_CHARACTERS) + rest);
  }
  if (value === null) return element("td", {className: "special"}, "NULL");
  if (/^-?\d/.test(value.json)) return element("td", {className: "number"}, value.json);
  if (value.json) return cell(value.json);
  return element("td", {className: "special"}, describeBytes(Object.values(value)[0]));
}

/**
 * @param {{columns: string[], rows: Array[]}} result with exact values
 * @param {function(number): Node} [action] makes a button for the row of that index
 * @returns {HTMLElement}
 */
export function resultTable({columns, rows}, action) {
  return table(action ? ["", ...columns] : columns, rows.slice(0, SHOWN_ROWS).map((row, i) =>
    [...action ? [element("td", {className: "action"}, action(i))] : [], ...row.map(cell)]));
}

/** @param {object} result @param {number} milliseconds @returns {string} */
export function summary(result, milliseconds) {
  const count = (n, noun) => `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;
  const parts = [];
  const total = result.rows.length;
  if (result.truncated) parts.push(`First ${count(Math.min(total, SHOWN_ROWS), "row")}`);
  else if (total > SHOWN_ROWS) parts.push(count(total, "row"), `${count(SHOWN_ROWS, "row")} shown`);
  else if (result.columns.length) parts.push(count(total, "row"));
  for (const [name, n] of Object.entries(result.counters ?? {}))
    if (n) parts.push(`${name.replace(/_/g, " ")}: ${n}`);
  if (result.changes !== undefined) parts.push(`${count(result.changes, "row")} changed`);
  return [...parts, `${Math.round(milliseconds)} ms`].join(" · ");
}

/** @param {{rows: Array[]}} result of EXPLAIN QUERY PLAN @returns {HTMLElement} */
export function planTree(result) {
  const root = element("ul", {className: "plan"});
  const lists = new Map();
  for (const [id, parent, , detail] of result.rows.map((row) => row.map(toText))) {
    const children = element("ul");
    (lists.get(parent) || root).append(element("li", {}, detail, children));
    lists.set(id, children);
  }
  return root;
}
