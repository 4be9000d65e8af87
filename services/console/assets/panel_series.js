/* SPDX-License-Identifier: Apache-2.0 */
/* panel_series.js: charts a column of a series table over time. */
import {query} from "./api.js";
import {LINES_MAX, timeChart} from "./charts.js";
import {element, errorLine, setChoices} from "./dom.js";
import {columnsOf, tablesUsing} from "./schema.js";
import {quoted} from "./sql_text.js";

const POINTS_MAX = 300;
const BUCKET_SECONDS = [1, 5, 15, 60, 300, 900, 3600, 6 * 3600, 86400];
const RANGES = [["", "everything"], ["3600", "last hour of data"], ["86400", "last day of data"],
  ["604800", "last week of data"], ["2592000", "last 30 days of data"]];

/* Returns the lines of a chart, and a description of them. */
async function load({table, time, value, group, aggregate, range}) {
  const [t, from] = [quoted(time), `FROM ${quoted(table)}`];
  const [[first, last]] = (await query(`SELECT unixepoch(min(${t})), unixepoch(max(${t})) ${from}`))
    .rows;
  if (last === null) return {lines: [], note: "The table is empty."};
  const start = range ? Math.max(first, last - Number(range)) : first;
  const least = (last - start) / POINTS_MAX;
  const bucket = BUCKET_SECONDS.find((size) => size >= least) || Math.ceil(least / 86400) * 86400;
  const key = group ? quoted(group) : "NULL";
  const where = `WHERE ${t} >= datetime(${start}, 'unixepoch')`;
  const names = (await query(`SELECT DISTINCT ${key} ${from} ${where} ORDER BY 1 ` +
    `LIMIT ${LINES_MAX + 1}`)).rows.map(([name]) => name);
  const lines = await Promise.all(names.slice(0, LINES_MAX).map(async (name) => {
    const {rows} = await query(
      `SELECT unixepoch(time_bucket('${bucket}s', ${t})), ${aggregate}(${quoted(value)}) + 0.0 ` +
      `${from} ${where} AND ${key} IS ? GROUP BY 1 ORDER BY 1`, {params: [name]});
    return {label: group ? String(name) : value, data: rows.map(([x, y]) => ({x, y}))};
  }));
  const omitted = names.length > LINES_MAX ? ` Only the first ${LINES_MAX} lines are shown.` : "";
  return {lines, note: `One point for every ${bucket} s. Times are in UTC.${omitted}`};
}

function create(section) {
  const error = errorLine();
  const note = element("p", {className: "muted", role: "status"});
  const chart = timeChart("The chosen column over time");
  const titles = {table: "Table", value: "Column", aggregate: "Aggregate", group: "One line per",
    range: "Range"};
  const selects = Object.fromEntries(
    Object.keys(titles).map((name) => [name, element("select", {name})]));
  const toolbar = element("div", {className: "toolbar"},
    ...Object.keys(titles).map((name) => element("label", {}, titles[name], selects[name])));
  let latest = 0;
  let shownTable = null;

  async function draw() {
    const turn = ++latest;
    const table = selects.table.value;
    const columns = await columnsOf(table);
    const time = columns.find((c) => c.key && /TIMESTAMP|DATETIME/i.test(c.type));
    const named = (test) => columns.filter((c) => c !== time && test(c)).map((c) => c.name);
    if (turn !== latest) return;
    setChoices(selects.value, named((c) => !c.key && /INT|REAL|FLOA|DOUB|BOOL/i.test(c.type)));
    setChoices(selects.group, [...named((c) => c.key), ["", "(whole table)"]]);
    if (table !== shownTable) selects.group.selectedIndex = 0;
    shownTable = table;
    const choice = Object.fromEntries(Object.entries(selects).map(([name, s]) => [name, s.value]));
    const result = await load(Object.assign(choice, {time: time.name}));
    if (turn !== latest) return;
    chart.draw(result.lines);
    note.textContent = result.note;
  }

  setChoices(selects.aggregate, ["avg", "min", "max", "total", "count"]);
  setChoices(selects.range, RANGES);
  toolbar.onchange = error.guard(draw);
  section.append(toolbar, error, chart.node, note);

  return error.guard(async () => {
    const tables = await tablesUsing("series");
    setChoices(selects.table, tables);
    toolbar.hidden = chart.node.hidden = !tables.length;
    if (tables.length) return draw();
    note.textContent = "There is no series table yet. Create one with " +
      "CREATE TABLE cpu(time TIMESTAMP, host TEXT, usage REAL) ENGINE = SERIES, " +
      "or post line protocol to /v1/series.";
    return undefined;
  });
}

export default {id: "series", title: "Series", role: "read", create};
