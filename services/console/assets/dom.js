/* SPDX-License-Identifier: Apache-2.0 */
/* dom.js: builds elements. Strings always become text nodes, so data is never read as HTML. */

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {object} [properties] such as className or onclick
 * @param {...(Node|string)} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function element(tag, properties = {}, ...children) {
  const node = Object.assign(document.createElement(tag), properties);
  node.append(...children);
  return node;
}

/** @param {HTMLSelectElement} select @param {Array<string|string[]>} choices [value, label] */
export function setChoices(select, choices) {
  const previous = select.value;
  const pairs = choices.map((choice) => Array.isArray(choice) ? choice : [choice, choice]);
  select.replaceChildren(...pairs.map(([value, label]) => element("option", {value}, label)));
  if (pairs.some(([value]) => value === previous)) select.value = previous;
  return select;
}

/** @param {string[]} headings @param {HTMLElement[][]} rows of td elements */
export function table(headings, rows) {
  const head = element("tr", {}, ...headings.map((text) => element("th", {scope: "col"}, text)));
  return element("table", {}, element("thead", {}, head),
    element("tbody", {}, ...rows.map((cells) => element("tr", {}, ...cells))));
}

/** A paragraph for errors. Its `guard` wraps an async function, and shows what that throws. */
export function errorLine() {
  const line = element("p", {className: "error", role: "alert"});
  /** @param {Function} action */
  const guard = (action) => async (...values) => {
    try {
      await action(...values);
      line.textContent = "";
    } catch (error) {
      line.textContent = error.message;
    }
  };
  return Object.assign(line, {guard});
}

/** @param {string} label @param {Function} action @returns {HTMLButtonElement} */
export const button = (label, action) =>
  element("button", {type: "button", onclick: () => action()}, label);

/** @param {string} label @param {Node} control @returns {HTMLElement} */
export const labelled = (label, control) => element("label", {}, label, control);

/** @param {...Node} children @returns {HTMLElement} */
export const toolbar = (...children) => element("div", {className: "toolbar"}, ...children);

/** A toolbar that Enter submits. @param {string} label @param {Function} action */
export function searchBar(label, action, ...children) {
  return element("form", {className: "toolbar", onsubmit(event) {
    event.preventDefault();
    action();
  }}, ...children, element("button", {className: "primary"}, label));
}
