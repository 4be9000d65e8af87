/* SPDX-License-Identifier: Apache-2.0 */
/* query_link.js: links to queries. The SQL is in the fragment, which a browser does not send. */
import {button, element} from "./dom.js";
import {openForm} from "./form.js";

const PREFIX = "#sql?";

/** Removes a link's query from the address. @returns {string} its SQL, or "" */
export function takeLinkedQuery() {
  if (!location.hash.startsWith(PREFIX)) return "";
  const sql = new URLSearchParams(location.hash.slice(PREFIX.length)).get("q") ?? "";
  history.replaceState(null, "", "#sql");
  return sql;
}

/** @param {HTMLElement} section @param {function(): string} getSql @returns {HTMLElement} */
export const linkButton = (section, getSql) => button("Link", () => {
  const value = location.origin + location.pathname + PREFIX + new URLSearchParams({q: getSql()});
  const address = element("input", {value, readOnly: true, name: "link"});
  /* A page without TLS has no clipboard, unless it is on this machine. */
  openForm(section, "Link to this query", [["It holds the SQL, and no token.", address]],
    navigator.clipboard ? {Copy: () => navigator.clipboard.writeText(value)} : {});
  address.select();
});
