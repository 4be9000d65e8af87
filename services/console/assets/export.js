/* SPDX-License-Identifier: Apache-2.0 */
/* export.js: saves results as files. */
import {button, element} from "./dom.js";
import {FORMULA, toJson, toText} from "./values.js";

/**
 * The neutral type keeps a stored page from being shown in the console's origin.
 * @param {string} name @param {Array<string|Blob>} parts
 */
export function saveFile(name, parts) {
  const href = URL.createObjectURL(new Blob(parts, {type: "application/octet-stream"}));
  element("a", {href, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

/** @param {string} name @param {string[]} lines */
export const saveLines = (name, lines) => saveFile(name, lines.map((line) => `${line}\n`));

/* An apostrophe keeps a spreadsheet from running text as a formula. */
function csvField(value) {
  let text = toText(value);
  if (value === null || /^-?\d/.test(value.json)) return text;
  if (typeof value !== "string" && !value.json) text = `\\x${text}`;
  return `"${FORMULA.test(text) ? "'" : ""}${text.replace(/"/g, '""')}"`;
}

function jsonLines({columns, rows}) {
  if (new Set(columns).size < columns.length)
    throw new Error("JSON needs distinct column names. Rename the columns with AS.");
  return rows.map((row) => `{${row.map((value, i) => `${toJson(columns[i])}:${toJson(value)}`)}}`);
}

const csvLines = ({columns, rows}) => [columns, ...rows].map((row) => row.map(csvField).join());

/** @param {function(): Promise<object>} load @param {{guard: Function}} error an errorLine */
export function exportButtons(load, error) {
  /** @type {[string, string, Function][]} */
  const formats = [["CSV", "csv", csvLines], ["JSON Lines", "jsonl", jsonLines]];
  return formats.map(
    ([title, extension, format]) => button(`Export ${title}`, error.guard(async () => {
      const result = await load();
      if (result.truncated)
        throw new Error("The result exceeds 100,000 rows or 16 MiB. Use sdb export instead.");
      saveLines(`result.${extension}`, format(result));
    })));
}
