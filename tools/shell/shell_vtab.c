/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_vtab.c: loads the virtual tables of a dump that the sqlite3 shell wrote.
 *
 * Such a dump does not run CREATE VIRTUAL TABLE. It inserts that text into sqlite_schema, and then
 * creates and fills the module's shadow tables. sdb refuses the INSERT, so the shell remembers the
 * definition and lets the shadow tables load as ordinary ones. Before the dump commits, it creates
 * the table, fills it from the shadow tables and drops them:
 *
 *     full text          rows from NAME_content, settings from NAME_config
 *     external content   rebuilt from its content table
 *     R*Tree             boxes decoded from NAME_node, auxiliary columns from NAME_rowid
 *     a program's module only the definition; its tables stay
 *
 * A contentless table exists only as SQLite's index segments, so it needs the SQLite file.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "sql-lite-frontend/api/stmt_meaning.h"
#include "sql-lite-frontend/sqlite3/vtab_copy.h"
#include "tools/common/bytebuf.h"
#include "tools/shell/shell.h"

struct pending_vtab {
    struct pending_vtab *next;
    char *name, *definition;
    struct vtab_copy copy;
};

static void free_pending(struct pending_vtab *table)
{
    vtab_copy_done(&table->copy);
    free(table->name);
    free(table->definition);
    free(table);
}

void shell_vtab_forget(struct shell *shell)
{
    while (shell->pending_vtabs) {
        struct pending_vtab *first = shell->pending_vtabs;

        shell->pending_vtabs = first->next;
        free_pending(first);
    }
}

/* ---- the INSERT into sqlite_schema -------------------------------------------------------- */

static char *text_of(sdb_stmt *row, unsigned column)
{
    const sdb_slice text = sdb_stmt_text(row, column);

    return strndup(text.size ? text.data : "", text.size);
}

static int check_pending(const struct shell *shell, struct pending_vtab *table)
{
    table->copy = (struct vtab_copy){.schema = "main", .name = table->name, .from_sqlite = true};
    if (!table->name || !table->definition || !vtab_copy_init(&table->copy, table->definition))
        return tool_fail(shell->tool, "out of memory");
    if (!vtab_is_definition(table->definition) || !shell->txn)
        return tool_fail(shell->tool, "table sqlite_schema may not be modified; only a virtual "
                         "table can be inserted, inside a transaction, as in a dump");
    if (table->copy.kind == VTAB_TEXT_CONTENTLESS)
        return tool_fail(shell->tool, "cannot load contentless %s table %s from a dump of "
                         "sqlite3; use 'sdb %s' on the SQLite file",
                         table->copy.fts3_version ? "FTS4" : "FTS5", table->name,
                         table->copy.fts3_version ? "convert" : "import");
    if (table->copy.kind == VTAB_UNSUPPORTED)
        return tool_fail(shell->tool, "cannot load virtual table %s: sdb has no module %s; 'sdb "
                         "import' on the SQLite file copies everything else", table->name,
                         table->copy.module);
    return STATUS_DONE;
}

int shell_vtab_defer(struct shell *shell, const char *text, const char *end, size_t *out_size)
{
    enum { NAME = 1, DEFINITION = 4 };
    const char *values = sdb__schema_insert_values(text, end);
    struct pending_vtab *table = calloc(1, sizeof *table), **last = &shell->pending_vtabs;
    sdb_stmt *row = NULL;
    sdb_status status;
    int done;

    if (!table) return tool_fail(shell->tool, "out of memory");
    status = sdb_stmt_prepare_sqlite(shell->sql, values, SDB_SQL_WHOLE, &row, out_size);
    if (status == SDB_OK) status = sdb_stmt_step(row);
    if (status == SDB_OK) {
        *out_size += (size_t)(values - text);
        table->name = text_of(row, NAME);
        table->definition = text_of(row, DEFINITION);
    }
    done = status == SDB_OK ? check_pending(shell, table) : tool_fail_status(shell->tool, status);
    sdb_stmt_free(row);
    while (*last) last = &(*last)->next;
    if (done)
        free_pending(table);
    else
        *last = table;
    return done;
}

/* ---- converting shadow tables ------------------------------------------------------------- */

static void add_shadow(struct bytebuf *to, const struct vtab_copy *copy, const char *suffix)
{
    struct bytebuf name = {0};

    bytebuf_add_format(&name, "%s_%s", copy->name, suffix);
    bytebuf_add_quoted_text(to, bytebuf_text(&name), '"');
    if (name.failed) to->failed = name.failed;
    bytebuf_done(&name);
}

static void write_full_text(struct bytebuf *to, const struct vtab_copy *copy)
{
    if (copy->settings.select)
        bytebuf_add_format(to, "INSERT INTO %s %s;", copy->settings.into, copy->settings.select);
    if (copy->kind == VTAB_TEXT_EXTERNAL) {
        bytebuf_add_format(to, "%s;", copy->rebuild);
        return;
    }
    if (copy->has_locales) {
        bytebuf_add_format(to, "INSERT INTO %s %s;", copy->rows.into, copy->rows.select);
        return;
    }
    if (copy->fts3_version) {
        bytebuf_add_format(to, "INSERT INTO %s SELECT * FROM ", copy->rows.into);
        add_shadow(to, copy, "content");
        bytebuf_add_byte(to, ';');
        return;
    }
    bytebuf_add_format(to, "INSERT INTO %s SELECT id", copy->rows.into);
    for (unsigned i = 0; i < copy->column_count; i++) bytebuf_add_format(to, ", c%u", i);
    bytebuf_add_text(to, " FROM ");
    add_shadow(to, copy, "content");
    bytebuf_add_byte(to, ';');
}

