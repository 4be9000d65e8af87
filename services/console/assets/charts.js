/* SPDX-License-Identifier: Apache-2.0 */
/* charts.js: line charts over time, drawn by Chart.js. Times are Unix seconds, shown in UTC. */
import {element} from "./dom.js";

export const COLORS = ["#3a7bd5", "#e08a1e", "#2e9e6b", "#d1495b", "#8e6bbf", "#1aa3b8", "#a67c52",
  "#d772b5", "#8a9a2b", "#7f8c99"];
const TICK_PIXELS = 130;
const TICK_SECONDS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800,
  ...[1, 2, 3, 6, 12].map((hours) => hours * 3600)];

export const LINES_MAX = COLORS.length;

function formatTime(seconds, span) {
  const text = new Date(seconds * 1000).toISOString().replace("T", " ");
  if (span > 7 * 86400) return text.slice(0, 10);
  return span > 86400 / 2 ? text.slice(5, 16) : text.slice(11, 19);
}

/* Chart.js would add a tick at the end of the data, however close that is to the one before. */
function placeTicks(axis) {
  const least = (axis.max - axis.min) / Math.max(2, axis.chart.width / TICK_PIXELS);
  const step = TICK_SECONDS.find((size) => size >= least) ?? Math.ceil(least / 86400) * 86400;
  axis.ticks = [];
  for (let value = Math.ceil(axis.min / step) * step; value <= axis.max; value += step)
    axis.ticks.push({value});
}

/**
 * @param {string} label for screen readers
 * @param {function(number): string} [format] for values that have a unit
 * @returns {{node: HTMLElement, draw: function({label: string, data: {x, y}[]}[], boolean=)}}
 */
export function timeChart(label, format) {
  const canvas = element("canvas", {role: "img", ariaLabel: label});
  let chart = null;
  let span = 0;

  function create(fromZero) {
    const style = getComputedStyle(document.body);
    Chart.defaults.color = style.getPropertyValue("--muted");
    Chart.defaults.borderColor = style.getPropertyValue("--line");
    return new Chart(canvas, {type: "line", options: {
      animation: false,
      maintainAspectRatio: false,
      interaction: {mode: "nearest", axis: "x", intersect: false},
      scales: {
        x: {type: "linear", bounds: "data", afterBuildTicks: placeTicks,
          ticks: {maxRotation: 0, callback: (x) => formatTime(x, span)}},
        y: {beginAtZero: fromZero, ticks: format ? {callback: format, precision: 0} : {}},
      },
      plugins: {
        legend: {labels: {boxWidth: 12, boxHeight: 2}},
        tooltip: {callbacks: {
          title: ([point]) => new Date(point.parsed.x * 1000).toUTCString(),
          label: ({dataset, parsed, formattedValue}) =>
            `${dataset.label}: ${format ? format(parsed.y) : formattedValue}`,
        }},
      },
    }});
  }

  function draw(lines, fromZero = false) {
    const times = lines.flatMap((line) => line.data.map((point) => point.x));
    chart = chart || create(fromZero);
    span = Math.max(...times) - Math.min(...times);
    chart.data.datasets = lines.map((line, i) => Object.assign({
      borderColor: COLORS[i], backgroundColor: COLORS[i], borderWidth: 1.5,
      pointRadius: line.data.length < 30 ? 2 : 0,
    }, line));
    chart.update();
  }

  return {node: element("div", {className: "chart"}, canvas), draw};
}
