/* SPDX-License-Identifier: Apache-2.0 */
/* panel_statements.js: the running statements, refreshed each second. */
import {getJson, request} from "./api.js";
import {button, element, errorLine} from "./dom.js";
import {resultTable} from "./results.js";

const columns = ["Time", "Statement", "State", "Service", "Client", "Token"];

function create(section) {
  const [error, cancelError, list] = [errorLine(), errorLine(), element("div")];
  const cancel = cancelError.guard((id) => request("POST", `v1/statements/${id}/cancel`));
  let shownKey, timer;

  /* Rows are replaced only when the list changes, so that a click or a selection is not lost. */
  const refresh = error.guard(async () => {
    clearTimeout(timer);
    if (section.hidden || !section.isConnected) return;
    timer = setTimeout(refresh, 1000);
    const {statements} = await getJson("v1/statements");
    statements.sort((a, b) => a.id - b.id);
    const rows = statements.map((s) =>
      ["", s.text, s.state, s.service, s.peer ?? "", s.token_id ?? ""]);
    const key = JSON.stringify([rows, statements.map(({id}) => id)]);
    if (key !== shownKey)
      list.replaceChildren(rows.length ? resultTable({columns, rows},
        (i) => button("Cancel", () => cancel(statements[i].id))) : "No statement is running.");
    shownKey = key;
    list.querySelectorAll("td:nth-child(2)").forEach((cell, i) =>
      cell.textContent = `${(statements[i].duration_ms / 1000).toFixed(1)} s`);
  });
  section.append(error, cancelError, list);
  return refresh;
}

export default {id: "statements", title: "Statements", role: "read", create};
