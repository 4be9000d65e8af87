/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_expert.c: .expert: the indexes that would help a statement.
 *
 * Idea: the schema is made once more in memory, with some rows of each table that the statement
 *   reads, and indexes on the columns that it names, alone and in pairs. The planner takes what it
 *   likes of them. Then one after the other is dropped again, and stays away if the plan is as good
 *   without it.
 * Invariants: I1 nothing is written to the database that is open.
 * Costs: PIECES * PIECE rows of a table, and up to COLUMNS_MOST² indexes of them: a second or so.
 * Not here: partial indexes, those on expressions, and those of more than two columns.
 */
#include <stdlib.h>
#include <string.h>
#include <sdb/access.h>

#include "tools/shell/shell.h"

enum { PIECES = 100, PIECE = 50, COLUMNS_MOST = 12 /* of a table */ };

struct column {
    char *table, *name;
};

struct candidate {
    struct bytebuf name, make; /* CREATE INDEX … */
    bool pair, there;
};

struct expert {
    struct shell *shell;
    char *text; /* the statement */
    sdb_db *db;
    sdb_sql *sql; /* of the copy */
    struct column *columns;
    size_t column_count;
    struct candidate *candidates;
    size_t count;
    struct bytebuf plan; /* a line a step */
    bool no_memory;
};

/* ---- what the statement reads ------------------------------------------------------------- */

/* Of a view all columns may count: the statement need not name them. */
static sdb_verdict note_read(void *context, const sdb_access *access)
{
    struct expert *e = context;
    struct column *columns;
    unsigned of_table = 0;

    if (access->action != SDB_READ || !access->detail || !*access->detail ||
        (!access->within && !tool_has_word(e->text, access->detail)))
        return SDB_ALLOW;
    for (size_t i = 0; i < e->column_count; i++) {
        if (strcmp(e->columns[i].table, access->what) != 0) continue;
        if (strcmp(e->columns[i].name, access->detail) == 0) return SDB_ALLOW;
        of_table++;
    }
    if (of_table == COLUMNS_MOST) return SDB_ALLOW;
    columns = realloc(e->columns, (e->column_count + 1) * sizeof *columns);
    if (columns) {
        e->columns = columns;
        columns += e->column_count++;
        *columns = (struct column){strdup(access->what), strdup(access->detail)};
    }
    e->no_memory = e->no_memory || !columns || !columns->table || !columns->name;
    return SDB_ALLOW;
}

/* ---- the copy ----------------------------------------------------------------------------- */

static int copy_definition(void *context, sdb_stmt *row)
{
    struct expert *e = context;
    struct bytebuf text = {0};
    sdb_slice sql = sdb_stmt_text(row, 0);
    sdb_status status = SDB_NOMEM;

    bytebuf_add(&text, sql.data, sql.size);
    if (!text.failed) status = sdb_sql_exec(e->sql, bytebuf_text(&text), NULL, NULL);
    bytebuf_done(&text);
    e->no_memory = status == SDB_NOMEM;
    return e->no_memory; /* what else cannot be made the statement misses, if it needs that */
}

static sdb_status copy_value(sdb_stmt *to, sdb_stmt *from, unsigned i)
{
    sdb_slice bytes;

    switch (sdb_stmt_type(from, i)) {
    case SDB_NULL: return sdb_stmt_bind_null(to, i + 1);
    case SDB_INTEGER: return sdb_stmt_bind_int(to, i + 1, sdb_stmt_int(from, i));
    case SDB_REAL: return sdb_stmt_bind_real(to, i + 1, sdb_stmt_real(from, i));
    case SDB_TEXT:
        bytes = sdb_stmt_text(from, i);
        return sdb_stmt_bind_text(to, i + 1, bytes.data, bytes.size);
    default:
        bytes = sdb_stmt_text(from, i);
        return sdb_stmt_bind_blob(to, i + 1, bytes.data, bytes.size);
    }
}

