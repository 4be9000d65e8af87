/* SPDX-License-Identifier: Apache-2.0 */
/* panel_tokens.js: lists, creates and revokes tokens. */
import {getJson, request} from "./api.js";
import {element, errorLine, setChoices, table} from "./dom.js";

const LIFETIMES = [["", "never"], ["3600", "in 1 hour"], ["86400", "in 1 day"],
  ["2592000", "in 30 days"], ["31536000", "in 1 year"]];

function formatTime(milliseconds) {
  return milliseconds ? new Date(milliseconds).toISOString().slice(0, 16).replace("T", " ")
    : "never";
}

function create(section) {
  const error = errorLine();
  const name = element("input", {name: "name", required: true, maxLength: 100});
  const role = setChoices(element("select", {name: "role"}), ["read", "write", "admin"]);
  const lifetime = setChoices(element("select"), LIFETIMES);
  const created = element("div", {className: "card", role: "status", hidden: true});
  const list = element("div");
  const form = element("form", {className: "toolbar"},
    element("label", {}, "Name", name), element("label", {}, "Role", role),
    element("label", {}, "Expires", lifetime),
    element("button", {className: "primary"}, "Create token"));

  function row(token, ownId) {
    const revoke = error.guard(async () => {
      const warning = token.id === ownId ? " You are signed in with it." : "";
      if (!confirm(`Revoke the token "${token.name}"?${warning}`)) return;
      await request("DELETE", `v1/tokens/${token.id}`);
      created.hidden = true;
      await refresh();
    });
    return [token.name, token.role, token.id, formatTime(token.created_ms),
      formatTime(token.expires_ms), element("button", {onclick: revoke}, "Revoke")]
      .map((content) => element("td", {}, content));
  }

  async function refresh() {
    const [me, {tokens}] = await Promise.all([getJson("v1/whoami"), getJson("v1/tokens")]);
    list.replaceChildren(table(["Name", "Role", "Id", "Created (UTC)", "Expires (UTC)", ""],
      tokens.sort((a, b) => a.created_ms - b.created_ms).map((token) => row(token, me.id))));
  }

  form.onsubmit = error.guard(async (event) => {
    event.preventDefault();
    const body = {name: name.value, role: role.value, ttl: Number(lifetime.value) || undefined};
    const {token} = await (await request("POST", "v1/tokens", body)).json();
    created.replaceChildren("Copy this token now. It is not shown again: ",
      element("code", {}, token));
    created.hidden = false;
    form.reset();
    await refresh();
  });
  section.append(form, error, created, list);

  return error.guard(() => {
    created.hidden = true;
    return refresh();
  });
}

export default {id: "tokens", title: "Tokens", role: "admin", create};
