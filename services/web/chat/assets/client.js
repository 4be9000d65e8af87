/* SPDX-License-Identifier: Apache-2.0 */
/*
 * client.js: the protocol: requests, the socket, sync, receipts and the outbox.
 *
 * A conversation takes only the message that follows its cursor. An earlier one is a duplicate, and
 * a later one starts a sync. A message stays in the outbox, and is resent with the same client id,
 * until the server has it. Every change of `state` raises the window event "chatchange".
 */

const LOGIN_KEY = "sdb-chat-login";
const OUTBOX_KEY = "sdb-chat-outbox";
const INITIAL_MESSAGES = 40;
const MAX_WATCHED = 256;
const HEARTBEAT_MS = 30000;
const TYPING_MS = 4000;

export const state = {
  login: JSON.parse(localStorage.getItem(LOGIN_KEY)),
  me: null,
  conversations: new Map(),
  online: new Set(),
  outbox: [],
  isOffline: false,
};

let socket = null;
let watched = "";
let typedAt = 0;

const changed = () => window.dispatchEvent(new Event("chatchange"));
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const backoff = (failures) => Math.min(250 * 2 ** failures, 5000) * (0.5 + Math.random());
const isTemporary = (error) => !error.status || error.status === 429 || error.status >= 500;

/** Stores a login, or forgets it with null, and starts the page again. */
export function setLogin(login) {
  localStorage.setItem(LOGIN_KEY, JSON.stringify(login));
  location.reload();
}

/** Returns JSON or a Blob. Throws an Error that has the HTTP `status`, if there was a reply. */
export async function call(method, path, body) {
  const isTransfer = body instanceof Blob || path.endsWith("/attachment");
  const response = await fetch(`v1/chat${path}`, {
    method,
    headers: state.login ? {Authorization: `Bearer ${state.login.token}`} : {},
    body: isTransfer ? body : JSON.stringify(body),
    signal: isTransfer ? null : AbortSignal.timeout(2 * HEARTBEAT_MS),
  }).catch(() => {
    throw new Error("The server cannot be reached.");
  });
  const isJson = response.headers.get("Content-Type") === "application/json";
  const result = await (isJson ? response.json() : response.blob());
  if (response.ok) return result;
  if (response.status === 401 && localStorage.getItem(LOGIN_KEY) === JSON.stringify(state.login))
    setLogin(null);
  throw Object.assign(new Error(result.error || `HTTP status ${response.status}`),
    {status: response.status});
}

/** Returns a function that asks for a run of `task`. Runs never overlap, and are retried. */
function serialized(task) {
  let running = null;
  let isWanted = false;

  async function run() {
    for (let failures = 0; isWanted;) {
      isWanted = false;
      await task().catch(() => {
        isWanted = true;
        return sleep(backoff(failures++));
      });
    }
    running = null;
  }
  return () => {
    isWanted = true;
    running = running || Promise.resolve().then(run);
    return running;
  };
}

/* ---- receiving ---- */

function append(conversation, message) {
  const {messages} = conversation;
  if (message.seq !== conversation.cursor + 1) return;
  conversation.cursor = message.seq;
  conversation.typing.delete(message.from);
  messages.push(message);
  const at = message.target - messages[0].seq;
  if (at >= 0) messages[at] = {...messages[at], text: "", attachment: null, deleted: true};
  if (message.from === state.login.name) discard(message.client_id);
  acknowledge();
}

function receive(message) {
  const conversation = state.conversations.get(message.conversation);
  if (conversation) append(conversation, message);
  if (!conversation || conversation.cursor < message.seq || message.kind !== "text") sync();
}

function merge({messages, cursor, read, ...summary}, sentCursor) {
  let conversation = state.conversations.get(summary.id);
  // The user may have been removed and added again, or the server restored from a backup.
  if (!conversation || conversation.first_seq !== summary.first_seq || cursor < sentCursor) {
    conversation = {messages: [], cursor: cursor - messages.length, read, typing: new Map()};
  }
  Object.assign(conversation, summary, {read: Math.max(read, conversation.read), savedRead: read});
  for (const message of messages) append(conversation, message);
  return [summary.id, conversation];
}

