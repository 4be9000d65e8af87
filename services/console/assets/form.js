/* SPDX-License-Identifier: Apache-2.0 */
/* form.js: modal dialogs. A form stays open, with its input, if an action fails. */
import {button, element, errorLine, labelled, toolbar} from "./dom.js";

/** @param {Element} opener @param {string} title @param {Node} content to be read, not edited */
export function openViewer(opener, title, content) {
  const dialog = element("dialog",
    {className: "viewer", ariaLabel: title, onclose: () => dialog.remove()},
    toolbar(element("h2", {}, title), button("Close", () => dialog.close())), content);
  dialog.setAttribute("closedby", "any");
  opener.closest("section").append(dialog);
  dialog.showModal();
}

/**
 * @param {HTMLElement} section @param {string} title
 * @param {[string, Node][]} fields each a label and its control
 * @param {Object<string, function(): Promise>} actions by label; the first is the default
 */
export function openForm(section, title, fields, actions) {
  const error = errorLine();
  const dialog = element("dialog", {ariaLabel: title, onclose: () => dialog.remove()});
  const controls = element("fieldset");
  const buttons = Object.keys(actions).map((label, i) =>
    element("button", {value: label, className: i ? "" : "primary"}, label));
  const onsubmit = error.guard(async (event) => {
    const label = event.submitter.value;
    event.preventDefault();
    if (label === "Delete" && !confirm("Delete this permanently?")) return;
    controls.disabled = true;
    await actions[label]().finally(() => controls.disabled = false);
    dialog.close();
  });
  controls.append(...fields.map((field) => labelled(...field)), error,
    toolbar(...buttons, button("Close", () => dialog.close())));
  dialog.append(element("h2", {}, title), element("form", {onsubmit}, controls));
  section.append(dialog);
  dialog.showModal();
}
