/* SPDX-License-Identifier: Apache-2.0 */
/* rows.js: reads a bounded number of a statement's rows, with each value as the server's JSON. */
import {MAX_CHARACTERS, MAX_ROWS} from "./connection.js";
import {formatBytes} from "./values.js";

/** @typedef {{columns: string[], rows: string[][], truncated?: boolean}} JsonRows */

const FLOAT32_VECTOR = /^(VECTOR|F32_BLOB|FLOAT32)\b/i;
const CALL_ARGUMENTS_MAX = 8192;

/** @param {Uint8Array} bytes @returns {string} */
function base64(bytes) {
  let text = "";
  for (let at = 0; at < bytes.length; at += CALL_ARGUMENTS_MAX)
    text += String.fromCharCode(...bytes.subarray(at, at + CALL_ARGUMENTS_MAX));
  return btoa(text);
}

/** @param {number} value @returns {number} the shortest decimal that is the same 32-bit float */
function shortestFloat32(value) {
  for (let digits = 1; digits < 9; digits++) {
    const rounded = Number(value.toPrecision(digits));
    if (Math.fround(rounded) === value) return rounded;
  }
  return Number(value.toPrecision(9));
}

/** Integers arrive as bigints, so a number is a real. @param {unknown} value @returns {string} */
function jsonOf(value) {
  if (typeof value === "bigint") return String(value);
  if (typeof value === "number")
    return String(value).replace(/^-?\d+$/, "$&.0").replace("Infinity", "9e999");
  if (value instanceof Uint8Array) return `{"base64":"${base64(value)}"}`;
  if (Array.isArray(value)) return `[${value.map(jsonOf)}]`;
  if (value === null || typeof value !== "object") return JSON.stringify(value);
  return `{${Object.entries(value).map(([name, field]) => `${jsonOf(name)}:${jsonOf(field)}`)}}`;
}

/** @param {unknown} value @param {boolean} isVector @returns {string} */
function cellJson(value, isVector) {
  if ((typeof value === "string" || value instanceof Uint8Array) && value.length > MAX_CHARACTERS)
    throw new Error(`A value exceeds ${formatBytes(MAX_CHARACTERS)}. Select a part with substr().`);
  if (!isVector || !(value instanceof Uint8Array) || value.length % 4) return jsonOf(value);
  const numbers = Array.from(new Float32Array(new Uint8Array(value).buffer), shortestFloat32);
  return `{"vector":[${numbers}],"blob":${jsonOf(value)}}`;
}

/**
 * @param {import("./sdb.js").Statement} statement one that returns rows
 * @param {string[]} params
 * @param {boolean} mayWrite if so, it runs to its end even after the rows are cut
 * @returns {JsonRows}
 */
export function readRows(statement, params, mayWrite) {
  const columns = statement.columns();
  const isVector = columns.map(({type}) => FLOAT32_VECTOR.test(type ?? ""));
  /** @type {JsonRows} */
  const result = {columns: columns.map(({name}) => name), rows: []};
  let characters = 0;
  for (const values of statement.raw().safeIntegers().iterate(...params)) {
    if (result.rows.length === MAX_ROWS || characters >= MAX_CHARACTERS) {
      result.truncated = true;
      if (mayWrite) continue;
      break;
    }
    const row = values.map((value, i) => cellJson(value, isVector[i]));
    characters += row.reduce((sum, json) => sum + json.length, 0);
    result.rows.push(row);
  }
  return result;
}