export const sync = serialized(async () => {
  const after = Object.fromEntries([...state.conversations].map(([id, {cursor}]) => [id, cursor]));
  state.me = state.me || await call("GET", "/me");
  const page = await call("POST", "/sync", {after, tail: INITIAL_MESSAGES});
  state.conversations = new Map(page.conversations.map((each) => merge(each, after[each.id])));
  if (page.more) sync();
  watchPeers();
  changed();
});

const oldestSeq = (conversation) => conversation.cursor - conversation.messages.length + 1;
export const hasEarlier = (conversation) => oldestSeq(conversation) > conversation.first_seq;

/** Loads earlier messages, back to `seq`. */
export async function loadEarlier(conversation, seq = oldestSeq(conversation) - 100) {
  while (hasEarlier(conversation) && oldestSeq(conversation) > seq) {
    const before = oldestSeq(conversation);
    const query = new URLSearchParams({before, limit: Math.min(before - seq, 1000)});
    const {messages} = await call("GET", `/conversations/${conversation.id}/messages?${query}`);
    if (!messages.length) break;
    if (before === oldestSeq(conversation)) conversation.messages.unshift(...messages.reverse());
  }
  changed();
}

export function byActivity() {
  const time = ({messages}) => messages.length ? messages.at(-1).time_ms : 0;
  return [...state.conversations.values()].sort((a, b) => time(b) - time(a));
}

/* ---- receipts ---- */

const acknowledge = serialized(async () => {
  // One receipt covers a burst of messages, and the members of a group do not all reply at once.
  await sleep(100 + 600 * Math.random());
  for (const conversation of state.conversations.values()) {
    const {id, cursor: delivered, read} = conversation;
    if (delivered <= conversation.delivered && read <= conversation.savedRead) continue;
    await call("POST", `/conversations/${id}/receipts`, {delivered, read}).catch((error) => {
      if (isTemporary(error)) throw error;
    });
    Object.assign(conversation, {delivered, savedRead: read});
  }
});

export function markRead(conversation) {
  if (conversation.read >= conversation.cursor) return;
  conversation.read = conversation.cursor;
  acknowledge();
  changed();
}

/** Messages that are not loaded count as unread, whatever their kind. */
export function countUnread(conversation) {
  return Math.max(0, oldestSeq(conversation) - 1 - conversation.read) +
    conversation.messages.filter((message) => message.seq > conversation.read &&
      message.kind === "text" && !message.deleted && message.from !== state.login.name).length;
}

function noteReceipts(conversation, summary) {
  for (const name of ["delivered_to_all", "read_by_all"])
    conversation[name] = Math.max(conversation[name] || 0, summary[name] || 0);
  changed();
}

/** Fetches the others' receipts once for each socket, which then keeps them current. */
export function loadReceipts(conversation) {
  if (conversation.receiptsSocket === socket || socket.readyState !== WebSocket.OPEN) return;
  conversation.receiptsSocket = socket;
  call("GET", `/conversations/${conversation.id}`).then(
    (summary) => noteReceipts(conversation, summary), () => delete conversation.receiptsSocket);
}

/* ---- sending ---- */

const outboxKey = (clientId) => `${OUTBOX_KEY}/${state.login.name}/${clientId}`;

export function discard(clientId) {
  state.outbox = state.outbox.filter((item) => item.client_id !== clientId);
  localStorage.removeItem(outboxKey(clientId));
  changed();
}

function post({conversation, client_id, text, file}) {
  const path = `/conversations/${conversation}`;
  if (!file) return call("POST", `${path}/messages`, {text, client_id});
  const query = new URLSearchParams({name: file.name, client_id});
  return call("POST", `${path}/attachments?${query}`, file);
}

