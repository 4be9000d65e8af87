/* SPDX-License-Identifier: Apache-2.0 */
/* import.js: reads a dropped or chosen file. Each import is one request, and so is atomic. */
import {postText, query, statementJson} from "./api.js";
import {element} from "./dom.js";
import {acceptDrops, fileButton} from "./file_input.js";
import {openForm} from "./form.js";
import {jsonType, textType} from "./import_types.js";
import {isScoped} from "./scope.js";
import {quoted} from "./sql_text.js";
import {FORMULA, checkedJson, fromHex, fromJson, isInteger, membersOf, splitJson, toText, utf8}
  from "./values.js";

const FILE_BYTES_MAX = 16 << 20;
const VALUES_MAX = 5e6;
const STATEMENT_VALUES = 500;

/** @param {string} text JSON or JSON Lines @returns {string[]} the JSON of each object */
export function readObjects(text) {
  let items;
  if (/^\s*\[/.test(text)) items = splitJson(checkedJson(text, "The file"));
  else if (!/^\s*\{.*\}\s*\{/.test(text.replace(/[\u2028\u2029]/g, "")))
    items = [checkedJson(text, "The file")];
  else items = text.split("\n").flatMap((line, i) =>
    line.trim() ? [checkedJson(line, `Line ${i + 1}`)] : []);
  const wrong = items.findIndex((item) => item[0] !== "{");
  if (wrong >= 0) throw new Error(`Item ${wrong + 1} is not an object.`);
  return items;
}

/** RFC 4180. @param {string} text @param {string} separator @returns {Array<Array<?string>>} */
export function readCsv(text, separator) {
  const field = new RegExp(
    `(?:"([^"]*(?:""[^"]*)*)"|(?!")([^${separator}\r\n]*))(${separator}|\r\n?|\n|$)`, "y");
  const rows = [];
  for (let row = []; field.lastIndex < text.length || row.length;) {
    const match = field.exec(text);
    if (!match) throw new Error(`Row ${rows.length + 1} has an unbalanced quote.`);
    row.push(match[1]?.replace(/""/g, '"') ?? (match[2] || null));
    if (match[3] === separator) continue;
    const width = (rows[0] ?? row).length;
    if (row.length === width) rows.push(row);
    else if (row.length > 1 || row[0] !== null)
      throw new Error(`Row ${rows.length + 1} has ${row.length} fields instead of ${width}.`);
    row = [];
  }
  return rows;
}

/** @param {?string} text @returns {boolean} */
const isHexBlob = (text) => /^\\x[\da-fA-F]*$/.test(text) && text.length % 2 === 0;

/** Undoes the encoding of an export. @param {?string} text @param {string} type of its column */
function csvValue(text, type) {
  if (isHexBlob(text) && !/CHAR|CLOB|TEXT|JSON/i.test(type))
    return {base64: btoa(fromHex(text.slice(2)))};
  return text?.[0] === "'" && FORMULA.test(text) ? text.slice(1) : text;
}

/* A column is numeric only if no digit is lost, so 007 stays text. */
function csvType(values, isStandard) {
  const present = values.filter((value) => value !== null);
  const isReal = (text) => /^-?(0|[1-9]\d*)(\.\d+)?$/.test(text) &&
    (text.length <= 15 || text.includes(".") && String(Number(text)) === text);
  if (!present.length) return "";
  if (present.every(isHexBlob)) return "BLOB";
  if (present.every(isInteger)) return "INTEGER";
  if (present.every(isReal)) return "REAL";
  if (!isStandard) return "TEXT";
  return present.every((text) => /^(true|false)$/i.test(text)) ? "BOOLEAN" : textType(present);
}

/** @param {string} table @returns {Promise<Map<string, string>>} by lower-case column name */
async function declaredTypes(table) {
  const {rows} = await query(`PRAGMA table_info(${quoted(table)})`);
  return new Map(rows.map(([, name, type]) => [name.toLowerCase(), type]));
}

/**
 * Moves the members NAME_base64 and NAME_text_base64 of `sdb export` to the existing column NAME.
 * @param {Map<string, string>} members @param {Map<string, string>} declared
 */
function moveBase64Members(members, declared) {
  for (const [key, json] of [...members]) {
    const tag = ["base64", "text_base64"].find((suffix) => key.endsWith(`_${suffix}`) &&
      declared.has(key.slice(0, -suffix.length - 1).toLowerCase()));
    if (!tag || declared.has(key.toLowerCase())) continue;
    const [name, digits] = [key.slice(0, -tag.length - 1), JSON.parse(json)];
    const tagged = JSON.stringify({[tag]: digits});
    if (fromJson(tagged).json) throw new Error(`The member ${key} is not valid base64.`);
    const old = fromJson(members.get(name) ?? "null");
    if (old !== null && (typeof old === "string" ? btoa(utf8(old)) : old.base64) !== digits)
      throw new Error(`The members ${name} and ${key} have different values.`);
    members.set(name, tagged).delete(key);
  }
  return members;
}

/** @returns {[Array<Array<any>>, function(number): string]} the rows, and the type of a column */
function readJsonRows(text, declared) {
  const objects = readObjects(text).map((json) => moveBase64Members(membersOf(json), declared));
  const names = [...new Set(objects.flatMap((object) => [...object.keys()]))];
  if (names.length * objects.length > VALUES_MAX)
    throw new Error(`The table would have more than ${VALUES_MAX} values.`);
  const rows = objects.map((object) => names.map((name) => {
    const value = fromJson(object.get(name) ?? "null");
    return /^([[{]|-?\d+$)/.test(value?.json) && !isInteger(value.json) ? toText(value) : value;
  }));
  return [[names, ...rows], (i) => jsonType(objects.map((row) => row.get(names[i]) ?? "null"))];
}

/** @param {string} table @param {string} text @param {string} file @returns {Promise<number>} */
export async function importTable(table, text, file) {
  const isJson = /\.(nd)?jsonl?$/i.test(file);
  const separator = /\.tsv$/i.test(file) ? "\t" : /^[^,;\n]*;[^,\n]*\n/.test(text) ? ";" : ",";
  if (!isJson && !/\.[ct]sv$/i.test(file))
    throw new Error("Choose a .csv, .tsv, .json or .jsonl file, or use sdb import URL.");
  const declared = await declaredTypes(table);
  const isStandard =
    !isScoped() && !declared.size && (await query("PRAGMA dialect")).rows[0][0] === "standard";
  const [[header, ...rows], typeOfMember] =
    isJson ? readJsonRows(text, declared) : [readCsv(text, separator)];
  if (!header?.length) throw new Error("The file has no columns.");
  const decode = isJson ? (value) => value : csvValue;
  const titles = header.map((name, i) => decode(name, "TEXT") || `column${i + 1}`);
  const names = titles.map(quoted);
  if (new Set(names.map((name) => name.toLowerCase())).size < names.length)
    throw new Error("Two columns of the file have the same name.");
  const infer = (i) => !isJson ? csvType(rows.map((row) => row[i]), isStandard)
    : isStandard ? typeOfMember(i) : "";
  const types = titles.map((name, i) => declared.get(name.toLowerCase()) ?? infer(i));
  /* A column without a type would keep the numbers of a CSV file as text. */
  const bindsNumbers = types.map((type, i) =>
    !isJson && /^(ANY)?$/i.test(type) && /^(INTEGER|REAL)$/.test(infer(i)));
  const columns = names.map((name, i) => `${name} ${types[i]}`.trim());
  const batch = isScoped() || declared.size ? []
    : [statementJson(`CREATE TABLE IF NOT EXISTS ${quoted(table)}(${columns})`, [])];
  for (let at = 0, step = Math.ceil(STATEMENT_VALUES / names.length); at < rows.length;) {
    const part = rows.slice(at, at += step);
    const tuples = part.map((row) => `(${row.map(() => "?")})`);
    const values = part.flatMap((row) => row.map((value, i) =>
      bindsNumbers[i] && value !== null ? {json: value} : decode(value, types[i])));
    batch.push(statementJson(`INSERT INTO ${quoted(table)}(${names}) VALUES ${tuples}`, values));
  }
  if (batch.length) await postText("v1/sql", `{"batch":[${batch}]}`);
  return rows.length;
}

async function readText(file) {
  if (file.size > FILE_BYTES_MAX) throw new Error("The file exceeds 16 MiB. Use sdb import URL.");
  const bytes = await file.arrayBuffer();
  try {
    return new TextDecoder("utf-8", {fatal: true}).decode(bytes);
  } catch {
    throw new Error("The file is not UTF-8 text. Use sdb import URL.");
  }
}

/**
 * Makes `section` a drop target, and returns a button that chooses a file.
 * @param {HTMLElement} section
 * @param {string} kind of the destination, such as "Table"
 * @param {function(string, string, string): Promise} load takes destination, text and file name
 */
export function importButton(section, kind, load) {
  const ask = (files) => files.reverse().forEach((file) => {
    const name = element("input", {required: true, value: file.name.replace(/\.\w+$/, "")});
    openForm(section, `Import ${file.name}`, [[`${kind} (new or existing)`, name]],
      {Import: async () => load(name.value, await readText(file), file.name)});
  });
  acceptDrops(section, ask);
  return Object.assign(fileButton("Import…", ask), {title: "Or drop a file here"});
}
