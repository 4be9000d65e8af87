/* SPDX-License-Identifier: Apache-2.0 */
/* panel_objects.js: browses buckets as folders; uploads, downloads and deletes objects. */
import {getJson, request} from "./api.js";
import {element, errorLine, table, toolbar} from "./dom.js";
import {saveFile} from "./export.js";
import {formatBytes} from "./values.js";

const PAGE = 100;
const PART_BYTES = 8 << 20;

const cells = (...contents) => contents.map((content) => element("td", {}, content));
const pathOf = (...names) => `v1/objects/${names.map(encodeURIComponent).join("/")}`;
const tableOrNote = (headings, rows) =>
  rows.length ? table(headings, rows) : element("p", {}, "None.");

async function listBuckets(after = "") {
  const {buckets, truncated} = await getJson(`v1/objects?after=${after}`);
  return truncated ? buckets.concat(await listBuckets(buckets[buckets.length - 1].name)) : buckets;
}

async function uploadFile(path, file, report) {
  if (file.size <= PART_BYTES) return request("PUT", path, file);
  const begun = await request("POST", `${path}?content_type=${encodeURIComponent(file.type)}`);
  const upload = `${path}?upload=${(await begun.json()).upload}`;
  let parts = 0;
  try {
    for (let at = 0; at < file.size; at += PART_BYTES) {
      report(`${file.name}: ${Math.floor(100 * at / file.size)}%`);
      await request("PUT", `${upload}&part=${++parts}`, file.slice(at, at + PART_BYTES));
    }
    return await request("POST", `${upload}&parts=${parts}`);
  } catch (error) {
    await request("DELETE", upload).catch(() => {});
    throw error;
  }
}

const download = async (path, name) => saveFile(name, [await (await request("GET", path)).blob()]);

function create(section) {
  const error = errorLine();
  const [bucketList, objectList, title] = [element("div"), element("div"), element("h2")];
  const name = element("input", {name: "bucket"});
  const files = element("input", {name: "files", type: "file", multiple: true});
  const versions = element("input", {name: "versions", type: "checkbox"});
  const progress = element("span");
  const card = element("div", {className: "card", hidden: true});
  let place = {};

  const open = (bucket, prefix = "", start = {}) => place = {bucket, prefix, start};
  const command = (action) => error.guard(async () => {
    await action();
    await refresh();
  });
  const button = (label, action) => element("button", {onclick: command(action)}, label);
  const deleteButton = (what, path) =>
    button("Delete", () => confirm(`Delete ${what}?`) && request("DELETE", path));

  const bucketRow = (bucket) => cells(bucket.name, bucket.objects.toLocaleString(),
    formatBytes(bucket.bytes), bucket.storage, bucket.versioning,
    element("span", {}, button("Browse", () => open(bucket.name)), " ",
      deleteButton(`bucket ${bucket.name}`, pathOf(bucket.name))));

  function objectRow({key, ...object}) {
    const shown = key.slice(place.prefix.length);
    if (object.is_prefix)
      return cells(shown, "", "", "", "", button("Open", () => open(place.bucket, key)));
    const path = pathOf(place.bucket, key) + (versions.checked ? `?version=${object.version}` : "");
    const isMarker = object.is_delete_marker;
    return cells(shown, isMarker ? "delete marker" : formatBytes(object.size),
      new Date(object.modified_ms).toISOString().slice(0, 19).replace("T", " "),
      isMarker ? "" : object.storage, object.version === "null" ? "" : object.version,
      element("span", {}, isMarker ? "" : button("Download", () => download(path, shown)), " ",
        deleteButton(versions.checked ? `this version of ${key} permanently` : key, path)));
  }

  async function refresh() {
    const asked = place;
    const {bucket, prefix, start} = asked;
    const buckets = await listBuckets();
    if (asked !== place) return;
    bucketList.replaceChildren(tableOrNote(
      ["Bucket", "Objects", "Size", "Storage", "Versioning", ""], buckets.map(bucketRow)));
    card.hidden = !buckets.some((each) => each.name === bucket);
    if (card.hidden) return;
    const query = new URLSearchParams({prefix, delimiter: "/", limit: PAGE,
      list: versions.checked ? "versions" : "objects", ...start});
    const {objects, truncated} = await getJson(`${pathOf(bucket)}?${query}`);
    if (asked !== place) return;
    const last = objects[objects.length - 1];
    title.textContent = `${bucket}/${prefix}`;
    objectList.replaceChildren(tableOrNote(
      ["Name", "Size", "Modified (UTC)", "Storage", "Version", ""], objects.map(objectRow)),
    truncated ? button("Next page",
      () => open(bucket, prefix, {after: last.key, after_version: last.version ?? ""})) : "");
  }

  async function createBucket() {
    if (!name.value) throw new Error("Enter the name of a new bucket.");
    await request("PUT", pathOf(name.value), {});
    open(name.value);
  }

  files.onchange = command(async () => {
    const {bucket, prefix} = place;
    try {
      for (const file of [...files.files])
        await uploadFile(pathOf(bucket, prefix + file.name), file,
          (text) => progress.textContent = text);
    } finally {
      files.value = progress.textContent = "";
    }
  });
  versions.onchange = command(() => open(place.bucket, place.prefix));
  card.append(title, toolbar(
    button("Up", () => open(place.bucket, place.prefix.replace(/[^/]*\/$/, ""))),
    element("label", {}, "All versions", versions), element("label", {}, "Upload", files),
    progress), objectList);
  section.append(toolbar(element("label", {}, "Name", name), button("Create bucket", createBucket)),
    error, bucketList, card);
  return error.guard(refresh);
}

export default {id: "objects", title: "Objects", role: "read", create};