static uint64_t read_big_endian(const unsigned char *at, unsigned size)
{
    uint64_t value = 0;

    while (size--) value = value << 8 | *at++;
    return value;
}

/*
 * A node of SQLite's R*Tree is a 2-byte depth, a 2-byte count and the cells. A cell is an 8-byte id
 * and 4 bytes for each coordinate. All are big-endian.
 */
enum { NODE_HEADER = 4, CELL_ID = 8, COORDINATE = 4 };

/* sdb_rtree_coordinate(node, id, i) */
static sdb_status read_coordinate(sdb_call *call)
{
    const struct vtab_copy *copy = sdb_call_context(call);
    const size_t cell_size = CELL_ID + COORDINATE * (copy->arg_count - copy->auxiliary_count - 1);
    const sdb_slice node = sdb_arg_text(call, 0);
    const unsigned char *bytes = node.data;
    const size_t count = node.size < NODE_HEADER ? 0 : read_big_endian(bytes + 2, 2);
    const size_t offset = CELL_ID + COORDINATE * (size_t)sdb_arg_int(call, 2);
    const uint64_t id = (uint64_t)sdb_arg_int(call, 1);

    for (size_t i = 0; i < count && NODE_HEADER + (i + 1) * cell_size <= node.size; i++) {
        const unsigned char *cell = bytes + NODE_HEADER + i * cell_size;
        uint32_t bits;
        float real;

        if (read_big_endian(cell, CELL_ID) != id || offset >= cell_size) continue;
        bits = (uint32_t)read_big_endian(cell + offset, COORDINATE);
        memcpy(&real, &bits, sizeof real);
        if (strcasecmp(copy->module, "rtree_i32") == 0)
            sdb_give_int(call, (int32_t)bits);
        else
            sdb_give_real(call, (double)real);
        return SDB_OK;
    }
    return sdb_call_fail(call, SDB_INVALID, "a row of the dump's R*Tree is missing from its node");
}

static void write_rtree(struct bytebuf *to, const struct vtab_copy *copy)
{
    bytebuf_add_format(to, "INSERT INTO %s SELECT r.rowid", copy->rows.into);
    for (unsigned i = 0; i + 1 + copy->auxiliary_count < copy->arg_count; i++)
        bytebuf_add_format(to, ", sdb_rtree_coordinate(n.data, r.rowid, %u)", i);
    for (unsigned i = 0; i < copy->auxiliary_count; i++) bytebuf_add_format(to, ", r.a%u", i);
    bytebuf_add_text(to, " FROM ");
    add_shadow(to, copy, "rowid");
    bytebuf_add_text(to, " AS r LEFT JOIN ");
    add_shadow(to, copy, "node");
    bytebuf_add_text(to, " AS n USING (nodeno);");
}

static void write_drops(struct bytebuf *to, const struct vtab_copy *copy)
{
    static const char *const suffixes[] = {"data",   "idx",  "content", "docsize",
                                           "config", "node", "parent",  "rowid",
                                           "segdir", "stat", "segments"};
    struct bytebuf name = {0};

    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        bytebuf_clear(&name);
        bytebuf_add_format(&name, "%s_%s", copy->name, suffixes[i]);
        if (vtab_shadow_of(copy, bytebuf_text(&name)) == SHADOW_NONE) continue;
        bytebuf_add_text(to, "DROP TABLE IF EXISTS ");
        add_shadow(to, copy, suffixes[i]);
        bytebuf_add_byte(to, ';');
    }
    bytebuf_done(&name);
}

static sdb_status convert(sdb_sql *sql, struct pending_vtab *table)
{
    struct vtab_copy *copy = &table->copy;
    sdb_function decoder = {.size = sizeof decoder, .name = "sdb_rtree_coordinate", .args = 3,
                            .each = read_coordinate, .context = copy};
    struct bytebuf script = {0};
    sdb_status status, removed;

    if (copy->kind == VTAB_OF_PROGRAM)
        return vtab_create_without_module(sql, copy, table->definition);
    if (copy->kind == VTAB_RTREE) write_rtree(&script, copy);
    if (copy->kind >= VTAB_TEXT_STORED) write_full_text(&script, copy);
    write_drops(&script, copy);
    status = script.failed ? SDB_NOMEM : sdb_sql_define(sql, &decoder);
    if (status == SDB_OK) status = sdb_sql_exec_sqlite(sql, table->definition, NULL, NULL);
    if (status == SDB_OK) status = sdb_sql_exec_sqlite(sql, bytebuf_text(&script), NULL, NULL);
    bytebuf_done(&script);
    decoder.each = NULL;
    removed = sdb_sql_define(sql, &decoder);
    return status == SDB_OK ? removed : status;
}

/* An external-content table may read another virtual table, so it is converted last. */
int shell_vtab_finish(struct shell *shell)
{
    int done = STATUS_DONE;

    for (int is_last = 0; is_last < 2; is_last++) {
        for (struct pending_vtab *t = shell->pending_vtabs; t && !done; t = t->next) {
            if ((t->copy.kind == VTAB_TEXT_EXTERNAL) != is_last) continue;
            if (convert(shell->sql, t) != SDB_OK)
                done = tool_fail(shell->tool, "cannot load virtual table %s: %s", t->name,
                                 sdb_errmsg());
        }
    }
    shell_vtab_forget(shell);
    return done;
}