static sdb_status copy_rows(sdb_stmt *from, sdb_stmt *to)
{
    sdb_status status, bound = SDB_OK;

    while (bound == SDB_OK && (status = sdb_stmt_step(from)) == SDB_OK) {
        for (unsigned i = 0; i < sdb_stmt_columns(from) && bound == SDB_OK; i++)
            bound = copy_value(to, from, i);
        if (bound == SDB_OK) status = sdb_stmt_step(to); /* of one that is refused others will do */
        sdb_stmt_reset(to);
    }
    sdb_stmt_reset(from);
    return bound != SDB_OK ? bound : status == SDB_END ? SDB_OK : status;
}

/* Rows from all over a table, by their numbers; `select` ends behind its name. */
static sdb_status copy_pieces(const struct expert *e, struct bytebuf *select, const char *table,
                              sdb_stmt *to)
{
    struct bytebuf ends = {0};
    sdb_stmt *from = NULL;
    int64_t first = 0, last = 0;
    sdb_status status;

    bytebuf_add_text(&ends, "SELECT min(rowid), max(rowid) FROM ");
    bytebuf_add_quoted_text(&ends, table, '"');
    status = sdb_stmt_prepare_sqlite(e->shell->sql, bytebuf_text(&ends), ends.size, &from, NULL);
    bytebuf_done(&ends);
    if (status != SDB_OK) { /* they have none */
        bytebuf_add_format(select, " LIMIT %d", PIECES * PIECE);
        status = sdb_stmt_prepare_sqlite(e->shell->sql, bytebuf_text(select), select->size, &from,
                                         NULL);
        if (status == SDB_OK) status = copy_rows(from, to);
        sdb_stmt_free(from);
        return status;
    }
    if (sdb_stmt_step(from) == SDB_OK) {
        first = sdb_stmt_int(from, 0);
        last = sdb_stmt_int(from, 1);
    }
    sdb_stmt_free(from);
    bytebuf_add_format(select, " WHERE rowid BETWEEN ? AND ? LIMIT %d", PIECE);
    status = sdb_stmt_prepare_sqlite(e->shell->sql, bytebuf_text(select), select->size, &from,
                                     NULL);
    for (uint64_t i = 0, step = ((uint64_t)last - (uint64_t)first) / PIECES + 1;
         i < PIECES && status == SDB_OK && i * step <= (uint64_t)last - (uint64_t)first; i++) {
        status = sdb_stmt_bind_int(from, 1, (int64_t)((uint64_t)first + i * step));
        if (status == SDB_OK) status = sdb_stmt_bind_int(from, 2, last);
        if (status == SDB_OK) status = copy_rows(from, to);
    }
    sdb_stmt_free(from);
    return status;
}

