/* SPDX-License-Identifier: Apache-2.0 */
/*
 * main.js: signs in and switches between panels.
 *
 * A panel is {id, title, role, create}. create(section) fills the section once, and returns a
 * function that is called whenever the panel is shown. A new service adds its panel to PANELS.
 * It is listed if the server has a route under /v1/ID, or under its optional `route`, and if its
 * optional isOn() agrees. A scoped token gets only those in SCOPED_PANELS.
 */
import {getJson, setToken} from "./api.js";
import {element} from "./dom.js";
import archive from "./panel_archive.js";
import balancer from "./panel_balancer.js";
import chat from "./panel_chat.js";
import cluster from "./panel_cluster.js";
import documents from "./panel_documents.js";
import events from "./panel_events.js";
import gateway from "./panel_gateway.js";
import graph from "./panel_graph.js";
import jobs from "./panel_jobs.js";
import keys from "./panel_keys.js";
import links from "./panel_links.js";
import locks from "./panel_locks.js";
import metrics from "./panel_metrics.js";
import objects from "./panel_objects.js";
import queues from "./panel_queues.js";
import replication from "./panel_replication.js";
import notifications from "./panel_notify.js";
import sagas from "./panel_sagas.js";
import search from "./panel_search.js";
import series from "./panel_series.js";
import services from "./panel_services.js";
import shards from "./panel_shards.js";
import sql from "./panel_sql.js";
import statements from "./panel_statements.js";
import tokens from "./panel_tokens.js";
import topics from "./panel_topics.js";
import {grantedNames, isScoped, setScope} from "./scope.js";

const PANELS = {
  Data: [sql, keys, documents, graph, series, search, objects],
  Messaging: [queues, topics, events, jobs, sagas, notifications, chat],
  Traffic: [services, balancer, gateway, links],
  Operations: [metrics, statements, cluster, shards, replication, archive, locks, tokens],
};
/* Each with the kind of grant that it needs. */
const SCOPED_PANELS = new Map([[sql, ""], [keys, "keyspace"], [documents, "collection"],
  [objects, "bucket"], [queues, "queue"], [topics, "topic"], [statements, ""]]);
const ROLES = ["read", "write", "admin"];

const byId = (id) => document.getElementById(id);
let tabs = [];

function showPanel() {
  const chosen = tabs.find((tab) => location.hash.split("?")[0] === `#${tab.panel.id}`) || tabs[0];
  if (!chosen) return;
  document.querySelectorAll("dialog").forEach((dialog) => dialog.close());
  for (const tab of tabs) {
    tab.section.hidden = tab !== chosen;
    tab.link.setAttribute("aria-current", tab === chosen ? "page" : "false");
  }
  chosen.link.scrollIntoView({block: "nearest", inline: "center"});
  chosen.refresh = chosen.refresh || chosen.panel.create(chosen.section);
  chosen.refresh();
}

function groupLinks([title, panels]) {
  const shown = tabs.filter((tab) => panels.includes(tab.panel));
  return shown.length ? [element("h2", {}, title), ...shown.map((tab) => tab.link)] : [];
}

function setTabs(panels) {
  tabs = panels.map((panel) => ({
    panel,
    link: element("a", {href: `#${panel.id}`}, panel.title),
    section: element("section", {id: `panel-${panel.id}`}),
  }));
  byId("tabs").replaceChildren(...Object.entries(PANELS).flatMap(groupLinks));
  byId("panels").replaceChildren(...tabs.map((tab) => tab.section));
  showPanel();
}

function showSignIn(message) {
  setTabs([]);
  byId("identity").textContent = "";
  byId("sign-out").hidden = true;
  byId("sign-in").hidden = false;
  byId("sign-in-error").textContent = message;
  byId("token").focus();
}

function signOut(message) {
  setToken("");
  showSignIn(message);
}

function isInScope(panel) {
  const kind = SCOPED_PANELS.get(panel);
  return !isScoped() || kind === "" || grantedNames(kind).length > 0;
}

async function availablePanels(role) {
  const {paths} = await getJson("v1/openapi.json");
  const routes = new Set(Object.keys(paths).map((path) => /^(?:\/v1)?\/([^/]*)/.exec(path)[1]));
  const panels = Object.values(PANELS).flat().filter(isInScope).filter((panel) =>
    ROLES.indexOf(panel.role) <= ROLES.indexOf(role) && routes.has(panel.route ?? panel.id));
  /* After a failure other than a refusal the panel stays, and shows the error. */
  const states = await Promise.all(panels.map((panel) =>
    panel.isOn?.().catch((error) => error.status !== 403) ?? true));
  return panels.filter((_, i) => states[i]);
}

async function start() {
  try {
    const me = await getJson("v1/whoami");
    byId("sign-in").hidden = true;
    byId("sign-out").hidden = !me.id;
    const rights = me.scope ? "scoped token" : me.id ? me.role : "no authentication";
    byId("identity").textContent = `${rights} · sdb ${me.version}` +
      (me.encrypted ? " · encrypted, but exports are plain text" : "");
    setScope(me.scope);
    setTabs(await availablePanels(me.role));
  } catch (error) {
    if (error.status !== 401) showSignIn(error.message);
  }
}

byId("sign-in").onsubmit = (event) => {
  const token = byId("token").value.trim();
  event.preventDefault();
  byId("token").value = "";
  if (/[^!-~]/.test(token)) return showSignIn("That is not a token. A token starts with sdb_.");
  setToken(token);
  return start();
};
byId("sign-out").onclick = () => signOut("");
window.addEventListener("signedout", (event) => signOut(event.detail));
window.addEventListener("hashchange", showPanel);
start();
