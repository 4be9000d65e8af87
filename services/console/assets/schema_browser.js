/* SPDX-License-Identifier: Apache-2.0 */
/* schema_browser.js: lists tables and views with their columns, indexes and triggers. */
import {element, errorLine} from "./dom.js";
import {quoted} from "./sql_text.js";

const SHOWN_MAX = 500;

function note(text) {
  return element("span", {className: "muted"}, ` ${text}`);
}

/**
 * @param {import("./connection.js").Catalog} catalog
 * @param {{run: Function, show: Function, edit?: Function, completions: object}} editor
 * @returns {{node: HTMLElement, refresh: function(): Promise<void>}}
 */
export function schemaBrowser(catalog, editor) {
  const error = errorLine();
  const list = element("div");
  const filter = element("input", {type: "search", placeholder: "Filter", ariaLabel: "Filter"});
  const opened = new Set();
  let objects = [];

  const link = (text, onclick) => element("button", {className: "link", onclick}, text);

  async function fill(object, items) {
    const columns = await catalog.columnsOf(object.name);
    const attached = objects.filter((other) => other.table === object.name && other !== object);
    editor.completions[object.name] = columns.map((column) => column.name);
    items.replaceChildren(
      ...columns.map((c) => element("li", {}, c.name, note(c.type + (c.key ? " key" : "")))),
      ...attached.map((other) =>
        element("li", {}, link(other.name, () => editor.show(other.sql)), note(other.type))),
      element("li", {},
        link("Rows", () => editor.run(`SELECT * FROM ${quoted(object.name)};`)),
        ...object.type === "table" && editor.edit
          ? [" · ", link("Edit", error.guard(() => editor.edit(object.name)))] : [],
        ...object.sql ? [" · ", link("Definition", () => editor.show(object.sql))] : []));
  }

  function entry(object) {
    const items = element("ul");
    const details = element("details", {open: opened.has(object.name)},
      element("summary", {}, object.name), items);
    details.ontoggle = error.guard(async () => {
      if (!details.open) return opened.delete(object.name);
      opened.add(object.name);
      return fill(object, items);
    });
    return details;
  }

  function render() {
    const wanted = objects.filter((o) => o.name.toLowerCase().includes(filter.value.toLowerCase()));
    list.replaceChildren();
    for (const [type, heading] of [["table", "Tables"], ["view", "Views"]]) {
      const found = wanted.filter((object) => object.type === type);
      if (!found.length) continue;
      list.append(element("h2", {}, heading), ...found.slice(0, SHOWN_MAX).map(entry));
      if (found.length > SHOWN_MAX) list.append(note(`and ${found.length - SHOWN_MAX} more`));
    }
    if (!objects.length) list.append(element("p", {className: "muted"}, "No tables yet."));
  }

  filter.oninput = render;
  return {
    node: element("aside", {ariaLabel: "Schema"}, filter, error, list),
    refresh: error.guard(async () => {
      objects = await catalog.objects();
      for (const {type, name} of objects)
        if (type === "table" || type === "view")
          editor.completions[name] = editor.completions[name] || [];
      render();
    }),
  };
}
