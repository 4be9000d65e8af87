/* SPDX-License-Identifier: Apache-2.0 */
/* sqlitefile_virtual.c: copies virtual tables to and from SQLite files, as vtab_copy.h plans it. */
#include "tools/formats/sqlitefile_copy.h"

#include <string.h>

#include "sql-lite-frontend/sqlite3/vtab_copy.h"
#include "tools/formats/fts5_tokens.h"
#include "tools/formats/plaintable.h"

#if HAVE_SQLITE_FILES

static int copy_step(struct copy *c, const struct vtab_step *step)
{
    struct bytebuf insert = {0};
    int done;

    if (!step->select) return STATUS_DONE;
    bytebuf_add_format(&insert, "INSERT INTO %s VALUES(?", step->into);
    for (unsigned i = 1; i < step->width; i++) bytebuf_add_text(&insert, ",?");
    bytebuf_add_byte(&insert, ')');
    done = insert.failed ? tool_fail(c->tool, "out of memory")
                         : sqlitefile_copy_query(c, step->select, bytebuf_text(&insert));
    bytebuf_done(&insert);
    return done;
}

/* The first value of a query of the source, or 0 if the query fails. */
static int64_t ask_source(const struct copy *c, const char *select)
{
    sqlite3_stmt *lite = NULL;
    sdb_stmt *stmt = NULL;
    int64_t value = 0;

    if (c->import && sqlite3_prepare_v2(c->lite, select, -1, &lite, NULL) == SQLITE_OK &&
        sqlite3_step(lite) == SQLITE_ROW)
        value = sqlite3_column_int64(lite, 0);
    if (!c->import && sdb_stmt_prepare_sqlite(c->sql, select, SDB_SQL_WHOLE, &stmt,
                                              NULL) == SDB_OK &&
        sdb_stmt_step(stmt) == SDB_OK)
        value = sdb_stmt_int(stmt, 0);
    (void)sqlite3_finalize(lite);
    sdb_stmt_free(stmt);
    return value;
}

static int fill_virtual(struct copy *c, const struct vtab_copy *vtab)
{
    const uint64_t rows = c->rows;
    int done = copy_step(c, &vtab->settings);

    c->rows = rows;
    if (!done && vtab->setup && sqlite3_exec(c->lite, vtab->setup, NULL, NULL, NULL) != SQLITE_OK)
        done = sqlitefile_fail(c);
    if (done) return done;
    if (vtab->can_rebuild && ask_source(c, vtab->can_rebuild)) {
        bytebuf_add_format(&c->last, "%s;", vtab->rebuild);
        return STATUS_DONE;
    }
    c->sends_tokens = vtab->rows_are_tokens;
    done = copy_step(c, &vtab->rows);
    c->sends_tokens = false;
    return done;
}

/* Leaves out the shadow tables. If their table is skipped, those with its only data stay. */
static void skip_shadows(const struct copy *c, const struct object *o, const struct vtab_copy *vtab)
{
    for (size_t i = 0; i < c->count; i++) {
        struct object *other = &c->objects[i];
        const enum vtab_shadow shadow =
            strcmp(other->type, "table") == 0 ? vtab_shadow_of(vtab, other->name) : SHADOW_NONE;

        if (shadow == SHADOW_DATA && o->is_skipped)
            tool_note("sdb: the rows of %s are imported as table %s", o->name, other->name);
        else if (shadow != SHADOW_NONE)
            other->is_not_stored = true;
    }
}

static int import_virtual(struct copy *c, struct object *o, const struct vtab_copy *vtab)
{
    const sdb_status status = vtab->kind == VTAB_OF_PROGRAM
                                  ? vtab_create_without_module(c->sql, vtab, o->sql)
                                  : sdb_sql_exec_sqlite(c->sql, o->sql, NULL, NULL);

    /* sdb lacks its module, its tokenizer or an option. A name that is taken is an error. */
    if (status == SDB_INVALID && !strstr(sdb_errmsg(), "already")) {
        if (sqlitefile_skip(c, o, sdb_errmsg())) return STATUS_FAILED;
    } else if (status != SDB_OK) {
        return tool_fail_status(c->tool, status);
    } else if (vtab->kind == VTAB_OF_PROGRAM) {
        tool_note("sdb: virtual table %s can be used only by a program with the module %s", o->name,
                  vtab->module);
    }
    skip_shadows(c, o, vtab);
    return o->is_skipped ? STATUS_DONE : fill_virtual(c, vtab);
}