/* Fills a table of the copy; one that is a view stays as it is. */
static sdb_status copy_table(const struct expert *e, const char *table)
{
    struct bytebuf select = {0}, insert = {0};
    sdb_stmt *names = NULL, *to = NULL;
    unsigned count = 0;
    sdb_status status = sdb_stmt_prepare(e->sql, "SELECT x.name FROM pragma_table_xinfo(?1) x, "
                                         "sqlite_schema s WHERE hidden = 0 AND s.name = ?1 AND "
                                         "s.type = 'table'", SDB_SQL_WHOLE, &names, NULL);

    if (status == SDB_OK) status = sdb_stmt_bind_text(names, 1, table, strlen(table));
    bytebuf_add_text(&insert, "INSERT OR IGNORE INTO ");
    bytebuf_add_quoted_text(&insert, table, '"');
    while (status == SDB_OK && (status = sdb_stmt_step(names)) == SDB_OK) {
        sdb_slice name = sdb_stmt_text(names, 0);

        bytebuf_add_text(&select, count ? "," : "SELECT ");
        bytebuf_add_quoted(&select, name.data, name.size, '"');
        bytebuf_add_text(&insert, count++ ? "," : "(");
        bytebuf_add_quoted(&insert, name.data, name.size, '"');
    }
    sdb_stmt_free(names);
    if (status == SDB_END && count) {
        for (unsigned i = 0; i < count; i++) bytebuf_add_text(&insert, i ? ",?" : ") VALUES(?");
        bytebuf_add_byte(&insert, ')');
        bytebuf_add_text(&select, " FROM ");
        bytebuf_add_quoted_text(&select, table, '"');
        status = select.failed || insert.failed ? SDB_NOMEM
                                                : sdb_stmt_prepare(e->sql, bytebuf_text(&insert),
                                                                   insert.size, &to, NULL);
        if (status == SDB_OK) status = copy_pieces(e, &select, table, to);
        sdb_stmt_free(to);
    }
    bytebuf_done(&select);
    bytebuf_done(&insert);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status make_copy(struct expert *e)
{
    sdb_stmt *stmt = NULL;
    sdb_status status = sdb_open(":memory:", NULL, &e->db);

    if (status == SDB_OK) status = sdb_sql_open(e->db, NULL, &e->sql);
    if (status == SDB_OK)
        status = sdb_sql_exec_sqlite(e->shell->sql,
                                     "SELECT sql FROM sqlite_schema WHERE sql NOT NULL AND "
                                     "name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND type <> 'trigger' "
                                     "ORDER BY instr('table index view', type)", copy_definition,
                                     e);
    if (status != SDB_OK) return status;
    sdb_sql_on_access(e->sql, note_read, e);
    status = sdb_stmt_prepare(e->sql, e->text, SDB_SQL_WHOLE, &stmt, NULL);
    sdb_stmt_free(stmt);
    sdb_sql_on_access(e->sql, NULL, NULL);
    if (status == SDB_OK) status = sdb_sql_exec(e->sql, "BEGIN", NULL, NULL);
    for (size_t i = 0, k; i < e->column_count && status == SDB_OK; i++) {
        for (k = 0; strcmp(e->columns[k].table, e->columns[i].table) != 0;) k++;
        if (k == i) status = copy_table(e, e->columns[i].table);
    }
    return status == SDB_OK ? sdb_sql_exec(e->sql, "COMMIT", NULL, NULL) : status;
}

/* ---- plans -------------------------------------------------------------------------------- */

static int count_of(const char *text, const char *part)
{
    int count = 0;

    while ((text = strstr(text, part)) != NULL) {
        text++;
        count++;
    }
    return count;
}

/* Plans the statement anew. *out_cost: whole tables, then sorts, then terms that find no rows. */
static sdb_status explain(struct expert *e, int *out_cost)
{
    sdb_stmt *stmt;
    sdb_status status = shell_plan_prepare(e->sql, e->text, strlen(e->text), &stmt);

    e->plan.size = 0;
    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        sdb_slice step = sdb_stmt_text(stmt, 3);

        bytebuf_add(&e->plan, step.data, step.size);
        bytebuf_add_byte(&e->plan, '\n');
    }
    sdb_stmt_free(stmt);
    *out_cost = 100 * count_of(bytebuf_text(&e->plan), "SCAN ") +
                10 * count_of(bytebuf_text(&e->plan), "SORT FOR ") -
                count_of(bytebuf_text(&e->plan), "?");
    return status == SDB_END && !e->plan.failed ? SDB_OK : status < SDB_OK ? status : SDB_NOMEM;
}

/* A name, in quotes if it needs some: it may be a word of SQL's. */
static void add_name(const struct expert *e, struct bytebuf *to, const char *name)
{
    static const char of_names[] = "abcdefghijklmnopqrstuvwxyz_0123456789"
                                   "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
    struct bytebuf text = {0};
    sdb_stmt *stmt = NULL;
    bool plain;

    bytebuf_add_text(&text, "SELECT 1 AS ");
    bytebuf_add_text(&text, name);
    plain = !name[strspn(name, of_names)] &&
            sdb_stmt_prepare(e->sql, bytebuf_text(&text), text.size, &stmt, NULL) == SDB_OK;
    sdb_stmt_free(stmt);
    bytebuf_done(&text);
    if (plain)
        bytebuf_add_text(to, name);
    else
        bytebuf_add_quoted_text(to, name, '"');
}

static void add_candidate(struct expert *e, const struct column *a, const struct column *b)
{
    struct candidate *c = &e->candidates[e->count++];

    c->pair = b != NULL;
    bytebuf_add_format(&c->name, b ? "%s_%s_%s" : "%s_%s", a->table, a->name, b ? b->name : "");
    bytebuf_add_text(&c->make, "CREATE INDEX ");
    add_name(e, &c->make, bytebuf_text(&c->name));
    bytebuf_add_text(&c->make, " ON ");
    add_name(e, &c->make, a->table);
    bytebuf_add_byte(&c->make, '(');
    add_name(e, &c->make, a->name);
    if (b) bytebuf_add_text(&c->make, ", ");
    if (b) add_name(e, &c->make, b->name);
    bytebuf_add_text(&c->make, ");");
    c->there = !c->make.failed && !tool_interrupted() &&
               sdb_sql_exec(e->sql, bytebuf_text(&c->make), NULL, NULL) == SDB_OK;
}

