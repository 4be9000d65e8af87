/* SPDX-License-Identifier: Apache-2.0 */
/* panel_metrics.js: polls /metrics while it is visible, and charts the last five minutes. */
import {request} from "./api.js";
import {timeChart} from "./charts.js";
import {element, errorLine, table} from "./dom.js";
import {formatBytes} from "./values.js";

const POLL_MS = 1000;
const HISTORY_SECONDS = 300;

function formatDuration(seconds) {
  const [size, unit] = [[86400, "d"], [3600, "h"], [60, "min"]].find(([s]) => seconds >= 2 * s) ||
    [1, "s"];
  return `${Math.floor(seconds / size)} ${unit}`;
}

const TILES = [
  ["Uptime", "sdb_uptime_seconds", formatDuration],
  ["File size", "sdb_file_bytes", formatBytes],
  ["Cache", "sdb_cache_bytes", formatBytes],
  ["Log", "sdb_log_bytes", formatBytes],
  ["HTTP connections", "sdb_http_connections", String],
  ["WebSocket clients", "sdb_ws_connections", String],
  ["Redis clients", "sdb_resp_connections", String],
];
const RATES = {
  "Requests per second": {HTTP: "sdb_http_requests_total", WebSocket: "sdb_ws_messages_total",
    Redis: "sdb_resp_commands_total"},
  "Transactions per second": {commits: "sdb_commits_total", conflicts: "sdb_conflicts_total",
    syncs: "sdb_syncs_total"},
  "Disk bytes per second": {read: "sdb_read_bytes_total", written: "sdb_written_bytes_total"},
  "Page reads per second": {"cache hits": "sdb_cache_hits_total", misses: "sdb_cache_misses_total"},
};

/* Maps each name to its sum over all labels. */
function parse(text) {
  const values = new Map();
  for (const [, name, value] of text.matchAll(/^(\w+)(?:\{.*\})? (\S+)$/gm))
    if (!name.endsWith("_bucket")) values.set(name, (values.get(name) || 0) + Number(value));
  return values;
}

/* A counter that falls was reset by a restart. */
function rateOf(samples, name) {
  return samples.slice(1).map(({time, values}, i) => {
    const increase = values.get(name) - samples[i].values.get(name);
    return {x: time, y: increase >= 0 ? increase / (time - samples[i].time) : null};
  });
}

function create(section) {
  const error = errorLine();
  const tiles = element("div", {className: "tiles"});
  const everything = element("div");
  const charts = Object.keys(RATES).map((title) =>
    Object.assign(timeChart(title, title.includes("bytes") ? formatBytes : null), {title}));
  let samples = [];
  let isPolling = false;

  const update = error.guard(async () => {
    const values = parse(await (await request("GET", "metrics")).text());
    const time = Date.now() / 1000;
    samples = [...samples.filter((sample) => sample.time > time - HISTORY_SECONDS), {time, values}];
    tiles.replaceChildren(...TILES.filter(([, name]) => values.has(name)).map(
      ([title, name, format]) => element("div", {className: "card"},
        element("span", {className: "muted"}, title),
        element("output", {}, format(values.get(name))))));
    for (const chart of charts)
      chart.draw(Object.entries(RATES[chart.title]).filter(([, name]) => values.has(name))
        .map(([label, name]) => ({label, data: rateOf(samples, name)})), true);
    everything.replaceChildren(table(["Metric", "Value"], Array.from(values, ([name, value]) =>
      [element("td", {}, name), element("td", {className: "number"},
        /_bytes(_total)?$/.test(name) ? formatBytes(value) : String(value))])));
  });

  section.append(error, tiles,
    element("div", {className: "charts"}, ...charts.map((chart) =>
      element("div", {className: "card"}, element("h2", {}, chart.title), chart.node))),
    element("details", {}, element("summary", {}, "All metrics"), everything));

  return async () => {
    if (isPolling) return;
    isPolling = true;
    while (section.isConnected && !section.hidden) {
      if (!document.hidden) await update();
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    isPolling = false;
  };
}

export default {id: "metrics", title: "Metrics", role: "read", create};
