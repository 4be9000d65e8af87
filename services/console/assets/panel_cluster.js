/* SPDX-License-Identifier: Apache-2.0 */
/* panel_cluster.js: the members of the cluster, with their roles and lag. */
import {getJson} from "./api.js";
import {element, errorLine, table} from "./dom.js";

const POLL_MS = 1000;
const UNALARMING = ["ok", "snapshot", "unknown"];
const HEADINGS = ["Member", "Role", "Health", "Lag (entries)", "Last contact", "Cluster address",
  "URL"];

function row(member, status) {
  const text = (content) => element("td", {}, content);
  const number = (value, unit = "") =>
    element("td", {className: "number"}, value === null ? "?" : `${value}${unit}`);
  return [text(member.id === status.id ? `${member.id} (this node)` : member.id),
    text(member.id === status.leader ? element("strong", {}, member.role) : member.role),
    element("td", {className: UNALARMING.includes(member.health) ? "" : "error"}, member.health),
    number(member.lag), number(member.silence_ms, " ms"), text(member.address), text(member.url)];
}

function summarize(status) {
  if (status.state === "joining") return "This node is joining the cluster.";
  const text = `Cluster ${status.cluster}, term ${status.term}, ` +
    `commit index ${status.commit_index}. `;
  if (!status.leader) {
    return `${text}This node knows no leader: writes and linearizable reads wait.`;
  }
  return status.ready ? text : `${text}This node is not ready: ${status.message ?? status.reason}.`;
}

/** Returns a panel's refresh function, which calls `load` every second while it is shown. */
export function pollCluster(section, error, summary, load) {
  let isPolling = false, isMember = true;

  const update = error.guard(async () => {
    try {
      await load();
    } catch (failure) {
      if (failure.status !== 404) throw failure;
      isMember = false;
      summary.textContent = "This server is not in a cluster. To try one, run: sdb cluster demo";
    }
  });

  return async () => {
    if (isPolling) return;
    for (isPolling = true; isMember && section.isConnected && !section.hidden;) {
      if (!document.hidden) await update();
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    isPolling = false;
  };
}

function create(section) {
  const error = errorLine();
  const summary = element("p", {role: "status"});
  const members = element("div");

  section.append(error, summary, members);
  return pollCluster(section, error, summary, async () => {
    const status = await getJson("v1/cluster");
    summary.textContent = summarize(status);
    members.replaceChildren(table(HEADINGS, status.members.map((member) => row(member, status))));
  });
}

export default {id: "cluster", title: "Cluster", role: "read", create};
