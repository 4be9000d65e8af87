/* SPDX-License-Identifier: Apache-2.0 */
/* page.js: the page with an open database: the console's SQL workspace, and its own buttons. */
import {button, element} from "./dom.js";
import {exampleList} from "./examples.js";
import {acceptDrops, fileButton} from "./file_input.js";
import {replaceDatabase, saveDatabase, takeFiles} from "./page_files.js";
import {SqlWorkspace} from "./sql_workspace.js";
import {workerConnection} from "./worker_connection.js";

const STOPPED = "Stopped. Commits were kept, and an open transaction was rolled back.";
const BLOCKED = "Waiting for an earlier query. Press Stop to end it.";

/** @param {string} id @returns {HTMLElement} */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

export class Page {
  /** @param {import("./engine.js").Engine} engine @param {import("./examples.js").Guide} guide */
  constructor(engine, guide) {
    const take = (/** @type {File[]} */ files) => takeFiles(this, files);
    this.engine = engine;
    this.db = workerConnection(engine);
    this.section = byId("panel-sql");
    this.offeredSql = ""; /* the notice stays until other SQL runs */
    this.welcome = byId("welcome");
    this.notice = element("div", {id: "notice", role: "status"});
    this.activity = element("span", {id: "activity", className: "warning", role: "status"});
    this.stopButton = Object.assign(button("Stop", () => this.stop()), {id: "stop"});
    const importer = Object.assign(fileButton("Import a file…", take), {title: "Or drop it here"});
    this.workspace = new SqlWorkspace(this.section, this.db, {
      tools: [this.stopButton, importer, this.activity],
      cancelled: STOPPED,
      onRunning: (isRunning) => this.onRunning(isRunning),
    });
    const {node, schema} = this.workspace;
    node.prepend(this.notice);
    this.section.append(schema.node); /* after the editor, for the keyboard and narrow screens */
    const examples = exampleList(this, guide);
    schema.node.append(examples);
    byId("to-examples").onclick = () => {
      examples.querySelector("summary")?.focus();
      examples.scrollIntoView();
    };
    byId("actions").append(
      button("Download", this.guard("download the database",
        async () => saveDatabase((await engine.call("serialize", [])).value))),
      fileButton("Open…", ([file]) => file && replaceDatabase(this, file)),
      button("New…", () => replaceDatabase(this, null)));
    acceptDrops(document.body, take);
    engine.addEventListener("change", () => this.showState());
    this.reset("");
    this.edit(guide.examples[0].sql);
  }

  /** Reports a failure of `act`. @param {string} what @param {() => Promise<void>} act */
  guard(what, act) {
    return () => act().catch((error) =>
      this.notify(element("p", {className: "error"}, `Cannot ${what}: ${error.message}`)));
  }

  /** @param {...(Node|string)} content replaces the message above the editor */
  notify(...content) {
    this.notice.replaceChildren(...content);
  }

  /** Ctrl-Z restores the earlier text. @param {string} sql */
  edit(sql) {
    const {editor} = this.workspace;
    editor.setValue(sql);
    this.offeredSql = sql;
    editor.setCursor(editor.lineCount(), 0);
    this.focusEditor();
  }

  focusEditor() {
    this.workspace.node.scrollIntoView({block: "nearest"});
    /* On a touch screen, the keyboard would cover the result. */
    if (matchMedia("(pointer: coarse)").matches) window.scrollTo(0, 0);
    else this.workspace.editor.focus();
  }

  /** Shows a database that has just been opened. @param {string} message */
  reset(message) {
    this.notify(...message ? [element("p", {}, message)] : []);
    this.welcome.hidden = false;
    this.workspace.show("", this.welcome);
    this.workspace.schema.refresh();
  }

  /** @param {boolean} isRunning */
  onRunning(isRunning) {
    /* A script that fails, or a query that calls a function, may also change the schema. */
    if (!isRunning) this.workspace.schema.refresh();
    else if (this.workspace.editor.getValue() !== this.offeredSql) this.notify();
  }

  stop() {
    this.engine.stop();
    this.workspace.status.textContent = STOPPED;
    this.focusEditor();
  }

  showState() {
    const {isBusy, isBlocked, isTemporary, state} = this.engine;
    const place = isTemporary ? "Temporary: lost when this tab closes" : "Saved in this browser";
    const dialect = state.dialect === "sqlite" ? "SQLite's dialect" : "standard dialect";
    const activity = isBlocked ? BLOCKED : state.inTransaction ? "A transaction is open." : "";
    this.stopButton.disabled = !isBusy;
    if (this.activity.textContent !== activity) this.activity.textContent = activity;
    Object.assign(byId("storage"),
      {textContent: `${place} · ${dialect}`, className: isTemporary ? "warning" : "muted"});
  }
}