static bool add_candidates(struct expert *e)
{
    e->candidates = calloc(e->column_count * (COLUMNS_MOST + 1) + 1, sizeof *e->candidates);
    if (!e->candidates) return false;
    for (size_t i = 0; i < e->column_count; i++) /* pairs first: of equals the planner has those */
        for (size_t k = 0; k < e->column_count; k++)
            if (k != i && strcmp(e->columns[i].table, e->columns[k].table) == 0)
                add_candidate(e, &e->columns[i], &e->columns[k]);
    for (size_t i = 0; i < e->column_count; i++) add_candidate(e, &e->columns[i], NULL);
    return true;
}

static sdb_status drop(const struct expert *e, struct candidate *c)
{
    struct bytebuf text = {0};
    sdb_status status;

    bytebuf_add_text(&text, "DROP INDEX ");
    add_name(e, &text, bytebuf_text(&c->name));
    status = text.failed ? SDB_NOMEM : sdb_sql_exec(e->sql, bytebuf_text(&text), NULL, NULL);
    bytebuf_done(&text);
    c->there = false;
    return status;
}

/* Drops those (pairs, or others) without which the plan is as good. */
static sdb_status thin_out(struct expert *e, bool pairs)
{
    int best, cost;
    sdb_status status = explain(e, &best);

    for (size_t i = e->count; i-- && status == SDB_OK && !tool_interrupted();) {
        struct candidate *c = &e->candidates[i];
        bool used;

        if (!c->there || c->pair != pairs) continue;
        used = tool_has_word(bytebuf_text(&e->plan), bytebuf_text(&c->name));
        status = drop(e, c);
        if (status != SDB_OK || !used) continue;
        status = explain(e, &cost);
        if (status != SDB_OK || cost <= best) continue;
        status = sdb_sql_exec(e->sql, bytebuf_text(&c->make), NULL, NULL);
        c->there = true;
        if (status == SDB_OK) status = explain(e, &best);
    }
    return status;
}

/* ---- the command -------------------------------------------------------------------------- */

static int report(struct expert *e)
{
    sdb_stmt *stmt;
    unsigned count = 0;
    sdb_status status;
    int done;

    for (size_t i = 0; i < e->count; i++) {
        if (!e->candidates[i].there) continue;
        (void)puts(bytebuf_text(&e->candidates[i].make));
        count++;
    }
    (void)puts(count ? "" : "(no new indexes)\n");
    status = shell_plan_prepare(e->sql, e->text, strlen(e->text), &stmt);
    done = status == SDB_OK ? shell_plan_show(e->shell, stmt)
                            : tool_fail_status(e->shell->tool, status);
    sdb_stmt_free(stmt);
    return done;
}

int shell_expert(struct shell *shell, const char *text, size_t size)
{
    struct expert e = {.shell = shell, .text = strndup(text, size)};
    sdb_status status = e.text ? make_copy(&e) : SDB_NOMEM;
    int done;

    if (status == SDB_OK && (e.no_memory || !add_candidates(&e))) status = SDB_NOMEM;
    if (status == SDB_OK) status = thin_out(&e, true);
    if (status == SDB_OK) status = thin_out(&e, false);
    if (tool_interrupted())
        done = tool_fail(shell->tool, "interrupted");
    else
        done = status == SDB_OK ? report(&e) : tool_fail_status(shell->tool, status);
    for (size_t i = 0; i < e.count; i++) {
        bytebuf_done(&e.candidates[i].name);
        bytebuf_done(&e.candidates[i].make);
    }
    for (size_t i = 0; i < e.column_count; i++) {
        free(e.columns[i].table);
        free(e.columns[i].name);
    }
    free(e.candidates);
    free(e.columns);
    free(e.text);
    bytebuf_done(&e.plan);
    sdb_sql_close(e.sql);
    (void)sdb_close(e.db);
    return done;
}
