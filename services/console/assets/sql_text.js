/* SPDX-License-Identifier: Apache-2.0 */
/* sql_text.js: finds the statements in a text, and quotes names. */

/* A semicolon, or any token that can contain one. */
const TOKENS = /;|'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|--[^\n]*|\/\*[^]*?(?:\*\/|$)/g;

/** @param {string} text @returns {{sql: string, words: string, end: number}[]} */
function statementsOf(text) {
  const ends = Array.from(text.matchAll(TOKENS)).filter((m) => m[0] === ";").map((m) => m.index);
  return [...ends, text.length].map((end, i) => {
    const sql = text.slice(i ? ends[i - 1] + 1 : 0, end);
    return {sql, words: sql.replace(TOKENS, " "), end};
  }).filter(({words}) => /\w/.test(words));
}

/** @param {string} text @param {number} cursor @returns {string} the statement around it */
export function statementAt(text, cursor) {
  const statements = statementsOf(text);
  return (statements.find(({end}) => end + 1 >= cursor) ?? statements.pop())?.sql ?? "";
}

/**
 * Returns the only statement if it has the form of a subquery, and otherwise "". It may still
 * write, which only the database can tell.
 * @param {string} text @returns {string}
 */
export function soleQuery(text) {
  const [first, second] = statementsOf(text);
  return first && !second && /^[\s(]*(SELECT|WITH|FROM|VALUES)\b/i.test(first.words)
    ? first.sql : "";
}

/** @param {string} name @returns {string} the name as an SQL identifier */
export function quoted(name) {
  return `"${name.replace(/"/g, '""')}"`;
}
