/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import_types.js: the column types of a new table in the standard dialect. They are those that
 * `sdb import` infers, for the spellings that SQL itself accepts. "" is a column without a type.
 */
import {quoted} from "./sql_text.js";
import {fromJson, isInteger, membersOf, splitJson} from "./values.js";

const DEPTH_MAX = 32;
const FIELDS_MAX = 200;
const CLOCK = /^([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{1,9})?$/;
const MOMENT = /^(\d{4}-\d\d-\d\d)(?:[ T]([\d:.]+)(Z|[-+](?:0\d|1[0-4])(?::[0-5]\d)?)?)?$/;

/** @param {string} text @returns {string} */
function typeOfText(text) {
  const [, day, clock, zone] = MOMENT.exec(text) ?? [];
  if (!day) return CLOCK.test(text) ? "TIME" : "TEXT";
  if (!new Date(day).toJSON()?.startsWith(day) || clock && !CLOCK.test(clock)) return "TEXT";
  return zone ? "TIMESTAMPTZ" : clock ? "TIMESTAMP" : "DATE";
}

/** @param {string[]} texts at least one @returns {string} */
export function textType(texts) {
  const types = new Set(texts.map(typeOfText));
  if (types.has("TIMESTAMP") || types.has("TIMESTAMPTZ")) types.delete("DATE");
  return types.size === 1 ? [...types][0] : "TEXT";
}

/** @param {string[]} numbers as JSON @returns {?string} null if a double would lose digits */
function numberType(numbers) {
  if (numbers.every(isInteger)) return "INTEGER";
  const isExact = (/** @type {string} */ text) =>
    text.length <= 15 || String(Number(text)) === text;
  return numbers.every(isExact) ? "REAL" : null;
}

/** @param {string[]} objects as JSON @param {number} depth @returns {?string} */
function structType(objects, depth) {
  /** @type {Map<string, string[]>} */
  const fields = new Map();
  for (const object of objects)
    for (const [name, json] of membersOf(object))
      (fields.get(name) ?? fields.set(name, []).get(name)).push(json);
  const names = new Set([...fields.keys()].map((name) => name.toLowerCase()));
  if (!names.size || names.size > FIELDS_MAX || names.size < fields.size ||
      [...names].some((name) => !name || name.includes("\0")) ||
      fields.has("type") && (fields.has("coordinates") || fields.has("geometries")))
    return null;
  const types = [...fields.values()].map((values) => memberType(values, depth + 1));
  if (types.includes(null)) return null;
  return `STRUCT(${[...fields.keys()].map((name, i) => `${quoted(name)} ${types[i]}`).join(", ")})`;
}

/** @param {string[]} values as JSON @param {number} depth @returns {?string} null: none fits */
function memberType(values, depth) {
  const present = values.filter((json) => json !== "null");
  const allMatch = (/** @type {RegExp} */ start) => present.every((json) => start.test(json));
  if (!present.length) return "ANY";
  if (allMatch(/^[tf]/)) return "BOOLEAN";
  if (allMatch(/^[-\d]/)) return numberType(present);
  if (allMatch(/^"/)) {
    const type = textType(present.map((json) => JSON.parse(json)));
    return depth && type !== "DATE" ? "TEXT" : type;
  }
  if (depth === DEPTH_MAX) return null;
  if (allMatch(/^\{/)) return structType(present, depth);
  const element = allMatch(/^\[/) ? memberType(present.flatMap(splitJson), depth + 1) : null;
  return element && `${element}[]`;
}

/** @param {string[]} values the JSON of a member in each record @returns {string} */
export function jsonType(values) {
  if (values.some((json) => json[0] === "{" && !fromJson(json).json)) return ""; /* bytes */
  const type = memberType(values, 0);
  if (type) return type === "ANY" ? "" : type;
  return values.every((json) => /^[[{n]/.test(json)) ? "JSON" : "";
}
