/* SPDX-License-Identifier: Apache-2.0 */
/*
 * panel_search.js: the search page, with suggestions, facets and paging; it also starts crawls.
 * The query lives in the page's URL, so links to it and the Back button work.
 */
import {getJson, request} from "./api.js";
import {element, errorLine, setChoices, table} from "./dom.js";
import {marked} from "./highlight.js";

const PAGE = 10;

const pathOf = (index) => `v1/search/${encodeURIComponent(index)}`;
const current = () => new URLSearchParams(location.search);
const label = (text, input) => element("label", {}, text, input);

/** Loads the stored document on demand, for a hit that has no web address to open. */
function documentView(index, id) {
  const [content, error] = [element("p", {className: "card"}), errorLine()];
  const line = ([name, value]) => [element("b", {}, `${name}: `),
    typeof value === "string" ? value : JSON.stringify(value), "\n"];
  const ontoggle = error.guard(async () => {
    if (content.firstChild) return;
    const members = await getJson(`${pathOf(index)}/documents/${encodeURIComponent(id)}`);
    content.replaceChildren(...Object.entries(members).flatMap(line));
  });
  return element("details", {ontoggle}, element("summary", {}, "Show document"), error, content);
}

function hitView({id, title, snippet, document: {url}}, localIndex) {
  const text = title ? marked(title) : [id];
  const isLink = typeof url === "string" && /^https?:\/\//i.test(url);
  return element("article", {},
    element("h3", {}, isLink ? element("a", {href: url}, ...text) : element("span", {}, ...text)),
    element("cite", {}, isLink ? url : id), element("p", {}, ...marked(snippet)),
    !isLink && localIndex ? documentView(localIndex, id) : "");
}

function facetView([name, values], go) {
  const filters = current().getAll("filter");
  const choice = ({value, count}) => {
    const filter = `${name}:${value}`;
    const checked = filters.includes(filter);
    const onchange = () => go({filter: checked ? filters.filter((other) => other !== filter)
      : [...filters, filter]});
    return element("label", {}, element("input", {type: "checkbox", checked, onchange}),
      `${value} (${count.toLocaleString()})`);
  };
  return values.length ? [element("h2", {}, name), ...values.map(choice)] : [];
}

function resultView({total, corrected, hits, facets = {}, nodes = 1, missing = []}, index, go) {
  const offset = Number(current().get("offset"));
  const button = (text, changes, disabled) =>
    element("button", {disabled, onclick: () => go(changes)}, text);
  const range = hits.length ? `${offset + 1}–${offset + hits.length} of ` : "";
  return [element("div", {},
    element("p", {className: "muted", role: "status"},
      `${range}${total.toLocaleString()} ${total === 1 ? "result" : "results"}`,
      ...corrected ? [" for ", element("b", {}, corrected)] : []),
    ...missing.map(({node, error}) =>
      element("p", {className: "error"}, `The results of ${node} are missing: ${error}`)),
    ...hits.map((hit) => hitView(hit, nodes === 1 && index)),
    element("div", {className: "toolbar", hidden: total <= PAGE && !offset},
      button("Previous", {offset: Math.max(offset - PAGE, 0)}, !offset),
      button("Next", {offset: offset + PAGE}, offset + PAGE >= total))),
  element("div", {className: "facets"},
    ...Object.entries(facets).flatMap((facet) => facetView(facet, go)),
    current().has("filter") ? button("Clear filters", {filter: []}, false) : "")];
}

function crawlSummary(crawl) {
  if (!crawl) return "";
  const counts = ["queued", "indexed", "unchanged", "duplicates", "skipped", "errors", "removed",
    "over_limit"].filter((name) => crawl[name]).map((name) => `${crawl[name]} ${name}`);
  return `${crawl.state}: ${crawl.error ?? counts.join(", ")}`;
}