const flush = serialized(async () => {
  for (let item; (item = state.outbox.find((each) => !each.error));) {
    try {
      receive(await post(item));
      discard(item.client_id);
    } catch (error) {
      // An unreadable or oversized file can look like a network failure.
      if (item.file && !state.isOffline) item.failures = (item.failures || 0) + 1;
      if (isTemporary(error) && !(item.failures > 3)) throw error;
      item.error = error.message;
      changed();
    }
  }
});

export function retry(item) {
  state.outbox = state.outbox.map((each) => each === item ? {...item, error: null} : each);
  flush();
  changed();
}

/** @param {{text: string}|{file: File}} content Only a text survives closing the page. */
export function send(conversation, content) {
  const client_id = [Date.now(), ...crypto.getRandomValues(new Uint32Array(2))]
    .map((number) => number.toString(36)).join("-");
  const item = {conversation: conversation.id, client_id, ...content};
  if (!item.file) localStorage.setItem(outboxKey(client_id), JSON.stringify(item));
  state.outbox.push(item);
  typedAt = 0;
  flush();
  changed();
}

export async function logOut() {
  if (state.outbox.length && !confirm("Discard the messages that are not sent yet?")) return;
  await call("POST", "/logout");
  for (const item of state.outbox) discard(item.client_id);
  setLogin(null);
}

/* ---- the socket ---- */

function sendFrame(frame) {
  if (socket.readyState === WebSocket.OPEN) socket.send(JSON.stringify(frame));
}

function watchPeers() {
  const users = byActivity().map((each) => each.with).filter(Boolean).slice(0, MAX_WATCHED).sort();
  if (watched !== users.join()) sendFrame({op: "watch", users});
  watched = users.join();
}

export function announceTyping(conversation) {
  if (Date.now() - typedAt < TYPING_MS / 2) return;
  typedAt = Date.now();
  sendFrame({op: "typing", conversation: conversation.id});
}

function handle(event) {
  const conversation = state.conversations.get(event.conversation);
  if (event.type === "message") receive(event.message);
  if (event.type === "presence") state.online[event.online ? "add" : "delete"](event.user);
  if (event.type === "removed") sync();
  changed();
  if (!conversation) return;
  if (event.type === "receipts") noteReceipts(conversation, event);
  if (event.type === "read") conversation.read = Math.max(conversation.read, event.seq);
  if (event.type === "typing" && event.user !== state.login.name) {
    conversation.typing.set(event.user, Date.now() + TYPING_MS);
    setTimeout(changed, TYPING_MS + 50);
  }
}

function connect(failures) {
  const url = new URL("v1/chat/ws", location.href.replace(/^http/, "ws"));
  let isSilent = false;
  const heartbeat = setInterval(() => {
    if (isSilent) return reconnect();
    isSilent = true;
    sendFrame({op: "ping"});
    return sync(); // a cluster can lose the last event, which leaves no gap to notice
  }, HEARTBEAT_MS);

  function reconnect() {
    clearInterval(heartbeat);
    socket.onclose = socket.onmessage = null;
    socket.close();
    state.isOffline = true;
    state.online.clear();
    changed();
    setTimeout(() => {
      connect(failures + 1);
      sync(); // unlike a refused socket, this shows whether the login has ended
    }, backoff(failures));
  }

  socket = new WebSocket(url, ["sdb-chat", state.login.token]);
  socket.onclose = reconnect;
  socket.onmessage = ({data}) => {
    isSilent = false;
    handle(JSON.parse(data));
  };
  socket.onopen = () => {
    failures = 0;
    watched = "";
    state.isOffline = false;
    sync();
  };
}

export function start() {
  state.outbox = Object.keys(localStorage).filter((key) => key.startsWith(outboxKey(""))).sort()
    .map((key) => JSON.parse(localStorage.getItem(key)));
  window.addEventListener("storage", ({key}) => key === LOGIN_KEY && location.reload());
  connect(0);
  flush();
}
