/* SPDX-License-Identifier: Apache-2.0 */
/* grid_filter.js: reads the filter of a column. */
import {NUMBER} from "./values.js";

/**
 * @typedef {object} Filter
 * @property {number} column
 * @property {string} operator "contains", or an SQL operator
 * @property {import("./values.js").Value} operand
 */

export const FILTER_HELP =
  "Text to find; or =, !=, <, <=, > or >= and a value; or NULL or NOT NULL. 'Quotes' mean text.";

/** @param {string} text @returns {string} */
const unquoted = (text) => /^'.*'$/s.test(text) ? text.slice(1, -1) : text;

/** @param {string} input @param {number} column @returns {Filter[]} none if it is incomplete */
export function parseFilter(input, column) {
  const [, operator, text] = /^(<=|>=|!=|<>|[<>=])?\s*(.*)$/s.exec(input.trim());
  if (!text) return [];
  if (!operator && /^(NOT )?NULL$/i.test(text))
    return [{column, operator: /^NOT/i.test(text) ? "IS NOT" : "IS", operand: null}];
  if (!operator) return [{column, operator: "contains", operand: unquoted(text)}];
  return [{column, operator: operator.replace("<>", "!="),
    operand: NUMBER.test(text) ? {json: text} : unquoted(text)}];
}
