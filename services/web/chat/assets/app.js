/* SPDX-License-Identifier: Apache-2.0 */
/* app.js: logging in, the sidebar, search and the composer. The URL ends in #CONVERSATION/SEQ. */
import {announceTyping, byActivity, call, countUnread, loadReceipts, send, setLogin, start, state}
  from "./client.js";
import {showAccount, showContacts, showDetails} from "./dialogs.js";
import {element} from "./dom.js";
import {jumpTo, scrollToEnd, showThread} from "./thread.js";
import {byId, describe, formatDate, formatTime, guarded, identity, isToday, note, patchEqual}
  from "./widgets.js";

const text = byId("text");
let current;
let results = null;

function sidebarRow(conversation, message, href, unread) {
  const hasSender = message && message.kind === "text" && !conversation.with;
  const preview = message ? (hasSender ? `${message.from}: ` : "") + describe(message) : "";
  const time = message ? (isToday(message.time_ms) ? formatTime : formatDate)(message.time_ms) : "";
  const isOpen = `${location.hash}/`.startsWith(`${href}/`);
  return element("a", {className: "row", href, ariaCurrent: String(isOpen)},
    ...identity(conversation.title, preview.slice(0, 200), state.online.has(conversation.with)),
    element("span", {className: "side"}, element("small", {}, time),
      unread ? element("small", {className: "badge", title: "unread"}, unread) : ""));
}

function sidebarRows() {
  const query = byId("search").value.trim().toLowerCase();
  const rows = byActivity().filter((each) => each.title.toLowerCase().includes(query))
    .map((each) => sidebarRow(each, each.messages.at(-1), `#${each.id}`, countUnread(each)));
  if (!query) return rows.length ? rows : [note("You have no conversations yet.")];
  if (!results) return [...rows, note("Searching…")];
  const hits = results.messages.filter((hit) => state.conversations.has(hit.conversation));
  const count = `${hits.length} message${hits.length === 1 ? "" : "s"}`;
  return [...rows, note(results.error || (results.more ? `The newest ${count}` : count)),
    ...hits.map((hit) => sidebarRow(state.conversations.get(hit.conversation), hit,
      `#${hit.conversation}/${hit.seq}`))];
}

function subtitle({typing, members, with: peer}) {
  const names = [...typing.keys()].filter((name) => typing.get(name) > Date.now());
  if (names.length) return `${names.join(", ")} ${names.length > 1 ? "are" : "is"} typing…`;
  if (peer) return `@${peer}${state.online.has(peer) ? " · online" : ""}`;
  return members === 1 ? "1 member" : `${members} members`;
}

function fitComposer() {
  text.style.height = "auto";
  text.style.height = `${text.scrollHeight + 2}px`;
}

function render() {
  const previous = current;
  const unread = byActivity().reduce((sum, each) => sum + countUnread(each), 0);
  byId("offline").hidden = !state.isOffline;
  if (!state.me) return;
  current = state.conversations.get(parseInt(location.hash.slice(1)));
  document.title = unread ? `(${unread}) Chat` : "Chat";
  Object.assign(byId("app"), {hidden: false, className: current ? "open" : ""});
  patchEqual(byId("account"), identity(state.me.display_name, `@${state.me.name}`));
  patchEqual(byId("conversations"), sidebarRows());
  if (current) {
    patchEqual(byId("heading"),
      identity(current.title, subtitle(current), state.online.has(current.with)));
    loadReceipts(current);
  }
  if (current && current !== previous) {
    text.value = current.draft || "";
    fitComposer();
    text.focus();
  }
  showThread(current);
}

async function search() {
  const q = byId("search").value;
  const isCurrent = () => q === byId("search").value;
  results = null;
  render();
  await new Promise((resolve) => setTimeout(resolve, 200));
  if (!q.trim() || !isCurrent()) return;
  const found = await call("GET", `/search?${new URLSearchParams({q, limit: 100})}`)
    .catch((error) => ({messages: [], error: error.message}));
  if (isCurrent()) results = found;
  render();
}

function setUpComposer() {
  function sendFiles(event, files) {
    if (files.length) event.preventDefault();
    for (const file of files) send(current, {file});
    byId("file").value = "";
    scrollToEnd();
  }
  byId("composer").onsubmit = guarded((event) => {
    event.preventDefault();
    if (text.value.trim()) send(current, {text: text.value.trimEnd()});
    text.value = current.draft = "";
    fitComposer();
    text.focus();
    scrollToEnd();
  });
  text.oninput = () => {
    current.draft = text.value;
    fitComposer();
    announceTyping(current);
  };
  window.onresize = fitComposer;
  text.onkeydown = (event) => {
    if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
    event.preventDefault();
    byId("composer").requestSubmit();
  };
  text.onpaste = (event) => {
    if (!event.clipboardData.getData("text/plain")) sendFiles(event, event.clipboardData.files);
  };
  byId("attach").onclick = () => byId("file").click();
  byId("file").onchange = (event) => sendFiles(event, event.target.files);
  byId("thread").ondragover = (event) => event.preventDefault();
  byId("thread").ondrop = (event) => sendFiles(event, event.dataTransfer.files);
}

function showApp() {
  let timer = 0;
  window.addEventListener("chatchange", () => {
    timer = timer || setTimeout(() => {
      timer = 0;
      render();
    }, 15);
  });
  window.onhashchange = guarded(() => {
    const seq = Number(location.hash.split("/")[1]);
    render();
    return current && seq && jumpTo(seq);
  });
  byId("account").onclick = guarded(showAccount);
  byId("new-chat").onclick = guarded(showContacts);
  byId("details").onclick = guarded(() => showDetails(current));
  byId("search").oninput = search;
  setUpComposer();
  start();
}

async function showWelcome() {
  const {user, display, password} = byId("welcome").elements;
  let registers = false;
  byId("switch").onclick = () => {
    registers = !registers;
    byId("welcome-error").textContent = "";
    byId("display").hidden = !registers;
    byId("enter").textContent = registers ? "Create account" : "Log in";
    byId("switch").textContent = registers ? "I already have an account" : "Create an account";
    password.autocomplete = registers ? "new-password" : "current-password";
  };
  byId("welcome").onsubmit = (event) => {
    const body = {name: user.value.trim(), password: password.value};
    event.preventDefault();
    if (registers) body.display_name = display.value.trim() || body.name;
    byId("enter").disabled = true;
    call("POST", registers ? "/register" : "/login", body).then(setLogin, (error) => {
      byId("welcome-error").textContent = error.message;
      byId("enter").disabled = false;
    });
  };
  byId("welcome").hidden = false;
  user.focus();
  byId("switch").hidden = !(await call("GET", "")).registration;
}

guarded(state.login ? showApp : showWelcome)();
