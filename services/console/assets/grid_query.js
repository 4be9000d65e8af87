/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grid_query.js: a grid's source for a query. The database sorts, filters and counts, so types
 * and collations apply, and the result may have any size. Every request is read-only.
 */

/** @typedef {import("./grid.js").View} View */

/** @param {import("./grid_filter.js").Filter} filter @returns {string} */
function condition({column, operator, operand}) {
  const [name, text] = [`c${column}`, `CAST(c${column} AS TEXT)`];
  const type = `lower(typeof(${name}))`;
  const shown = `CASE ${type} WHEN 'blob' THEN hex(${name}) ELSE ${text} END`;
  if (operator === "contains") return `instr(lower(${shown}), lower(?)) > 0`;
  if (!operand?.json) return `${name} ${operator} ${operand === null ? "NULL" : "?"}`;
  /* A literal is exact beside a decimal. Text that is a number, as in Redis, compares as one. */
  const test = `${operator} ${operand.json}`;
  const otherwise = operator === "!=" ? `${name} IS NOT NULL` : "FALSE";
  return `CASE WHEN ${type} = 'blob' THEN ${otherwise} WHEN ${type} IN ('text', 'varchar') ` +
    `THEN coalesce(TRY_CAST(${text} AS DECIMAL) ${test}, ${otherwise}) ELSE ${name} ${test} END`;
}

/** @param {string} name @returns {string[]} in the order of SUMMARY_LABELS in grid.js */
function aggregates(name) {
  const number = `TRY_CAST(CAST(${name} AS TEXT) AS DOUBLE)`;
  return [`count(*) - count(${name})`, `count(DISTINCT ${name})`, `min(${name})`, `max(${name})`,
    `CASE WHEN count(${number}) = count(${name}) THEN avg(${number}) END`];
}

/**
 * @param {import("./connection.js").Read} read
 * @param {string} sql one query without parameters
 * @param {string[]} columns its column names, which may repeat
 * @param {import("./grid.js").Rows} [loaded] its first rows, if they have been read
 * @returns {import("./grid.js").Source}
 */
export function querySource(read, sql, columns, loaded) {
  const names = columns.map((_, i) => `c${i}`);
  /** @param {string} list @param {View} view @param {string} tail @param {AbortSignal} signal */
  const select = (list, {filters}, tail, signal) => read(
    `WITH "sdb grid"(${names}) AS (${sql}\n) SELECT ${list} FROM "sdb grid" ` +
      `${filters.length ? "WHERE" : ""} ${filters.map(condition).join(" AND ")} ${tail}`,
    filters.map(({operand}) => operand).filter((operand) => typeof operand === "string"), signal);

  return {
    async rows(view, offset, limit, signal) {
      const {sort, filters} = view;
      const isLoaded = loaded && (!loaded.truncated || offset + limit <= loaded.rows.length);
      if (isLoaded && !sort && !filters.length)
        return {rows: loaded.rows.slice(offset, offset + limit)};
      /* The other columns break ties, so that no row is on two pages. */
      const order = sort && [`c${sort.column} ${sort.descends ? "DESC" : "ASC"} NULLS LAST`,
        ...names.filter((_, i) => i !== sort.column)];
      const page = limit < Infinity ? `LIMIT ${limit} OFFSET ${offset}` : "";
      return select("*", view, sort ? `ORDER BY ${order} ${page}` : page, signal);
    },
    async count(view, signal) {
      if (loaded && !loaded.truncated && !view.filters.length) return loaded.rows.length;
      return Number((await select("count(*)", view, "", signal)).rows[0][0].json);
    },
    async summaries(view, signal) {
      const lists = names.map(aggregates);
      const [row] = (await select(lists.join(), view, "", signal)).rows;
      return lists.map(({length}) => row.splice(0, length));
    },
  };
}
