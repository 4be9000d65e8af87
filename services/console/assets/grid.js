/* SPDX-License-Identifier: Apache-2.0 */
/* grid.js: shows the rows of a source in pages, with sorting, filters and column summaries. */
import {button, element, errorLine, toolbar} from "./dom.js";
import {exportButtons} from "./export.js";
import {FILTER_HELP, parseFilter} from "./grid_filter.js";
import {cellText, resultRow} from "./results.js";
import {NUMBER} from "./values.js";

/**
 * @typedef {import("./values.js").Value} Value
 * @typedef {{rows: Value[][], truncated?: boolean}} Rows
 * @typedef {{column: number, descends: boolean}} Sort
 * @typedef {{sort: ?Sort, filters: import("./grid_filter.js").Filter[]}} View
 */
/**
 * Each function covers all rows that pass the view's filters.
 * @typedef {object} Source
 * @property {(view: View, at: number, limit: number, signal?: AbortSignal) => Promise<Rows>} rows
 * @property {(view: View, signal: AbortSignal) => Promise<number>} count
 * @property {(view: View, signal: AbortSignal) => Promise<Value[][]>} summaries for each column
 * @property {boolean} [isPartial] it lacks the end of the result, so it can only be paged
 */

const PAGE = 100;
const TYPING_PAUSE_MS = 300;
const MEAN_DIGITS = 10;
const SUMMARY_LABELS = ["nulls", "distinct", "min", "max", "mean"];
const PARTIAL_NOTE = "The rest of this result was not loaded, and the statement is not run " +
  "again. To sort, filter, count or export, run a single SQL query, or return fewer rows.";

/** @param {number} n @returns {string} */
const grouped = (n) => n.toLocaleString("en");

/** @param {Value[]} values @returns {HTMLElement} */
function summaryCell([nulls, distinct, min, max, mean]) {
  const rounded = mean && Number(Number(mean.json).toPrecision(MEAN_DIGITS));
  const shown = [grouped(Number(nulls.json)), grouped(Number(distinct.json)), min, max,
    mean && (Math.abs(rounded) < 10 ** MEAN_DIGITS ? `${rounded}` : rounded.toExponential())];
  return element("td", {}, element("dl", {}, ...shown.flatMap((value, i) => value === null ? [] : [
    element("dt", {}, SUMMARY_LABELS[i]),
    element("dd", {title: cellText(value)}, cellText(value))])));
}

/** One request at a time: a new one cancels the last, whose reply is then never shown. */
class LatestRequest {
  constructor() {
    this.error = errorLine();
    this.controller = new AbortController();
  }

  cancel() {
    this.controller.abort();
    this.error.textContent = "";
  }

  /**
   * @template T @param {string} what @param {function(AbortSignal): Promise<T>} load
   * @param {function(?T): void} show gets null after a failure
   */
  async run(what, load, show) {
    this.cancel();
    const {signal} = this.controller = new AbortController();
    const reply = await load(signal).catch((failure) => {
      if (!signal.aborted) this.error.textContent = `Cannot ${what}: ${failure.message}`;
      return null;
    });
    if (!signal.aborted) show(reply);
  }
}

/** It loads when it is added to the page, and cancels its requests when it is removed. */
export class Grid extends HTMLElement {
  /**
   * @param {string[]} columns the source's rows may have more, for `action`
   * @param {Source} source
   * @param {function(Value[]): Node} [action] makes a row's button, in place of its number
   */
  constructor(columns, source, action) {
    super();
    this.columns = columns;
    this.source = source;
    this.action = action;
    /** @type {View} */
    this.view = {sort: null, filters: []};
    this.page = {offset: 0, size: 0, step: PAGE, hasMore: false};
    /** @type {?number} */
    this.total = null;
    this.typingTimer = 0;
    this.requests = {
      rows: new LatestRequest(), count: new LatestRequest(), summaries: new LatestRequest()};
    this.headings = columns.map((name, i) => element("th", {scope: "col"},
      source.isPartial ? name : button(name, () => this.sortBy(i))));
    this.inputs = columns.map((name) => element("input", {type: "search", placeholder: "Filter",
      size: 1, ariaLabel: `Filter ${name}`, title: FILTER_HELP, oninput: () => this.filterSoon()}));
    this.summaryRow = element("tr", {className: "summary", hidden: true});
    this.body = element("tbody");
    this.range = element("span", {className: "range", ariaLive: "polite"});
    this.moves = [
      this.moveButton("«", "First", () => 0),
      this.moveButton("‹", "Previous", () => Math.max(0, this.page.offset - this.page.step)),
      this.moveButton("›", "Next", () => this.page.offset + this.page.size),
      this.moveButton("»", "Last", () => Math.floor((this.total - 1) / PAGE) * PAGE)];
    this.scroller = element("div", {className: "scroller"}, this.buildTable());
    const error = errorLine();
    this.append(toolbar(...this.moves, this.range, ...source.isPartial ? [] : this.tools(error)),
      element("p", {className: "muted"}, source.isPartial ? PARTIAL_NOTE : ""), error,
      ...Object.values(this.requests).map((request) => request.error), this.scroller);
  }

