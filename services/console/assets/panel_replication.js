/* SPDX-License-Identifier: Apache-2.0 */
/* panel_replication.js: the server's role, its lag or that of its replicas, and promotion. */
import {getJson, request} from "./api.js";
import {element, errorLine, table} from "./dom.js";

const POLL_MS = 1000;

function tilesOf(status) {
  const tiles = [["Role", status.role], ["Term", status.term], ["Commit", status.sequence]];
  if (status.mode) tiles.push(["Mode", status.degraded ? "async (degraded)" : status.mode]);
  if (status.primary)
    tiles.push(["State", status.state], ["Commits behind", status.lag_commits],
      ["Lag", `${status.lag_ms} ms`]);
  return tiles.map(([title, value]) => element("div", {className: "card"},
    element("span", {className: "muted"}, title), element("output", {}, String(value))));
}

function summaryOf(status) {
  if (status.primary) return `This server is a read replica of ${status.primary}.`;
  if (status.role === "fenced") return "This server is read-only, and follows no primary.";
  if (status.old_primary?.fenced === false)
    return `The old primary, ${status.old_primary.url}, has not been fenced yet.`;
  return status.replicas.length ? "" : "This server has no replica. See sdb serve --replica-of.";
}

function tableOf(replicas) {
  return table(["Replica", "State", "Commit", "Commits behind", "Lag (ms)", "Last contact (ms)"],
    replicas.map((r) => [r.name, r.state, r.sequence, r.lag_commits, r.lag_ms, r.contact_ms]
      .map((value) => element("td", {}, String(value)))));
}

function create(section) {
  const pollError = errorLine();
  const promoteError = errorLine();
  const summary = element("p");
  const failure = element("p", {className: "error", role: "status"});
  const tiles = element("div", {className: "tiles"});
  const replicas = element("div");
  const promote = element("button", {hidden: true}, "Promote");
  let timer;

  const update = pollError.guard(async () => {
    clearTimeout(timer);
    if (!section.isConnected || section.hidden) return;
    timer = setTimeout(update, POLL_MS);
    const status = await getJson("v1/replica");
    summary.textContent = summaryOf(status);
    failure.textContent = status.error || "";
    tiles.replaceChildren(...tilesOf(status));
    replicas.replaceChildren(...status.replicas.length ? [tableOf(status.replicas)] : []);
    promote.hidden = status.role !== "replica";
  });

  promote.onclick = promoteError.guard(async () => {
    if (!confirm("Make this replica the primary? The current one will accept no more writes."))
      return;
    await request("POST", "v1/replica/promote");
    await update();
  });
  section.append(pollError, summary, failure, tiles, replicas,
    element("div", {className: "toolbar"}, promote), promoteError);
  return update;
}

export default {id: "replication", title: "Replication", role: "read", route: "replica", create};
