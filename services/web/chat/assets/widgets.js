/* SPDX-License-Identifier: Apache-2.0 */
/* widgets.js: the small elements and formats that the views share. */
import {element} from "./dom.js";

export const byId = (id) => document.getElementById(id);
export const note = (...children) => element("p", {className: "note"}, ...children);

/** Wraps an event handler, and shows what it throws: in the open dialog, or else in a banner. */
export function guarded(action) {
  return async (event) => {
    try {
      await action(event);
    } catch (error) {
      const line = byId(byId("dialog").open ? "dialog-error" : "problem");
      Object.assign(line, {textContent: error.message, hidden: false});
      setTimeout(() => (byId("problem").hidden = true), 6000);
    }
  };
}

export function button(label, action, className = "link") {
  return element("button", {type: "button", className, onclick: guarded(action)}, label);
}

/** The contents of a row: an avatar and two lines. */
export function identity(title, subtitle, isOnline) {
  const letters = [...title.trim()];
  const avatar = element("span", {className: isOnline ? "avatar online" : "avatar",
    ariaHidden: "true"}, (letters[0] || "").toUpperCase());
  avatar.style.setProperty("--hue",
    letters.reduce((hue, letter) => (hue + letter.codePointAt(0)) * 137 % 360, 0));
  return [avatar, element("span", {className: "lines"},
    element("strong", {}, title), element("small", {}, subtitle))];
}

/** Sets the children, but leaves those in place that stay, with their focus and selection. */
export function patch(parent, nodes) {
  const kept = new Set(nodes);
  for (const child of [...parent.children]) if (!kept.has(child)) child.remove();
  let next = parent.firstElementChild;
  for (const node of nodes) {
    if (node === next) next = node.nextElementSibling;
    else parent.insertBefore(node, next);
  }
}

/** The same for nodes without handlers, where an equal one can stand in. */
export function patchEqual(parent, nodes) {
  const old = [...parent.children];
  patch(parent, nodes.map((node, i) => old[i] && node.isEqualNode(old[i]) ? old[i] : node));
}

export const formatTime = new Intl.DateTimeFormat([], {timeStyle: "short"}).format;
export const formatDate = new Intl.DateTimeFormat([], {dateStyle: "medium"}).format;
export const isToday = (ms) => formatDate(ms) === formatDate(Date.now());

export function formatSize(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(bytes || 1) / 10));
  const unit = [bytes === 1 ? "byte" : "bytes", "KiB", "MiB", "GiB", "TiB"][power];
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${unit}`;
}

/** A message of any kind as plain text. */
export function describe({kind, from, text, attachment, deleted, users = [], count}) {
  const rest = count > users.length ? ` and ${count - users.length} more` : "";
  const names = users.join(", ") + rest;
  if (kind === "text") return deleted ? "This message was deleted." : text || attachment.name;
  return `${from} ` + {
    created: text ? `created the group "${text}"` : "started this conversation",
    renamed: `renamed the group to "${text}"`,
    added: `added ${names}`,
    removed: `removed ${names}`,
    left: "left",
    promoted: `made ${names} an admin`,
    demoted: `removed ${names} as an admin`,
    deleted: "deleted a message",
  }[kind];
}
