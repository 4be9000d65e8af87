/* SPDX-License-Identifier: Apache-2.0 */
/* dialogs.js: contacts, groups, receipts and the account. */
import {call, logOut, setLogin, state, sync} from "./client.js";
import {element} from "./dom.js";
import {button, byId, formatSize, guarded, identity, note} from "./widgets.js";

const dialog = byId("dialog");
const contactPath = (name) => `/contacts/${encodeURIComponent(name)}`;
const splitNames = (text) => text.split(/[\s,@]+/).filter(Boolean);

export function showDialog(title, ...children) {
  dialog.replaceChildren(
    element("header", {}, element("h2", {id: "dialog-title"}, title),
      button("Close", () => dialog.close())),
    element("p", {id: "dialog-error", className: "error", role: "alert"}),
    ...children.filter(Boolean));
  if (!dialog.open) dialog.showModal();
  (dialog.querySelector("input") || dialog.querySelector("button")).focus();
}

function field(label, name, properties) {
  return element("label", {}, label, element("input", {name, required: true, ...properties}));
}

function form(label, action, ...fields) {
  const submit = element("button", {className: "primary"}, label);
  const onsubmit = guarded((event) => {
    const data = new FormData(event.target);
    event.preventDefault();
    submit.disabled = true;
    return action(Object.fromEntries(data), data).finally(() => (submit.disabled = false));
  });
  return element("form", {onsubmit}, ...fields, submit);
}

function userRow(user, remark, controls = [], tag = "div") {
  const subtitle = [`@${user.name}`, user.online && "online", remark].filter(Boolean).join(" · ");
  return element(tag, {className: "row"}, ...identity(user.display_name, subtitle, user.online),
    ...controls);
}

async function listAll(path, list, after = "") {
  const page = await call("GET", `${path}/${list}?limit=1000&after=${after}`);
  return page[list].concat(page.more ? await listAll(path, list, page[list].at(-1).name) : []);
}

async function openConversation(body) {
  const {id} = await call("POST", "/conversations", body);
  await sync();
  dialog.close();
  location.hash = id;
}

function showNewGroup(contacts) {
  const choices = contacts.filter((user) => !user.blocked).map((user) => userRow(user, "",
    [element("input", {type: "checkbox", name: "member", value: user.name})], "label"));
  const create = ({title, others}, data) =>
    openConversation({title, members: [...data.getAll("member"), ...splitNames(others)]});
  showDialog("New group", form("Create", create, field("Title", "title"),
    element("div", {}, ...choices), field("Other user names", "others", {required: false})));
}

export async function showContacts() {
  const contacts = await listAll("", "contacts");
  const rows = contacts.map((user) => userRow(user, user.blocked && "blocked", [
    button("Message", () => openConversation({with: user.name})),
    button(user.blocked ? "Unblock" : "Block",
      () => call("PUT", contactPath(user.name), {blocked: !user.blocked}).then(showContacts)),
    button("Remove", () => call("DELETE", contactPath(user.name)).then(showContacts))]));

  async function startChat({contact}) {
    const name = contact.trim().replace(/^@/, "").toLowerCase();
    await openConversation({with: name});
    if (!contacts.some((user) => user.name === name)) await call("PUT", contactPath(name), {});
  }
  showDialog("New chat",
    form("Start", startChat, field("User name", "contact", {autocapitalize: "none"})),
    button("New group", () => showNewGroup(contacts), ""),
    element("div", {}, note(rows.length ? "Contacts" : "You have no contacts yet."), ...rows));
}

function leaveButton(conversation) {
  const kind = conversation.with ? "conversation" : "group";
  return button(`Leave ${kind}`, async () => {
    if (!confirm(`Leave this ${kind}? You will no longer see its messages.`)) return;
    await call("DELETE", `/conversations/${conversation.id}/members/${state.login.name}`);
    dialog.close();
    location.hash = "";
  }, "error");
}

const saveContact = (conversation, name, blocked) =>
  call("PUT", contactPath(name), {blocked}).then(() => showDetails(conversation));

function blockButton(conversation, contacts, name, className) {
  const isBlocked = contacts.some((user) => user.name === name && user.blocked);
  return button(isBlocked ? "Unblock" : "Block",
    () => saveContact(conversation, name, !isBlocked), className);
}

function showPeer(conversation, contacts) {
  const name = conversation.with;
  const peer = {name, display_name: conversation.title, online: state.online.has(name)};
  const contact = contacts.find((user) => user.name === name);
  showDialog("Details", userRow(peer, contact && contact.blocked && "blocked"),
    !contact && button("Add to contacts", () => saveContact(conversation, name, false), ""),
    blockButton(conversation, contacts, name, "error"), leaveButton(conversation));
}

export async function showDetails(conversation) {
  const contacts = await listAll("", "contacts");
  if (conversation.with) return showPeer(conversation, contacts);
  const path = `/conversations/${conversation.id}`;
  const members = await listAll(path, "members");
  const change = (method, rest, body) =>
    call(method, path + rest, body).then(sync).then(() => showDetails(conversation));
  const adminControls = ({name, admin}) => !conversation.admin ? [] : [
    button(admin ? "Demote" : "Make admin",
      () => change("PUT", `/members/${name}`, {admin: !admin})),
    button("Remove", () => confirm(`Remove ${name}?`) && change("DELETE", `/members/${name}`))];
  const controls = (user) => user.name === state.login.name ? []
    : [...adminControls(user), blockButton(conversation, contacts, user.name)];
  const add = ({names}) => change("POST", "/members", {members: splitNames(names)});

  return showDialog(conversation.title,
    conversation.admin && form("Add", add, field("User names to add", "names")),
    conversation.admin && form("Rename", (body) => change("PUT", "", body),
      field("Title", "title", {value: conversation.title})),
    element("div", {},
      ...members.map((user) => userRow(user, user.admin && "admin", controls(user)))),
    leaveButton(conversation));
}

export async function showReceipts({conversation, seq, from}) {
  const members = await listAll(`/conversations/${conversation}`, "members");
  const others = members.filter((user) => user.name !== from && user.first_seq <= seq);
  const status = (user) => user.read >= seq ? "read" : user.delivered >= seq ? "delivered" : "sent";
  showDialog(`Read by ${others.filter((user) => user.read >= seq).length} of ${others.length}`,
    element("div", {}, ...others.map((user) => userRow(user, status(user)))));
}

export async function showAccount() {
  const [me, features] = await Promise.all([call("GET", "/me"), call("GET", "")]);
  const password = (autocomplete) => ({type: "password", minLength: 8, autocomplete});
  const save = (path) => async (body) => {
    await call("PUT", path, body);
    state.me = await call("GET", "/me");
    dialog.close();
    sync();
  };
  showDialog(`@${me.name}`,
    form("Save", save("/me"), field("Display name", "display_name", {value: me.display_name})),
    features.notifications && form("Save", save("/me/notifications"),
      field("Address for offline notifications", "to", {value: me.notify_to, required: false})),
    form("Change", (body) => call("PUT", "/me/password", body).then(setLogin),
      field("Current password", "password", password("current-password")),
      field("New password", "new_password", password("new-password"))),
    note(`Your files take ${formatSize(me.stored_bytes)} of ${formatSize(me.quota_bytes)}.`),
    button("Log out", logOut, ""));
}
