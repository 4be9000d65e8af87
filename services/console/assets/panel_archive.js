/* SPDX-License-Identifier: Apache-2.0 */
/* panel_archive.js: the state of the S3 archive, with buttons for a checkpoint and a take-over. */
import {getJson, request} from "./api.js";
import {element, errorLine} from "./dom.js";
import {formatBytes} from "./values.js";

const POLL_MS = 1000;

const time = (ms) => ms ? `${new Date(ms).toISOString().slice(0, 19).replace("T", " ")} UTC` : "-";

function tilesOf(status) {
  const isReplica = status.role === "replica";
  return [
    ["Role", status.role],
    [isReplica ? "Applied commit" : "Shipped commit", String(status.commit)],
    ["Lag", `${status.lag_ms} ms`],
    ...isReplica ? [] : [["Backlog", formatBytes(status.backlog_bytes)]],
    [isReplica ? "Downloaded log" : "Uploaded log", formatBytes(status.bytes)],
    ["Checkpoint", time(status.checkpoint_ms)],
  ].map(([title, value]) => element("div", {className: "card"},
    element("span", {className: "muted"}, title), element("output", {}, value)));
}

function create(section) {
  const pollError = errorLine();
  const actionError = errorLine();
  const url = element("p");
  const failure = element("p", {className: "error", role: "status"});
  const tiles = element("div", {className: "tiles"});
  const checkpoint = element("button", {hidden: true}, "Upload a checkpoint");
  const takeOver = element("button", {hidden: true}, "Take over");
  let isPolling = false;

  const update = pollError.guard(async () => {
    const status = await getJson("v1/archive");
    url.textContent = status.url || "This server has no archive. See sdb serve --archive.";
    failure.textContent = status.failure || "";
    tiles.replaceChildren(...status.url ? tilesOf(status) : []);
    checkpoint.hidden = status.role !== "writer";
    takeOver.hidden = !["replica", "starting"].includes(status.role);
  });

  const post = (button, path, question) => actionError.guard(async () => {
    if (question && !confirm(question)) return;
    button.disabled = true;
    await request("POST", path).finally(() => {
      button.disabled = false;
    });
    await update();
  });

  checkpoint.onclick = post(checkpoint, "v1/archive/checkpoint");
  takeOver.onclick = post(takeOver, "v1/archive/take-over",
    "Make this replica the writer? The current writer will accept no more commits.");
  section.append(pollError, url, failure, tiles,
    element("div", {className: "toolbar"}, checkpoint, takeOver), actionError);

  return async () => {
    if (isPolling) return;
    isPolling = true;
    for (; section.isConnected && !section.hidden;
      await new Promise((resolve) => setTimeout(resolve, POLL_MS)))
      if (!document.hidden) await update();
    isPolling = false;
  };
}

export default {id: "archive", title: "Archive", role: "read", create,
  isOn: async () => Boolean((await getJson("v1/archive")).url)};
