/* SPDX-License-Identifier: Apache-2.0 */
/* scope.js: the grants of a scoped token. It cannot list the schema, so they stand in for that. */

let grants = null;

/* Returns one character for each byte. */
const decodeBytes = (text) => unescape(encodeURIComponent(text))
  .replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
const decodeName = (text) =>
  new TextDecoder().decode(Uint8Array.from(decodeBytes(text), (byte) => byte.charCodeAt(0)));

/** @param {string} [scope] as /v1/whoami returns it; none for a token with a role */
export function setScope(scope) {
  grants = scope?.split(" ").filter(Boolean).map((grant) => {
    const [, kind, name, ...prefix] = grant.split(":");
    return {kind, name: decodeName(name), prefix: decodeBytes(prefix.join(":"))};
  });
}

/** @returns {boolean} */
export const isScoped = () => Boolean(grants);

/** @param {string} kind such as "table" @returns {string[]} */
export const grantedNames = (kind) =>
  [...new Set(grants.filter((grant) => grant.kind === kind).map((grant) => grant.name))].sort();

/** @param {string} kind @param {string} name @returns {string} the shortest one, as bytes */
export function grantedPrefix(kind, name) {
  return (grants ?? []).filter((grant) => grant.kind === kind && grant.name === name)
    .map((grant) => grant.prefix).sort((a, b) => a.length - b.length)[0] ?? "";
}
