/* SPDX-License-Identifier: Apache-2.0 */
/* panel_gateway.js: edits the gateway's routes and API keys, and shows its last requests. */
import {getJson, request} from "./api.js";
import {element, errorLine, table} from "./dom.js";

const EXAMPLE = {path: "/api/{rest...}", rewrite: "/{rest}", pool: {backends: ["127.0.0.1:9000"]}};

const toolbar = (...children) => element("div", {className: "toolbar"}, ...children);
const card = (title, ...children) =>
  element("div", {className: "card"}, element("h2", {}, title), ...children);
const pathOf = (name) => `v1/gateway/routes/${encodeURIComponent(name)}`;
const timeOf = (ms) => ms && new Date(ms).toISOString().slice(0, 19).replace("T", " ");

/** A table whose `show` redraws only after a change, so that a click is not lost. */
function listing(headings, row) {
  const node = element("div");
  let shown;
  node.show = (items) => {
    if (shown === JSON.stringify(items)) return;
    shown = JSON.stringify(items);
    const rows = items.map((item) => row(item).map((content) => element("td", {}, content ?? "")));
    node.replaceChildren(rows.length ? table(headings, rows) : element("p", {}, "None."));
  };
  return node;
}

function create(section) {
  const [error, commandError] = [errorLine(), errorLine()];
  const [summary, newKey] = [element("p"), element("p", {role: "status"})];
  const [name, consumer, scopes] = ["route", "consumer", "scopes"].map((id) =>
    element("input", {name: id}));
  const definition = element("textarea", {name: "definition", ariaLabel: "Definition", rows: 9,
    cols: 80, spellcheck: false, value: JSON.stringify(EXAMPLE, null, 2)});
  let timer;

  const button = (label, action) => element("button", {onclick: commandError.guard(async () => {
    await action();
    await refresh();
  })}, label);

  async function edit(route) {
    definition.value = JSON.stringify(await getJson(pathOf(route)), null, 2);
    name.value = route;
  }

  function save() {
    if (!name.value) throw new Error("Enter the name of the route.");
    return request("PUT", pathOf(name.value), JSON.parse(definition.value));
  }

  async function createKey() {
    const reply = await request("POST", "v1/gateway/keys",
      {consumer: consumer.value, scopes: scopes.value.match(/[^\s,]+/g)});
    newKey.replaceChildren("Copy this key now. It is not shown again: ",
      element("code", {}, (await reply.json()).key));
  }

  const routes = listing(["Route", "Path", "Requests", "5xx", "Denied", "Limited", "Cache hits",
    "State", ""], (route) => [route.name, route.path, route.requests, route.server_errors,
    route.denied, route.limited, route.cache_hits,
    route.error ?? (route.breaker && `breaker ${route.breaker}`),
    element("span", {}, button("Edit", () => edit(route.name)), " ",
      button("Purge cache", () => request("POST", "v1/gateway/purge", {route: route.name})), " ",
      button("Delete",
        () => confirm(`Delete route ${route.name}?`) && request("DELETE", pathOf(route.name))))]);
  const keys = listing(["Id", "Consumer", "Scopes", "Expires (UTC)", ""], (key) => [key.id,
    key.consumer, key.scopes.join(" "), timeOf(key.expires_ms), button("Revoke",
      () => confirm(`Revoke key ${key.id}?`) && request("DELETE", `v1/gateway/keys/${key.id}`))]);
  const log = listing(["Time (UTC)", "Client", "Request", "Route", "Consumer", "Status", "ms",
    "Cache", "Error"], (entry) => [timeOf(entry.time_ms), entry.client,
    `${entry.method} ${entry.path}`, entry.route, entry.consumer, entry.status,
    (entry.duration_us / 1000).toFixed(1), entry.cache, entry.error]);

  const storedRoutes = async () => Object.entries((await getJson("v1/gateway/routes")).routes)
    .map(([id, {path}]) => ({name: id, path}));

  const refresh = error.guard(async () => {
    clearTimeout(timer);
    if (section.hidden || !section.isConnected) return;
    timer = setTimeout(refresh, 2000);
    const status = await getJson("v1/gateway");
    summary.textContent = status.address ? `The gateway listens on ${status.address}.`
      : "This server runs no gateway. Start it with --gateway HOST:PORT.";
    routes.show(status.address ? status.routes : await storedRoutes());
    log.show((await getJson("v1/gateway/log?limit=20")).requests);
    keys.show((await getJson("v1/gateway/keys")).keys);
  });

  section.append(summary, error, commandError,
    card("Routes", routes,
      toolbar(element("label", {}, "Name", name), button("Save route", save)), definition),
    card("API keys", toolbar(element("label", {}, "Consumer", consumer),
      element("label", {}, "Scopes", scopes), button("Create key", createKey)), newKey, keys),
    card("Last requests", log));
  return refresh;
}

export default {id: "gateway", title: "Gateway", role: "admin", create,
  isOn: async () => Boolean((await getJson("v1/gateway")).address)};
