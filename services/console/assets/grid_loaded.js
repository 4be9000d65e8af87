/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grid_loaded.js: a grid's source for a result that cannot be requested again, such as that of a
 * write. It sends no requests. Numbers sort before text, and text before blobs, as in SQL.
 */
import {NUMBER, toHex, toText, utf8} from "./values.js";

/** @typedef {import("./values.js").Value} Value */
/** @typedef {{rank: number, text: string, number?: number}} Key */

const [NUMBERS, TEXTS, BLOBS] = [0, 1, 2];
/** @type {Record<string, number[]>} the results of a comparison that satisfy each operator */
const ACCEPTED = {"=": [0], "!=": [-1, 1], "<": [-1], "<=": [-1, 0], ">": [1], ">=": [0, 1]};
/** Text that SQL can cast to a number. */
const CASTABLE = /^[-+]?(\d+(\.\d*)?|\.\d+)(e[-+]?\d+)?$/i;

/** @template T @param {T} a @param {T} b @returns {number} */
const compare = (a, b) => a < b ? -1 : Number(a > b);
/** @param {string} text @returns {string} */
const lowerAscii = (text) => text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
/** @param {Value} value @returns {boolean} decimals arrive as text */
const looksNumeric = (value) => NUMBER.test(value.json ?? value);

/** @param {Value} value not NULL @param {boolean} inNumericColumn @returns {Key} */
function keyOf(value, inNumericColumn) {
  const base64 = value.base64 ?? value.text_base64;
  if (base64 !== undefined) return {rank: value.text_base64 ? TEXTS : BLOBS, text: atob(base64)};
  const text = toText(value);
  return (value.json || inNumericColumn) && looksNumeric(value)
    ? {rank: NUMBERS, text, number: Number(text)} : {rank: TEXTS, text: utf8(text)};
}

/** Compares two numbers that round to the same double. @param {Key} a @param {Key} b */
function compareDigits(a, b) {
  if (a.text === b.text || !isFinite(a.number)) return 0;
  const hasExponent = (key) => /e/i.test(key.text);
  if ([a, b].some(hasExponent) && !Number.isInteger(a.number)) return 0;
  const [[wholeA, partA = ""], [wholeB, partB = ""]] = [a, b].map((key) =>
    String(hasExponent(key) ? BigInt(key.number) : key.text).split("."));
  return compare(BigInt(wholeA + partA.padEnd(partB.length, "0")),
    BigInt(wholeB + partB.padEnd(partA.length, "0")));
}

/** @param {Key} a @param {Key} b @returns {number} -1, 0 or 1 */
const compareKeys = (a, b) => compare(a.rank, b.rank) || (a.rank === NUMBERS
  ? compare(a.number, b.number) || compareDigits(a, b) : compare(a.text, b.text));

/**
 * @param {import("./grid_filter.js").Filter} filter @param {boolean} inNumericColumn
 * @returns {function(?Key): boolean}
 */
function testOf({operator, operand}, inNumericColumn) {
  if (operand === null) return (key) => !key === (operator === "IS");
  const wanted = keyOf(operand, inNumericColumn);
  const part = lowerAscii(wanted.text);
  if (operator === "contains")
    return (key) => key && (key.rank === BLOBS ? toHex : lowerAscii)(key.text).includes(part);
  const accepts = (key) => key && ACCEPTED[operator].includes(compareKeys(key, wanted));
  if (!operand.json) return accepts;
  return (key) => {
    if (!key) return false;
    const text = key.text.trim();
    if (key.rank === BLOBS || !CASTABLE.test(text)) return operator === "!=";
    return accepts({rank: NUMBERS, text, number: Number(text)});
  };
}

/** @param {{value: Value, key: ?Key}[]} cells @returns {Value[]} */
function summarize(cells) {
  const known = cells.filter(({key}) => key).sort((a, b) => compareKeys(a.key, b.key));
  const distinct = known.filter(({key}, i) => !i || compareKeys(key, known[i - 1].key));
  const mean = known.reduce((sum, {key}) => sum + key.number, 0) / known.length;
  return [{json: `${cells.length - known.length}`}, {json: `${distinct.length}`},
    known[0]?.value ?? null, known.at(-1)?.value ?? null, isNaN(mean) ? null : {json: `${mean}`}];
}

/**
 * @param {import("./grid.js").Rows & {columns: string[]}} result
 * @returns {import("./grid.js").Source}
 */
export function loadedSource({columns, rows, truncated}) {
  const isNumeric = columns.map((_, i) =>
    rows.every((row) => row[i] === null || looksNumeric(row[i])));
  const keyAt = (row, i) => row[i] === null ? null : keyOf(row[i], isNumeric[i]);

  /** @param {import("./grid.js").View} view @returns {Value[][]} */
  const filtered = ({filters}) => filters.reduce((kept, filter) => {
    const test = testOf(filter, isNumeric[filter.column]);
    return kept.filter((row) => test(keyAt(row, filter.column)));
  }, rows);

  /** @param {import("./grid.js").View} view @returns {Value[][]} */
  function sorted(view) {
    if (!view.sort) return filtered(view);
    const sign = view.sort.descends ? -1 : 1;
    return filtered(view).map((row) => ({row, key: keyAt(row, view.sort.column)}))
      .sort(({key: a}, {key: b}) => a && b ? sign * compareKeys(a, b) : compare(!a, !b))
      .map(({row}) => row);
  }

  return {
    isPartial: truncated,
    rows: async (view, offset, limit) => ({rows: sorted(view).slice(offset, offset + limit)}),
    count: async (view) => filtered(view).length,
    async summaries(view) {
      const kept = filtered(view);
      return columns.map((_, i) =>
        summarize(kept.map((row) => ({value: row[i], key: keyAt(row, i)}))));
    },
  };
}
