/* SPDX-License-Identifier: Apache-2.0 */
/* thread.js: the messages of the open conversation. Each gets its elements once. */
import {call, discard, hasEarlier, loadEarlier, markRead, retry, state} from "./client.js";
import {showDialog, showReceipts} from "./dialogs.js";
import {element} from "./dom.js";
import {button, byId, describe, formatDate, formatSize, formatTime, note, patch}
  from "./widgets.js";

const list = byId("messages");
const earlier = note(button("Show earlier messages", () => loadEarlier(shown)));
const views = new WeakMap();
let shown = null;
let listHeight = 0;

const pathOf = (message) => `/conversations/${message.conversation}/messages/${message.seq}`;
const isAtEnd = () => list.scrollHeight - list.scrollTop - list.clientHeight < 60;

/** Only http and https addresses become links. One ends in ")" only if that closes its own "(". */
function textWithLinks(text) {
  const parts =
    text.split(/(https?:\/\/[^\s<>"]*[^\s<>".,;:!?)'](?:\)(?<=\([^\s()]*\)))?)/);
  return element("p", {className: "text", dir: "auto"}, ...parts.map((part, i) =>
    i % 2 ? element("a", {href: part, target: "_blank", rel: "noreferrer"}, part) : part));
}

/** An <img> or a link cannot send the token, so the file is fetched and gets a temporary URL. */
async function fetchUrl(message, part) {
  const url = URL.createObjectURL(await call("GET", `${pathOf(message)}/${part}`));
  setTimeout(() => URL.revokeObjectURL(url), 60000);
  return url;
}

const thumbnails = new IntersectionObserver((entries) => {
  for (const {target, isIntersecting} of entries) if (isIntersecting && !target.src) target.load();
});

function attachmentNodes(message) {
  const {name, size, thumbnail, thumbnail_error} = message.attachment;
  const download = async () =>
    element("a", {href: await fetchUrl(message, "attachment"), download: name}).click();
  const enlarge = async () =>
    showDialog(name, element("img", {src: await fetchUrl(message, "attachment"), alt: name}),
      button("Download", download, ""));
  const link = button(`${name} (${formatSize(size)})`, download);
  if (thumbnail_error) return [link, element("small", {title: thumbnail_error}, "No preview")];
  if (!thumbnail) return [link];
  const image = element("img", {width: thumbnail.width, height: thumbnail.height, title: name});
  image.load = () => fetchUrl(message, "thumbnail").then((src) => (image.src = src),
    (error) => (image.alt = error.message));
  thumbnails.observe(image);
  return [button(image, enlarge), link];
}

function createView(message) {
  const date = formatDate(message.time_ms);
  const view = {date, divider: note(element("strong", {}, date))};
  if (message.kind !== "text") return {...view, node: note(describe(message))};
  const isOwn = message.from === state.login.name;
  const node = element("article", {className: isOwn ? "message own" : "message", tabIndex: -1});
  if (!isOwn && !shown.with) {
    view.sender = element("small", {},
      element("strong", {dir: "auto"}, message.display_name), ` @${message.from}`);
    node.append(view.sender);
  }
  if (message.attachment) node.append(...attachmentNodes(message));
  if (message.text) node.append(textWithLinks(message.text));
  if (isOwn) view.status = button("", () => showReceipts(message), "link status");
  view.remove = button("Delete", () => confirm("Delete this message for everyone?") &&
    call("DELETE", pathOf(message)), "link delete");
  node.append(message.deleted ? element("em", {}, describe(message)) : view.remove,
    element("footer", {}, formatTime(message.time_ms), view.status || ""));
  return {...view, node};
}

function updateView(view, message, previous) {
  if (view.sender) view.sender.hidden = previous.kind === "text" && previous.from === message.from;
  if (view.remove) view.remove.hidden = !view.status && !shown.admin;
  if (!view.status) return;
  const status = shown.read_by_all >= message.seq ? "Read"
    : shown.delivered_to_all >= message.seq ? "Delivered" : "Sent";
  if (view.status.textContent !== status) view.status.textContent = status;
  view.status.classList.toggle("read", status === "Read");
}

function pendingNode(item) {
  if (views.has(item) && views.get(item).error === item.error) return views.get(item).node;
  const actions = [button("Retry", () => retry(item)),
    button("Discard", () => discard(item.client_id))];
  const node = element("article", {className: "message own pending"},
    textWithLinks(item.file ? item.file.name : item.text),
    element("small", {className: "error"}, item.error ? `Not sent: ${item.error}` : ""),
    element("footer", {}, ...item.error ? actions : ["Sending…"]));
  views.set(item, {node, error: item.error});
  return node;
}

function listNodes() {
  const nodes = hasEarlier(shown) ? [earlier] : [];
  let previous = {};
  for (const message of shown.messages.filter((each) => each.kind !== "deleted")) {
    const view = views.get(message) || createView(message);
    views.set(message, view);
    updateView(view, message, previous);
    if (!previous.seq || views.get(previous).date !== view.date) nodes.push(view.divider);
    nodes.push(view.node);
    previous = message;
  }
  const pending = state.outbox.filter((item) => item.conversation === shown.id);
  return nodes.concat(pending.map(pendingNode));
}

function markReadIfSeen() {
  if (shown && !document.hidden && isAtEnd()) markRead(shown);
}

export function scrollToEnd() {
  list.scrollTop = list.scrollHeight;
}

/** Follows new messages, unless the user has scrolled up. The conversation may be undefined. */
export function showThread(conversation) {
  const follows = conversation !== shown || isAtEnd();
  const anchor = list.querySelector("article") || list;
  const offset = anchor.offsetTop;
  shown = conversation;
  patch(list, shown ? listNodes() : []);
  if (follows) scrollToEnd();
  else if (anchor.isConnected) list.scrollTop += anchor.offsetTop - offset;
  markReadIfSeen();
}

export async function jumpTo(seq) {
  const conversation = shown;
  await loadEarlier(conversation, seq - 5);
  if (conversation !== shown) return;
  showThread(conversation);
  const view = views.get(conversation.messages.find((message) => message.seq === seq));
  if (!view) return;
  view.node.scrollIntoView({block: "center"});
  view.node.classList.add("found");
  view.node.onblur = () => view.node.classList.remove("found");
  view.node.focus();
}

// A phone's keyboard or a growing composer must not cover the newest messages.
new ResizeObserver(() => {
  list.scrollTop += Math.max(0, listHeight - list.clientHeight);
  listHeight = list.clientHeight;
}).observe(list);
list.onscroll = markReadIfSeen;
document.addEventListener("visibilitychange", markReadIfSeen);