/* FTS5 does not look its default tokenizer up by name, so it is named until the tokens are in. */
static void write_creation(struct copy *c, const struct object *o, const struct vtab_copy *vtab,
                           struct bytebuf *out)
{
    if (vtab->model) {
        tool_note("%s %s becomes %s", vtab->model->noun, o->name, vtab->model->sqlite_note);
        bytebuf_add_text(out, "CREATE TABLE ");
        bytebuf_add_quoted_text(out, o->name, '"');
        bytebuf_add_text(out, vtab->model->sqlite_columns);
        return;
    }
    bytebuf_add(out, o->sql, vtab->arguments_at);
    if (vtab->rows_are_tokens && !vtab->fts3_version && !vtab->has_tokenize_option) {
        bytebuf_add_text(out, "tokenize=unicode61, ");
        bytebuf_add_text(&c->last, "PRAGMA writable_schema=ON; UPDATE sqlite_schema SET sql = ");
        bytebuf_add_quoted_text(&c->last, o->sql, '\'');
        bytebuf_add_text(&c->last, " WHERE type = 'table' AND name = ");
        bytebuf_add_quoted_text(&c->last, o->name, '\'');
        bytebuf_add_text(&c->last, "; PRAGMA writable_schema=OFF;");
    }
    bytebuf_add_text(out, o->sql + vtab->arguments_at);
}

static int export_virtual(struct copy *c, const struct object *o, const struct vtab_copy *vtab)
{
    struct bytebuf create = {0};
    int done = STATUS_DONE;

    if (!vtab_is_builtin(vtab)) {
        plaintable_write_entry(&c->last, o->name, o->sql);
        return STATUS_DONE;
    }
    if (vtab->kind == VTAB_UNCOPYABLE) return tool_fail(c->tool, "%s: %s", o->name, sdb_errmsg());
    if (vtab->count_locales && ask_source(c, vtab->count_locales))
        return tool_fail(c->tool, "the locales in FTS5 table %s cannot be written to SQLite; "
                         "export its rows with --table", o->name);
    if (vtab->model && !vtab->model->sqlite_columns) return sqlitefile_copy_result(c, o->name);
    if (vtab->rows_are_tokens && !vtab->fts3_version && !c->can_send_tokens) {
        if (fts5_tokens_install(c->lite, &c->sends_tokens) != SQLITE_OK) return sqlitefile_fail(c);
        c->can_send_tokens = true;
    }
    write_creation(c, o, vtab, &create);
    if (create.failed)
        done = tool_fail(c->tool, "out of memory");
    else if (sqlite3_exec(c->lite, bytebuf_text(&create), NULL, NULL, NULL) != SQLITE_OK)
        done = tool_fail(c->tool, "SQLite cannot create table %s: %s", o->name,
                         sqlite3_errmsg(c->lite));
    bytebuf_done(&create);
    return done ? done : fill_virtual(c, vtab);
}

static int refuse_tokens(const struct copy *c, struct object *o, const struct vtab_copy *vtab)
{
    if (!c->import)
        return tool_fail(c->tool, "the index of FTS4 table %s cannot be rebuilt from text, so "
                         "SQLite cannot load it", o->name);
    if (sqlitefile_skip(c, o, "its index cannot be rebuilt from text, but 'sdb convert' keeps it"))
        return STATUS_FAILED;
    skip_shadows(c, o, vtab);
    return STATUS_DONE;
}

static int defer_virtual(const struct copy *c, struct object *o, const struct vtab_copy *vtab)
{
    o->is_deferred = true;
    if (c->import) skip_shadows(c, o, vtab);
    return STATUS_DONE;
}

int sqlitefile_copy_virtual(struct copy *c, struct object *o)
{
    struct vtab_copy vtab = {.schema = "main", .name = o->name, .from_sqlite = c->import,
                             .to_sqlite = !c->import, .source = c->import ? NULL : c->sql};
    const bool was_deferred = o->is_deferred;
    int done;

    if (!vtab_copy_init(&vtab, o->sql))
        done = tool_fail(c->tool, "out of memory");
    else if (vtab.cannot_copy_rows && !(vtab.can_rebuild && ask_source(c, vtab.can_rebuild)))
        done = refuse_tokens(c, o, &vtab);
    else if (vtab.kind == VTAB_TEXT_EXTERNAL && !vtab.column_count && !o->is_deferred)
        done = defer_virtual(c, o, &vtab);
    else
        done = c->import ? import_virtual(c, o, &vtab) : export_virtual(c, o, &vtab);
    vtab_copy_done(&vtab);
    c->tables += !o->is_skipped && o->is_deferred == was_deferred;
    return done;
}

#endif
