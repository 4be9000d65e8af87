/* SPDX-License-Identifier: Apache-2.0 */
/* panel_links.js: creates, changes and deletes short links, and draws their clicks. */
import {getJson, request} from "./api.js";
import {timeChart} from "./charts.js";
import {element, errorLine, setChoices, table} from "./dom.js";

const PAGE = 50;
const DAY_MS = 86400000;
const CHARTED_REFERRERS = 3;
const SHOWN_CHARACTERS = 120;

const cells = (...contents) => contents.map((content) => element("td", {}, content));
const toolbar = (...children) => element("div", {className: "toolbar"}, ...children);
const labelled = (text, input) => element("label", {}, text, input);
const choice = (name, choices) => setChoices(element("select", {name}), choices);
const pathOf = (code) => `v1/links/${encodeURIComponent(code)}`;
const shorten = (url) => url.length > SHOWN_CHARACTERS ? `${url.slice(0, SHOWN_CHARACTERS)}…` : url;

function expiryOf({expires_ms: time}) {
  if (time === null) return "never";
  return time <= Date.now() ? "expired" : new Date(time).toJSON()?.slice(0, 16).replace("T", " ");
}

function createClicksCard() {
  const [title, referrerList] = [element("h2"), element("div")];
  const chart = timeChart("Clicks over time");
  const interval = choice("interval",
    [["hour", "48 hours"], ["minute", "60 minutes"], ["day", "30 days"]]);
  const node = element("div", {className: "card", hidden: true}, title,
    toolbar(labelled("Period", interval)),
    element("div", {className: "charts"}, chart.node, referrerList));
  const lineOf = (label, {buckets}) =>
    ({label, data: buckets.map((bucket) => ({x: bucket.time_ms / 1000, y: bucket.clicks}))});

  async function show(code) {
    const path = `${pathOf(code)}/clicks?interval=${interval.value}`;
    const all = await getJson(path);
    const top = await Promise.all(all.referrers.slice(0, CHARTED_REFERRERS).map(
      async ({referrer}) =>
        lineOf(referrer, await getJson(`${path}&referrer=${encodeURIComponent(referrer)}`))));
    title.textContent = `Clicks on ${code}: ${all.clicks.toLocaleString()}`;
    chart.draw([lineOf("all", all), ...top], true);
    referrerList.replaceChildren(table(["Referrer", "Clicks"],
      all.referrers.map((row) => cells(row.referrer, row.clicks.toLocaleString()))));
  }

  Object.assign(referrerList.style, {maxHeight: "220px", overflow: "auto"});
  node.style.marginBottom = "1em";
  return {node, interval, show};
}

function createForm() {
  const url = element("input", {name: "url", size: 44, required: true, placeholder: "https://"});
  const alias = element("input", {name: "alias", size: 12, placeholder: "optional"});
  const days = choice("days", [["0", "never"], ["1", "in a day"], ["7", "in a week"],
    ["30", "in 30 days"]]);
  const status = choice("status", [["302", "302 temporary"], ["301", "301 permanent"]]);
  const node = element("form", {className: "toolbar"}, labelled("URL", url),
    labelled("Alias", alias), labelled("Expires", days), labelled("Redirect", status),
    element("button", {className: "primary"}, "Shorten"));
  const read = () => ({url: url.value, alias: alias.value.trim() || null,
    status: Number(status.value), ttl_ms: days.value * DAY_MS || null});
  return {node, read};
}

function create(section) {
  const [error, commandError] = [errorLine(), errorLine()];
  const [form, card, list] = [createForm(), createClicksCard(), element("div")];
  const search = element("input", {name: "search", type: "search"});
  let selected, shownText, timer;

  const command = (action) => commandError.guard(async (event) => {
    event.preventDefault();
    await action();
    await refresh();
  });
  const button = (label, action) => element("button", {onclick: command(action)}, label);

  function edit(link) {
    const url = prompt(`New target of ${link.code}`, link.url);
    return url && request("PATCH", pathOf(link.code), {url});
  }

  const row = (link) => cells(
    element("a", {href: link.short_url, target: "_blank", rel: "noreferrer"}, link.short_url),
    shorten(link.url), link.status, expiryOf(link), link.clicks.toLocaleString(),
    element("span", {}, button("Chart", () => {
      selected = link.code;
      section.scrollTo(0, 0);
    }), " ", button("Edit", () => edit(link)), " ", button("Delete", () =>
      confirm(`Delete ${link.code} and its clicks?`) && request("DELETE", pathOf(link.code)))));

  const refresh = error.guard(async () => {
    clearTimeout(timer);
    if (section.hidden || !section.isConnected) return;
    timer = setTimeout(refresh, 3000);
    const page = await getJson(`v1/links?limit=${PAGE}&search=${encodeURIComponent(search.value)}`)
      .catch((failure) => {
        if (failure.status !== 404) throw failure;
        clearTimeout(timer);
        throw new Error("The URL shortener is off. Start the server with --links HOST:PORT.");
      });
    /* Redrawing an unchanged table could swallow a click. */
    if (shownText !== JSON.stringify(page))
      list.replaceChildren(
        table(["Short link", "Target", "Status", "Expires (UTC)", "Clicks", ""],
          page.links.map(row)),
        element("p", {}, page.next ? `These are the newest ${PAGE}. Search for older links.` : ""));
    shownText = JSON.stringify(page);
    card.node.hidden = !page.links.some((link) => link.code === selected);
    if (!card.node.hidden) await card.show(selected);
  });

  form.node.onsubmit = command(async () => {
    await request("POST", "v1/links", form.read());
    selected = null;
    form.node.reset();
    search.value = "";
  });
  card.interval.onchange = search.onchange = refresh;
  section.append(form.node, error, commandError, card.node, toolbar(labelled("Search", search)),
    list);
  return refresh;
}

export default {id: "links", title: "Links", role: "read", create};
