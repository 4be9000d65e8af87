/* SPDX-License-Identifier: Apache-2.0 */
/* panel_keys.js: browses and edits keyspaces. Any byte can be written as \xNN. */
import {getItems, getJson, postText, request} from "./api.js";
import {button, element, errorLine, labelled, searchBar, setChoices, toolbar} from "./dom.js";
import {saveLines} from "./export.js";
import {openForm} from "./form.js";
import {importButton, readObjects} from "./import.js";
import {redisKeyGrid, redisKeyspaces} from "./redis_keys.js";
import {resultTable} from "./results.js";
import {grantedPrefix, isScoped} from "./scope.js";
import {formatBytes, fromHex, toHex, utf8} from "./values.js";

const PAGE = 100;
const pathOf = (keyspace) => `v1/kv/${encodeURIComponent(keyspace)}`;
const bytesOf = (entry, name) => name in entry ? utf8(entry[name]) : atob(entry[`${name}_base64`]);
const parseBytes = (text) => utf8(text).replace(/\\x([\da-fA-F]{2})/g, (_, hex) => fromHex(hex));

function show(entry, name) {
  const special = name in entry ? /\\(?=x)|[^\n -~\x80-\uffff]/g : /\\(?=x)|[^ -~]/g;
  return (entry[name] ?? bytesOf(entry, name)).replace(special, (byte) => toHex(byte, "\\x"));
}

function keyPath(keyspace, key) {
  if (/^\.\.?$/.test(key)) throw new Error(`A browser cannot put the key "${key}" in a URL.`);
  return `${pathOf(keyspace)}/${toHex(key, "%")}`;
}

const replaceValue = (keyspace, entry, value) => request("POST", pathOf(keyspace), {entries: [{
  key_base64: btoa(bytesOf(entry, "key")),
  if_value_base64: btoa(bytesOf(entry, "value")),
  value_base64: btoa(value),
}]});

function openEntry(section, keyspace, entry, done) {
  const name = element("input", {value: keyspace, required: true, readOnly: Boolean(entry)});
  const [key, value] = ["key", "value"].map((part) =>
    element("textarea", {name: part, value: entry ? show(entry, part) : ""}));
  const path = () => keyPath(name.value, parseBytes(key.value));
  const body = () => new Blob([Uint8Array.from(parseBytes(value.value), (c) => c.charCodeAt(0))]);
  const action = (change) => async () => change().then(() => done(name.value));
  key.readOnly = Boolean(entry);
  openForm(section, entry ? "Edit key" : "New key",
    [["Keyspace", name], ["Key", key], ["Value (\\xNN is a byte)", value]], entry ? {
      Save: action(() => replaceValue(keyspace, entry, parseBytes(value.value))),
      Delete: action(() => request("DELETE", path())),
    } : {Save: action(() => request("PUT", path(), body(), null, {"If-None-Match": "*"}))});
}

/** @param {string} keyspace @param {string} key bytes @returns {Promise<object|undefined>} */
async function findEntry(keyspace, key) {
  const {entries} = await getJson(`${pathOf(keyspace)}?prefix=${toHex(key, "%")}&limit=1`);
  return entries.find((entry) => bytesOf(entry, "key") === key);
}

function create(section) {
  const [error, list] = [errorLine(), element("div")];
  const [choice, prefix] = [element("select"), element("input", {name: "prefix"})];
  const scan = (options) => getItems("entries",
    `${pathOf(choice.value)}?prefix=${toHex(parseBytes(prefix.value), "%")}${options}`);
  const save = button("Export JSON Lines",
    error.guard(async () => saveLines(`${choice.value}.jsonl`, await scan(""))));
  const types = setChoices(element("select", {name: "types", onchange: () => load()}),
    [["all", "All Redis types"], ["strings", "Strings and their values"]]);
  const typesField = Object.assign(labelled("Show", types), {hidden: true});
  let latest = 0;

  function showRedisKeys(keyspace, hasStrings) {
    const grid = redisKeyGrid(keyspace, parseBytes(prefix.value), async (key) => {
      const entry = hasStrings && await findEntry(keyspace, key);
      if (entry) openEntry(section, keyspace, entry, () => grid.reload());
      return Boolean(entry);
    }, error);
    list.replaceChildren(grid);
  }

  const load = error.guard(async (wanted, after = "") => {
    const turn = ++latest;
    const [{keyspaces}, withTypes] = await Promise.all([getJson("v1/kv"), redisKeyspaces()]);
    if (turn !== latest) return;
    setChoices(choice, [...new Set([...keyspaces, ...withTypes])].sort());
    const keyspace = choice.value = wanted || choice.value;
    if (!prefix.value)
      prefix.value = show({key_base64: btoa(grantedPrefix("keyspace", keyspace))}, "key");
    const hasStrings = keyspaces.includes(keyspace);
    typesField.hidden = !withTypes.includes(keyspace);
    save.hidden = !typesField.hidden && types.value === "all";
    if (save.hidden) return showRedisKeys(keyspace, hasStrings);
    const items = hasStrings ? await scan(`&limit=${PAGE + 1}${after}`) : [];
    if (turn !== latest) return;
    const entries = items.slice(0, PAGE).map((item) => JSON.parse(item));
    const rows = entries.map((entry) => [show(entry, "key"), show(entry, "value"),
      {json: formatBytes(bytesOf(entry, "value").length)}]);
    const edit = (i) => openEntry(section, keyspace, entries[i], () => load(keyspace, after));
    const next = () => load(keyspace, `&after=${toHex(bytesOf(entries[PAGE - 1], "key"), "%")}`);
    save.disabled = !hasStrings;
    list.replaceChildren(rows.length ? resultTable({columns: ["Key", "Value", "Size"], rows},
      (i) => button("Edit", () => edit(i))) : "No keys.",
    items.length > PAGE ? button("Next page", next) : "");
  });

  choice.onchange = () => {
    if (isScoped()) prefix.value = "";
    load();
  };
  section.append(
    searchBar("Find", load, labelled("Keyspace", choice), typesField, labelled("Prefix", prefix)),
    toolbar(button("New key", () => openEntry(section, choice.value, null, load)),
      importButton(section, "Keyspace", async (name, text) => {
        await postText(pathOf(name), `{"entries":[${readObjects(text)}]}`);
        await load(name);
      }), save), error, list,
    element("p", {className: "muted"},
      isScoped() ? "With a scoped token, this panel shows no Redis types but strings." : ""));
  return load;
}

export default {id: "keys", title: "Keys", role: "read", route: "kv", create};
