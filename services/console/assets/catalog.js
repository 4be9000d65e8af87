/* SPDX-License-Identifier: Apache-2.0 */
/* catalog.js: reads the schema with SQL. */
import {quoted} from "./sql_text.js";

/**
 * @param {(sql: string) => Promise<import("./connection.js").Result>} query
 * @returns {import("./connection.js").Catalog}
 */
export const sqlCatalog = (query) => ({
  async objects() {
    const {rows} = await query("SELECT type, name, tbl_name, sql FROM sqlite_schema " +
      "WHERE sql IS NOT NULL AND name NOT GLOB 'sqlite_*' ORDER BY name COLLATE NOCASE");
    return rows.map(([type, name, table, sql]) => ({type, name, table, sql}));
  },
  async columnsOf(table) {
    const {rows} = await query(`PRAGMA table_info(${quoted(table)})`);
    return rows.map(([, name, type, , , pk]) => ({name, type, key: Number(pk.json) > 0}));
  },
});
