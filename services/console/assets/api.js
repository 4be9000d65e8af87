/* SPDX-License-Identifier: Apache-2.0 */
/* api.js: requests to the server, with the token of this browser tab. */
import {MAX_CHARACTERS, MAX_ROWS} from "./connection.js";
import {fromJson, membersOf, splitJson, toJson} from "./values.js";

const TOKEN_KEY = "sdb-token";

/** Stores the token, or forgets it if it is empty. @param {string} token */
export function setToken(token) {
  if (token) sessionStorage.setItem(TOKEN_KEY, token);
  else sessionStorage.removeItem(TOKEN_KEY);
}

/**
 * Returns a successful response. Otherwise it throws an Error that has the server's message, and
 * its `status`, `code` and `offset`. A refused token also raises the window event "signedout".
 * @param {string} method
 * @param {string} path relative, so that the console works under a proxy's prefix
 * @param {object|Blob} [body] a Blob is sent as it is, and anything else as JSON
 * @param {AbortSignal} [signal]
 * @param {Object<string, string>} [headers]
 * @returns {Promise<Response>}
 */
export async function request(method, path, body, signal, headers = {}) {
  const token = sessionStorage.getItem(TOKEN_KEY);
  if (token) headers.Authorization = `Bearer ${token}`;
  const isJson = body && !(body instanceof Blob);
  if (isJson) headers["Content-Type"] = "application/json";
  const content = isJson ? JSON.stringify(body) : body;
  const response = await fetch(path, {method, headers, signal, body: content})
    .catch((error) => {
      throw error.name === "AbortError" ? error : new Error("The server cannot be reached.");
    });
  if (response.ok) return response;
  const details = await response.json().catch(() => ({}));
  const error = new Error(details.error || `HTTP status ${response.status}`);
  Object.assign(error, {status: response.status, code: details.code, offset: details.offset});
  if (response.status === 401)
    window.dispatchEvent(new CustomEvent("signedout", {detail: token ? error.message : ""}));
  throw error;
}

/** @param {string} path @returns {Promise<object>} */
export async function getJson(path) {
  return (await request("GET", path)).json();
}

/** @param {string} path @param {string} json @returns {Promise<object>} */
export async function postText(path, json) {
  const reply = await (await request("POST", path, new Blob([json]))).text();
  return reply ? JSON.parse(reply) : {};
}

/** @param {string} member @returns {Promise<string[]>} the JSON of each item of that array */
export async function getItems(member, path) {
  const text = await (await request("GET", path)).text();
  parseReply(text);
  return splitJson(membersOf(text).get(member));
}

function parseReply(text) {
  const reply = JSON.parse(text);
  if (reply.error) throw Object.assign(new Error(reply.error), {code: reply.code});
  return reply;
}

/* The server starts each row on a new line, and commits a change before it sends any row. */
async function readRows(response, maxRows) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let text = "";
  let rows = 0;
  let searched = 0;
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    text += part.value;
    for (let at; (at = text.indexOf(",\n[", searched)) >= 0; searched = at + 3) {
      if (++rows < maxRows && at < MAX_CHARACTERS) continue;
      await reader.cancel();
      return `${text.slice(0, at)}],"truncated":true}`;
    }
  }
  return text;
}

/**
 * Runs SQL, and stops reading after `maxRows` rows; `truncated` then is true.
 * @param {string} sql
 * @param {{params?: Array, maxRows?: number, signal?: AbortSignal}} [options]
 * @returns {Promise<{columns: string[], rows: Array[], changes?: number, truncated?: boolean}>}
 */
export async function query(sql, {params, maxRows = MAX_ROWS, signal} = {}) {
  const response = await request("POST", "v1/sql", {sql, params, tag_integers: true}, signal);
  return parseReply(await readRows(response, maxRows));
}

/**
 * Like query, for SQL or Cypher, but the rows hold the exact values of values.js.
 * @param {string} path @param {string} json @param {AbortSignal} [signal]
 */
export async function exactQuery(path, json, signal) {
  const text = await readRows(await request("POST", path, new Blob([json]), signal), MAX_ROWS);
  return {...parseReply(text),
    rows: splitJson(membersOf(text).get("rows")).map((row) => splitJson(row).map(fromJson))};
}

/** @param {string} sql @param {AbortSignal} [signal] */
export const runQuery = (sql, signal) =>
  exactQuery("v1/sql", JSON.stringify({sql, tag_vectors: true}), signal);

/**
 * Like runQuery, but the server refuses any write, with the code "readonly".
 * @param {string} sql @param {string[]} params @param {AbortSignal} [signal]
 */
export const readQuery = (sql, params, signal) =>
  exactQuery("v1/sql", JSON.stringify({sql, params, read_only: true, tag_vectors: true}), signal);

/** @param {string} sql @param {Array} values exact values @returns {string} */
export const statementJson = (sql, values) =>
  `{"sql":${toJson(sql)},"params":[${values.map(toJson)}]}`;
