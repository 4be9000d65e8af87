/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_measure.c: the rows of EXPLAIN ANALYZE. */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/pragma/catalog.h"

static sdb_status keep_json(struct sdb_stmt *s)
{
    const char *json = sdb__explain_json(&s->planner, true);
    struct value v;

    if (!json) return s->parse.status;
    v = value_text(json, strlen(json));
    return sdb__rowset_copy(&s->returned.rows, &s->run, &v);
}

static sdb_status keep_lines(struct sdb_stmt *s)
{
    unsigned count;
    const struct plan_line *lines = sdb__explain(&s->planner, true, &count);

    if (!lines) return s->parse.status;
    for (unsigned i = 0; i < count; i++) {
        const struct value row[PLAN_WIDTH] = {value_int(i + 1), value_int(lines[i].parent),
                                              value_int(0),
                                              value_text(lines[i].text, strlen(lines[i].text))};

        TRY(sdb__rowset_copy(&s->returned.rows, &s->run, row));
    }
    return SDB_OK;
}

sdb_status sdb__stmt_measure(struct sdb_stmt *s)
{
    sdb_status status = SDB_END;

    while (s->rows && !s->kept && (status = op_next(s->rows, ROWS)) == SDB_OK) continue;
    if (status != SDB_END) return status;
    sdb__rowlist_done(&s->returned, &s->run);
    sdb__rowset_init(&s->returned.rows, &s->run, s->column_count);
    s->kept = true;
    return s->parse.statement->in_json ? keep_json(s) : keep_lines(s);
}