  connectedCallback() {
    this.reload();
  }

  disconnectedCallback() {
    clearTimeout(this.typingTimer);
    for (const request of Object.values(this.requests)) request.cancel();
  }

  buildTable() {
    const filters = element("tr", {className: "filters", hidden: Boolean(this.source.isPartial)},
      element("td"), ...this.inputs.map((input) => element("td", {}, input)));
    return element("table", {className: "rows"}, element("thead", {},
      element("tr", {}, element("td"), ...this.headings), filters, this.summaryRow), this.body);
  }

  /** @param {string} symbol @param {string} name @param {function(): number} offset */
  moveButton(symbol, name, offset) {
    return Object.assign(button(symbol, () => this.loadPage(offset())),
      {ariaLabel: `${name} page`, title: `${name} page`, disabled: true});
  }

  /** @param {{guard: Function}} error @returns {HTMLElement[]} */
  tools(error) {
    const {columns} = this;
    const toggle = button("Summary", () => {
      this.summaryRow.hidden = !this.summaryRow.hidden;
      toggle.ariaPressed = String(!this.summaryRow.hidden);
      this.loadSummaries();
    });
    toggle.ariaPressed = "false";
    return [toggle, ...exportButtons(async () => {
      const {rows, truncated} = await this.source.rows(this.view, 0, Infinity);
      return {columns, truncated, rows: rows.map((row) => row.slice(0, columns.length))};
    }, error)];
  }

  /** Goes from ascending to descending, and then to the source's order. @param {number} column */
  sortBy(column) {
    const descends = this.view.sort?.column === column;
    const sort = descends && this.view.sort.descends ? null : {column, descends};
    this.view = {...this.view, sort};
    for (const heading of this.headings) heading.ariaSort = null;
    if (sort) this.headings[column].ariaSort = descends ? "descending" : "ascending";
    this.loadPage(0);
  }

  filterSoon() {
    clearTimeout(this.typingTimer);
    this.ariaBusy = "true";
    this.typingTimer = setTimeout(() => {
      const filters = this.inputs.flatMap((input, i) => parseFilter(input.value, i));
      this.view = {...this.view, filters};
      this.reload(0);
    }, TYPING_PAUSE_MS);
  }

  /** Resolves when the rows are shown; the count and summaries follow. @param {number} offset */
  reload(offset = this.page.offset) {
    this.total = null;
    this.requests.count.run("count the rows", (signal) => this.source.count(this.view, signal),
      (total) => {
        this.total = total;
        if (this.ariaBusy !== "true") this.showRange();
      });
    this.loadSummaries();
    return this.loadPage(offset);
  }

  loadSummaries() {
    const {length} = this.columns;
    this.requests.summaries.cancel();
    this.summaryRow.replaceChildren(element("td", {colSpan: length + 1}, "Summarizing…"));
    if (this.summaryRow.hidden) return;
    this.requests.summaries.run("summarize", (signal) => this.source.summaries(this.view, signal),
      (summaries) => this.summaryRow.replaceChildren(
        ...summaries ? [element("td"), ...summaries.slice(0, length).map(summaryCell)] : []));
  }

  /** @param {number} offset */
  loadPage(offset) {
    this.ariaBusy = "true";
    return this.requests.rows.run("read the rows",
      (signal) => this.source.rows(this.view, offset, PAGE + 1, signal),
      (reply) => this.showPage(offset, reply ?? {rows: []}));
  }

  /** Very large rows give a truncated, shorter page. @param {number} offset @param {Rows} reply */
  showPage(offset, {rows, truncated}) {
    const shown = rows.slice(0, PAGE);
    const isNumeric = this.columns.map((_, i) =>
      shown.every((row) => row[i] === null || NUMBER.test(row[i].json ?? row[i])));
    if (offset !== this.page.offset || !offset) this.scroller.scrollTop = 0;
    this.page = {offset, size: shown.length, step: truncated ? shown.length : PAGE,
      hasMore: Boolean(truncated) || rows.length > PAGE};
    this.body.replaceChildren(...shown.map((row, i) =>
      resultRow(this.columns, row, this.action?.(row) ?? grouped(offset + i + 1), isNumeric)));
    this.ariaBusy = "false";
    this.showRange();
  }

  showRange() {
    const {offset, size, hasMore} = this.page;
    const [first, previous, next, last] = this.moves;
    const total = this.total === null ? "" : ` of ${this.source.isPartial ? "the first " : ""}` +
      `${grouped(this.total)}${this.view.filters.length ? " matching" : ""}`;
    const empty = this.requests.rows.error.textContent ? "" : "No rows";
    this.range.textContent =
      size ? `Rows ${grouped(offset + 1)}–${grouped(offset + size)}${total}` : empty;
    first.disabled = previous.disabled = !offset;
    next.disabled = !hasMore;
    last.disabled = !hasMore || !this.total;
  }
}

customElements.define("sdb-grid", Grid);
