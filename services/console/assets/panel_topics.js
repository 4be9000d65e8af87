/* SPDX-License-Identifier: Apache-2.0 */
/* panel_topics.js: lists topics, and shows the groups and the messages of one. */
import {getJson, request} from "./api.js";
import {element, errorLine, setChoices, table} from "./dom.js";
import {formatBytes} from "./values.js";

const SHOWN_MESSAGES = 20;
const SHOWN_CHARACTERS = 200;

const sum = (items, name) => items.reduce((total, item) => total + item[name], 0);
const labelled = (text, input) => element("label", {}, text, input);

function excerpt(message, name) {
  const base64 = message[`${name}_base64`];
  const text = message[name] ?? (base64 ? `base64: ${base64}` : "");
  return text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS)}…` : text;
}

function messageRow(message) {
  return [message.offset, new Date(message.time_ms).toJSON(), excerpt(message, "key"),
    excerpt(message, "value"), excerpt({headers: JSON.stringify(message.headers)}, "headers")];
}

/** Returns a node with a method `show`, which keeps an unchanged table so that no click is lost. */
function liveTable(headings, toRow) {
  const node = element("div");
  let shown;
  node.show = (items) => {
    if (shown === JSON.stringify(items)) return;
    shown = JSON.stringify(items);
    node.replaceChildren(table(headings,
      items.map((item) => toRow(item).map((content) => element("td", {}, content ?? "")))));
  };
  return node;
}

function create(section) {
  const [error, commandError] = [errorLine(), errorLine()];
  const [after, key, value] = ["after", "key", "value"].map((name) => element("input", {name}));
  const offset = element("input", {name: "offset", type: "number", min: 0, placeholder: "newest"});
  const partition = element("select", {name: "partition"});
  const [title, note] = [element("h2"), element("p")];
  const path = () => `v1/topics/${title.textContent}`;
  let timer;

  const button = (label, action) => element("button", {onclick: commandError.guard(async () => {
    await action();
    await refresh();
  })}, label);

  function inspect(topic) {
    title.textContent = topic.name;
    setChoices(partition, topic.partitions.map((each) => String(each.partition)));
  }

  function replay(group) {
    return confirm(`The group ${group.name} will receive all retained messages again.`) &&
      request("POST", `${path()}/groups/${group.name}/seek`, {offset: 0});
  }

  async function publish() {
    await request("POST", `${path()}/messages`, {messages: [{value: value.value,
      ...key.value ? {key: key.value} : {partition: Number(partition.value)}}]});
    value.value = "";
  }

  const topics = liveTable(["Topic", "Partitions", "Messages", "Size", "Published", ""],
    (topic) => [topic.name, topic.partitions.length,
      sum(topic.partitions, "messages"), formatBytes(sum(topic.partitions, "bytes")),
      sum(topic.partitions, "next_offset"),
      button("Inspect", () => inspect(topic))]);
  const groups = liveTable(["Group", "Delivery", "Lag", "Members", ""],
    (group) => [group.name, group.push ? "push" : "pull", sum(group.partitions, "lag"),
      [...new Set(group.partitions.flatMap((each) => each.member ?? []))].join(", "),
      button("Replay", () => replay(group))]);
  const messages = liveTable(["Offset", "Time", "Key", "Value", "Headers"], messageRow);
  const card = element("div", {className: "card", hidden: true}, title, groups,
    element("div", {className: "toolbar"}, labelled("Partition", partition),
      labelled("From offset", offset), labelled("Key", key), labelled("Value", value),
      button("Publish", publish)), messages);

  const refresh = error.guard(async () => {
    clearTimeout(timer);
    if (section.hidden || !section.isConnected) return;
    timer = setTimeout(refresh, 1000);
    const page = await getJson(`v1/topics?${new URLSearchParams({after: after.value})}`);
    const selected = page.topics.find((topic) => topic.name === title.textContent);
    topics.show(page.topics);
    note.textContent = page.more ? "For more topics, enter the last name under After." :
      page.topics.length ? "" : "No topics.";
    card.hidden = !selected;
    if (!selected) return;
    const end = selected.partitions[partition.value]?.next_offset ?? 0;
    const query = new URLSearchParams({partition: partition.value, limit: SHOWN_MESSAGES,
      offset: offset.value || Math.max(0, end - SHOWN_MESSAGES)});
    groups.show((await getJson(`${path()}/groups`)).groups);
    messages.show((await getJson(`${path()}/messages?${query}`)).messages);
  });

  after.oninput = offset.oninput = partition.onchange = () => refresh();
  section.append(element("div", {className: "toolbar"}, labelled("After", after)), error,
    commandError, card, topics, note);
  return refresh;
}

export default {id: "topics", title: "Topics", role: "read", create};
