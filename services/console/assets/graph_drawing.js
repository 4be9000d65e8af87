/* SPDX-License-Identifier: Apache-2.0 */
/* graph_drawing.js: draws the nodes and relationships of a Cypher result as SVG. */
import {COLORS} from "./charts.js";
import {button, element} from "./dom.js";
import {fromJson, membersOf, splitJson, toText} from "./values.js";

const NODES_MAX = 200, EDGES_MAX = 500, STEPS = 300;
const RADIUS = 14, MARGIN = 75;
const NODE_FONT_PX = 12, EDGE_FONT_PX = 10; /* as in console.css */
/* Where a label may stand along its edge, best first. */
const LABEL_STOPS = [50, 55, 45, 60, 40, 65, 35, 70, 30, 75, 25, 80, 20].map((n) => n / 100);

/** @typedef {{x: number, y: number}} Point */

function svg(tag, attributes, ...children) {
  const node = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  node.append(...children);
  return node;
}

function collect(json, nodes, edges) {
  if (!/^[[{]/.test(json)) return;
  const members = json[0] === "{" ? membersOf(json) : new Map();
  const [shape, id] = [[...members.keys()].join(), members.get("id")];
  if (shape === "id,labels,properties") {
    const properties = membersOf(members.get("properties"));
    const name = toText(fromJson(properties.get("name") ?? properties.get("title") ?? id));
    nodes.set(id, {json, name, labels: members.get("labels")});
  } else if (shape === "id,type,source,target,properties") {
    const ends = [members.get("source"), members.get("target")];
    edges.set(id, {json, ends, name: JSON.parse(members.get("type"))});
    for (const end of ends) if (!nodes.has(end)) nodes.set(end, {json: `{"id":${end}}`, name: end});
  } else for (const part of splitJson(json)) collect(part, nodes, edges);
}

/* Fruchterman and Reingold's layout, with gravity to keep components together. */
function layOut(nodes, pairs) {
  const spacing = 60 + 220 / Math.sqrt(nodes.length);
  const pull = (a, b, strength) => {
    const force = strength(Math.hypot(b.x - a.x, b.y - a.y) || 1);
    a.dx += (b.x - a.x) * force;
    a.dy += (b.y - a.y) * force;
  };
  nodes.forEach((node, i) =>
    Object.assign(node, {x: 9 * i * Math.cos(2.4 * i), y: 9 * i * Math.sin(2.4 * i)}));
  for (let step = STEPS; step > 0; step--) {
    for (const a of nodes) {
      Object.assign(a, {dx: -0.3 * a.x, dy: -0.6 * a.y});
      for (const b of nodes) pull(a, b, (distance) => -((spacing / distance) ** 2));
    }
    for (const [a, b] of pairs) {
      pull(a, b, (distance) => distance / spacing / 2);
      pull(b, a, (distance) => distance / spacing / 2);
    }
    for (const node of nodes) {
      const scale = Math.min(1, spacing * step / STEPS / Math.hypot(node.dx, node.dy));
      Object.assign(node, {x: node.x + node.dx * scale, y: node.y + node.dy * scale});
    }
  }
}

/** @param {string} text @returns {string} */
const shortened = (text) => text.length > 18 ? `${[...text].slice(0, 17).join("")}…` : text;

const caption = (x, y, text) => svg("text", {x, y}, shortened(text));

/**
 * Returns a function that puts a label at the first point where it covers no node or other label.
 * @param {Array<Point & {name: string}>} nodes
 * @returns {function(string, Point[]): Element[]} no element if there is no such point
 */
function labelPlacer(nodes) {
  const context = document.createElement("canvas").getContext("2d");
  const {fontFamily} = getComputedStyle(document.body);
  const sizeOf = (text, px) => {
    context.font = `${px}px ${fontFamily}`;
    return {width: context.measureText(shortened(text)).width + 4, height: 1.4 * px};
  };
  const boxes = nodes.flatMap(({x, y, name}) => [{x, y, width: 2 * RADIUS, height: 2 * RADIUS},
    {x, y: y + 2 * RADIUS - NODE_FONT_PX / 3, ...sizeOf(name, NODE_FONT_PX)}]);
  return (text, points) => {
    const {width, height} = sizeOf(text, EDGE_FONT_PX);
    const free = points.find(({x, y}) => boxes.every((box) =>
      2 * Math.abs(x - box.x) > width + box.width ||
      2 * Math.abs(y - box.y) > height + box.height));
    if (!free) return [];
    boxes.push({...free, width, height});
    return [caption(free.x, free.y + EDGE_FONT_PX / 3, text)];
  };
}

/** @param {Point[]} points of a Bézier curve @param {number} t from 0 to 1 @returns {Point} */
const pointOnCurve = (points, t) => points.length === 1 ? points[0] : pointOnCurve(
  points.slice(1).map(({x, y}, i) =>
    ({x: x * t + points[i].x * (1 - t), y: y * t + points[i].y * (1 - t)})), t);

/* Parallel edges bend further with each rank. */
function edgeShapes([a, b], rank, name, placeLabel) {
  const bend = 30 * rank / (Math.hypot(b.x - a.x, b.y - a.y) || 1);
  const [dx, dy] = a === b ? [0, -40 - 30 * rank] : [(b.y - a.y) * bend, (a.x - b.x) * bend];
  const [x, y] = [(a.x + b.x) / 2 + dx, (a.y + b.y) / 2 + dy];
  const rest = a === b ? [{x: x - 45, y}, {x: x + 45, y}, b] : [{x, y}, b];
  const d = `M${a.x},${a.y} ${a === b ? "C" : "Q"}${rest.map((point) => [point.x, point.y])}`;
  return [svg("title", {}, name), svg("path", {d, "marker-end": "url(#arrow)"}),
    ...placeLabel(name, LABEL_STOPS.map((t) => pointOnCurve([a, ...rest], t)))];
}

/** @param {Array[]} rows of exact values @returns {Element[]} none if there is no node */
export function drawGraph(rows) {
  const [allNodes, allEdges, ranks] = [new Map(), new Map(), new Map()];
  for (const value of rows.flat()) collect(value?.json ?? "", allNodes, allEdges);
  if (!allNodes.size) return [];
  const byId = new Map([...allNodes].slice(0, NODES_MAX));
  const nodes = [...byId.values()];
  const edges = [...allEdges.values()].filter(({ends}) => ends.every((id) => byId.has(id)))
    .slice(0, EDGES_MAX);
  const pairs = edges.map(({ends}) => ends.map((id) => byId.get(id)));
  const kinds = [...new Set(nodes.map((node) => node.labels))];
  const details = element("p", {className: "muted"}, `${nodes.length} of ${allNodes.size} nodes, ` +
    `${edges.length} of ${allEdges.size} relationships. Select one for its properties.`);
  const group = (kind, {json}, ...shapes) => Object.assign(
    svg("g", {class: kind, tabindex: 0}, ...shapes), {onfocus: () => details.textContent = json});
  layOut(nodes, pairs);
  const placeLabel = labelPlacer(nodes);
  const [[left, width], [top, height]] = ["x", "y"].map((axis) => nodes.map((node) => node[axis]))
    .map((all) => [Math.min(...all) - MARGIN, Math.max(...all) - Math.min(...all) + 2 * MARGIN]);
  const picture = svg("svg", {viewBox: [left, top, width, height], width, height},
    svg("marker", {id: "arrow", markerWidth: 8, markerHeight: 8, refX: 8 + RADIUS, refY: 4,
      orient: "auto"}, svg("path", {d: "M0,0 8,4 0,8"})),
    ...edges.map((edge, i) => {
      const rank = (ranks.get(edge.ends.join()) ?? 0) + 1;
      ranks.set(edge.ends.join(), rank);
      return group("edge", edge, ...edgeShapes(pairs[i], rank, edge.name, placeLabel));
    }),
    ...nodes.map((node) => group("node", node, svg("circle", {cx: node.x, cy: node.y, r: RADIUS,
      fill: COLORS[kinds.indexOf(node.labels) % COLORS.length]}),
    caption(node.x, node.y + 2 * RADIUS, node.name))));
  const zoom = button("Zoom", () => picture.classList.toggle("zoomed"));
  return [element("div", {className: "card graph"}, zoom, picture), details];
}
