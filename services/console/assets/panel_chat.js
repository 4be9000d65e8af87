/* SPDX-License-Identifier: Apache-2.0 */
/* panel_chat.js: the operator's view of chat accounts. It shows no conversations. */
import {getJson, request} from "./api.js";
import {element, errorLine, table} from "./dom.js";

function create(section) {
  const error = errorLine();
  const name = element("input", {name: "name", required: true, maxLength: 32});
  const password = element("input",
    {type: "password", required: true, minLength: 8, autocomplete: "new-password"});
  const list = element("div");
  const more = element("button", {hidden: true}, "Next page");
  const form = element("form", {className: "toolbar"},
    element("label", {}, "User name", name), element("label", {}, "Password", password),
    element("button", {className: "primary"}, "Create account or reset password"),
    element("a", {href: "chat"}, "Open chat"));
  const save = (user, body) => request("PUT", `v1/chat/users/${encodeURIComponent(user)}`, body);

  function row(user, after) {
    const onclick = error.guard(
      () => save(user.name, {disabled: !user.disabled}).then(() => refresh(after)));
    return [user.name, user.display_name,
      user.disabled ? "disabled" : user.online ? "online" : "offline",
      new Date(user.created_ms).toISOString().slice(0, 10), user.stored_bytes.toLocaleString(),
      element("button", {onclick}, user.disabled ? "Enable" : "Disable")]
      .map((content) => element("td", {}, content));
  }

  async function refresh(after = "") {
    const page = await getJson(`v1/chat/users?after=${after}`).catch((failure) => {
      if (failure.status !== 404) throw failure;
    });
    if (!page) {
      list.replaceChildren("Chat is off. Start the server with --chat.");
      return;
    }
    list.replaceChildren(form, table(["Name", "Display name", "State", "Created", "File bytes", ""],
      page.users.map((user) => row(user, after))));
    more.hidden = !page.more;
    more.onclick = error.guard(() => refresh(page.users.at(-1).name));
  }

  form.onsubmit = error.guard(async (event) => {
    event.preventDefault();
    await save(name.value, {password: password.value});
    form.reset();
    await refresh();
  });
  section.append(error, list, more);
  return error.guard(refresh);
}

export default {id: "chat", title: "Chat", role: "admin", create};
