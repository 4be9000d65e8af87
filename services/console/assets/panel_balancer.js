/* SPDX-License-Identifier: Apache-2.0 */
/* panel_balancer.js: the load balancer's listeners and back ends, refreshed each second. */
import {getJson, request} from "./api.js";
import {element, errorLine, table} from "./dom.js";

const LISTENER_HEADINGS = ["Listener", "Address", "Protocol", "Pool"];
const BACKEND_HEADINGS = ["Back end", "State", "Weight", "Active", "Requests", "Failures", ""];

const cells = (contents) => contents.map((content) => element("td", {}, content));

function listenerRow({name, address, error, protocol, tls, pool}) {
  return cells([name, address || error, protocol.toUpperCase() + (tls ? " over TLS" : ""), pool]);
}

function create(section) {
  const error = errorLine();
  const drainError = errorLine();
  const list = element("div");
  let shown;
  let timer;

  function backendRow(pool, {address, state, reason, weight, active, requests, failures}) {
    const drains = state.startsWith("drain");
    const onclick = drainError.guard(async () => {
      await request(drains ? "DELETE" : "PUT",
        `v1/balancer/pools/${pool}/draining/${encodeURIComponent(address)}`);
      await refresh();
    });
    return cells([address, reason ? `${state}: ${reason}` : state,
      ...[weight, active, requests, failures].map((count) => count.toLocaleString()),
      state === "removed" ? "" : element("button", {onclick}, drains ? "Resume" : "Drain")]);
  }

  function poolParts({name, definition, breaker, backends}) {
    const facts = [definition.algorithm || "weighted",
      definition.service && `service ${definition.service}`, breaker && `breaker ${breaker}`];
    return [element("h3", {}, `Pool ${name} (${facts.filter(Boolean).join(", ")})`),
      table(BACKEND_HEADINGS, backends.map((backend) => backendRow(name, backend)))];
  }

  const refresh = error.guard(async () => {
    clearTimeout(timer);
    if (section.hidden || !section.isConnected) return;
    timer = setTimeout(refresh, 1000);
    const status = await getJson("v1/balancer");
    if (JSON.stringify(status) === shown) return;
    shown = JSON.stringify(status);
    list.replaceChildren(
      status.listeners.length ? table(LISTENER_HEADINGS, status.listeners.map(listenerRow))
        : element("p", {}, "No listener is defined. Use sdb serve --balance, or /v1/balancer."),
      ...status.pools.flatMap(poolParts));
  });

  section.append(error, drainError, list);
  return refresh;
}

async function isOn() {
  const {listeners, pools} = await getJson("v1/balancer");
  return listeners.length + pools.length > 0;
}

export default {id: "balancer", title: "Balancer", role: "read", create, isOn};
