/* SPDX-License-Identifier: Apache-2.0 */
/* page_files.js: turns the visitor's files into tables, and opens and saves the database. */
import {element} from "./dom.js";
import {saveFile} from "./export.js";
import {openForm} from "./form.js";
import {warningLines} from "./results.js";
import {quoted} from "./sql_text.js";
import {formatBytes} from "./values.js";

/** @typedef {import("./page.js").Page} Page */

const FILE_BYTES_MAX = 256 << 20;
const NAME_CHARACTERS_MAX = 60;
const DATA_FILE = /^([^]*)\.(csv|tsv|json|jsonl|ndjson|geojson|parquet)(\.gz|\.zst)?$/i;
/** @type {Record<string, string|undefined>} by extension; the others are JSON */
const READERS =
  {csv: "read_csv", tsv: "read_csv", geojson: "read_geojson", parquet: "read_parquet"};
const [IMPORT_FOLDER, IMPORT_PREFIX] = ["/tmp/", "import_"];
const DOWNLOAD_NAME = "try.sdb";

/** @param {File} file @returns {Promise<Uint8Array>} */
async function bytesOf(file) {
  if (!file.size) throw new Error("the file is empty.");
  if (file.size > FILE_BYTES_MAX)
    throw new Error(`this page takes files of up to ${formatBytes(FILE_BYTES_MAX)}.`);
  return new Uint8Array(await file.arrayBuffer());
}

/** @param {Page} page @param {string} stem @returns {Promise<string>} letters, digits and "_" */
async function unusedTableName({db}, stem) {
  const words = stem.slice(0, NAME_CHARACTERS_MAX).match(/[\p{L}\p{M}\p{N}]+/gu) ?? ["data"];
  const base = words.join("_").replace(/^(?=\d|sqlite(_|$))/i, "_");
  const taken = new Set((await db.catalog.objects()).map(({name}) => name.toLowerCase()));
  let name = base;
  for (let n = 2; taken.has(name.toLowerCase()); n++) name = `${base}_${n}`;
  return name;
}

/**
 * If the file is refused, it stays in memory until the next import. The editor gets the statement,
 * to which the visitor can add the option that the error names.
 * @param {Page} page @param {File} file @returns {Promise<Array<Node|string>>} the report
 */
async function importTable(page, file) {
  const {engine, db, workspace} = page;
  const [, stem, extension, compression = ""] = DATA_FILE.exec(file.name) ?? [];
  if (!extension) throw new Error("its name must end in .csv, .tsv, .json, .jsonl or .parquet.");
  const bytes = await bytesOf(file);
  const table = await unusedTableName(page, stem);
  const suffix = (extension + compression).toLowerCase();
  const path = `${IMPORT_FOLDER}${IMPORT_PREFIX}${table}.${suffix}`;
  const reader = READERS[extension.toLowerCase()] ?? "read_json";
  const create = `CREATE TABLE ${quoted(table)} AS SELECT * FROM ${reader}('${path}');`;
  const removeImports = () => engine.call("removeFiles", [IMPORT_FOLDER, IMPORT_PREFIX]);
  await removeImports();
  await engine.call("writeFile", [path, bytes]);
  const result = await db.run(create).catch((error) => {
    if (error.name === "AbortError") throw error;
    page.edit(create);
    workspace.show("");
    throw new Error(`${error.message}\nThe editor has the statement, so you can add options.`);
  });
  await removeImports();
  const query = `SELECT * FROM ${quoted(table)};`;
  page.edit(query);
  await workspace.run(query);
  return [element("p", {}, `${file.name} is now the table `, element("code", {}, table), "."),
    ...warningLines(result)];
}

/** @param {Uint8Array} bytes */
export const saveDatabase = (bytes) =>
  saveFile(DOWNLOAD_NAME, [new Blob([/** @type {BlobPart} */ (bytes)])]);

/** @param {Page} page @param {?File} file a database, or null for an empty one */
export function replaceDatabase(page, file) {
  async function replace() {
    try {
      await page.engine.call("replace", [file && await bytesOf(file)]);
    } catch (failure) {
      throw new Error(`Cannot replace the database: ${/** @type {Error} */ (failure).message}`);
    }
    page.reset(file ? `Opened ${file.name}.` : "The database is empty.");
  }
  const warning = element("span", {},
    "This deletes the current database. To keep it, download it first.");
  openForm(page.section, file ? `Open ${file.name}` : "Start a new database", [["", warning]],
    {"Replace the database": replace});
}

/** @param {Page} page @param {File[]} files */
export async function takeFiles(page, files) {
  if (files.length === 1 && /\.sdb$/i.test(files[0].name)) {
    replaceDatabase(page, files[0]);
    return;
  }
  if (page.workspace.running) {
    page.notify(element("p", {className: "error"}, "A query is running. Stop it, or wait for it."));
    return;
  }
  const report = [];
  for (const file of files) {
    page.notify(...report, element("p", {}, `Importing ${file.name}…`));
    try {
      report.push(...await importTable(page, file));
    } catch (failure) {
      const {message} = /** @type {Error} */ (failure);
      report.push(element("p", {className: "error"}, `Cannot import ${file.name}: ${message}`));
      const rest = files.slice(files.indexOf(file) + 1).map(({name}) => name);
      if (rest.length) report.push(element("p", {}, `Also not imported: ${rest.join(", ")}`));
      break;
    }
  }
  page.notify(...report);
}