/** The list of indexes and the form for a crawl. */
function indexManager(refresh) {
  const [list, problems, error] = [element("div"), element("div"), errorLine()];
  const name = element("input", {name: "name", value: "site"});
  const source = element("input", {name: "source", size: 40});
  const cells = (...contents) => contents.map((content) => element("td", {}, content));
  const button = (text, action) =>
    element("button", {onclick: error.guard(() => action().then(refresh))}, text);
  const showProblems = async (index) => problems.replaceChildren(table(["URL", "Problem"],
    (await getJson(`${pathOf(index)}/problems`)).problems.map((p) => cells(p.url, p.reason))));
  const actions = (index, {state}) => element("span", {},
    button({running: "Pause", paused: "Resume"}[state] ?? "Recrawl",
      () => request(state === "running" ? "DELETE" : "POST", `${pathOf(index)}/crawl`)),
    " ", button("Problems", () => showProblems(index)));
  const start = () => request("POST", `${pathOf(name.value)}/crawl`,
    {[source.value.includes("://") ? "url" : "folder"]: source.value.trim()});
  const node = element("details", {}, element("summary", {}, "Indexes and crawls"),
    element("div", {className: "toolbar"}, label("Index", name),
      label("URL, or a folder of the server", source), button("Crawl", start)),
    error, list, problems);
  node.show = (indexes) => list.replaceChildren(table(["Index", "Documents", "Crawl", ""],
    indexes.map((index) => cells(index.name, index.documents.toLocaleString(),
      crawlSummary(index.crawl), index.crawl ? actions(index.name, index.crawl) : ""))));
  return node;
}

function create(section) {
  const [error, listError] = [errorLine(), errorLine()];
  const results = element("div", {className: "results"});
  const index = element("select", {name: "index"});
  const text = element("input", {name: "q", type: "search", autocomplete: "off", size: 44});
  const facet = element("input", {name: "facet", size: 14});
  const sort = setChoices(element("select"), [["", "relevance"], ["-date", "newest"]]);
  const suggestions = element("datalist", {id: "search-suggestions"});
  let timer;

  const search = error.guard(async () => {
    const [parameters, asked] = [current(), location.search];
    index.value = parameters.get("index") ?? index.value;
    text.value = parameters.get("q") ?? text.value;
    facet.value = parameters.get("facet") ?? "section,format";
    sort.value = parameters.get("sort") ?? "";
    results.replaceChildren();
    if (!parameters.has("q") || !index.value) return;
    parameters.delete("index");
    parameters.set("facet", facet.value);
    // Only crawled pages have the default facets.
    parameters.set("strict", "false");
    const reply = await getJson(`${pathOf(index.value)}/query?${parameters}`);
    if (asked === location.search) results.replaceChildren(...resultView(reply, index.value, go));
  });

  function go(changes) {
    const parameters = current();
    for (const [name, values] of Object.entries({offset: [], ...changes})) {
      parameters.delete(name);
      for (const value of [values].flat()) parameters.append(name, value);
    }
    history.pushState(null, "", `?${parameters}#search`);
    return search();
  }

  const listIndexes = listError.guard(async () => {
    clearTimeout(timer);
    if (section.hidden || !section.isConnected) return;
    const {indexes} = await getJson("v1/search");
    setChoices(index, indexes.map(({name}) => name));
    manager.show(indexes);
    if (!indexes.length) manager.open = true;
    if (indexes.some(({crawl}) => crawl?.state === "running"))
      timer = setTimeout(listIndexes, 1000);
  });
  const manager = indexManager(listIndexes);

  function onsubmit(event) {
    event.preventDefault();
    go({index: index.value, q: text.value, facet: facet.value, sort: sort.value || [], filter: []});
  }

  text.setAttribute("list", suggestions.id);
  text.oninput = async () => {
    const q = text.value;
    const reply = await getJson(`${pathOf(index.value)}/suggest?${new URLSearchParams({q})}`)
      .catch(() => ({suggestions: []})); // the search itself reports the error
    if (q === text.value) setChoices(suggestions, reply.suggestions.map(({value}) => value));
  };
  index.onchange = sort.onchange = onsubmit;
  window.addEventListener("popstate", () => section.isConnected && !section.hidden && search());
  section.append(element("form", {className: "toolbar", onsubmit}, label("Index", index),
    label("Query", text), element("button", {className: "primary"}, "Search"),
    label("Order", sort), label("Facets", facet), suggestions), error, listError, results, manager);
  return () => listIndexes().then(search);
}

export default {id: "search", title: "Search", role: "read", create};
