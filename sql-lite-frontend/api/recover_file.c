/* SPDX-License-Identifier: Apache-2.0 */
/* recover_file.c: sdb_recover. It copies the keyspaces, then repairs the tables that lost data. */
#include <stdio.h>

#include "engine/base/status.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/database.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/api/recover_schema.h"
#include "sql-lite-frontend/method/kind_list.h"

struct table_repair {
    struct salvage *s;
    sdb_sql *sql;
    const char *table;
    char problem[512]; /* of the last statement, or "" */
};

static bool is_loss(const sdb_finding *finding)
{
    return finding->type == SDB_FINDING_LOST || finding->type == SDB_FINDING_UNCERTAIN;
}

/* Does an error end the recovery, and not only the repair of one table? */
static bool ends_recovery(sdb_status status)
{
    return status == SDB_NOMEM || status == SDB_IO || status == SDB_FULL || status == SDB_CANCELLED;
}

static void set_problem(struct table_repair *r, const char *text, size_t size)
{
    (void)snprintf(r->problem, sizeof r->problem, "it is still inconsistent: %.*s",
                   size < 400 ? (int)size : 400, text);
}

static int note_check_result(void *context, sdb_stmt *row)
{
    const sdb_slice text = sdb_stmt_text(row, 0);

    if (text.size != 2 || memcmp(text.data, "ok", 2) != 0)
        set_problem(context, text.data, text.size);
    return 0;
}

/* Runs SQL in which @ stands for the table. An error that concerns only it goes to r->problem. */
static sdb_status run_on_table(struct table_repair *r, const char *pattern)
{
    struct sql_text text = {.allocator = r->s->options.allocator};
    const char *statement;
    sdb_status status;

    for (const char *at = pattern; *at; at++) {
        if (*at == '@') sdb__text_name(&text, r->table);
        else sdb__text_add_bytes(&text, at, 1);
    }
    TRY(sdb__text_keep(&text, &r->s->arena, &statement));
    TRY(sdb__salvage_progress(r->s, 0));
    r->problem[0] = '\0';
    status = sdb_sql_exec_sqlite(r->sql, statement, note_check_result, r);
    if (status == SDB_OK || ends_recovery(status)) return status;
    set_problem(r, sdb_errmsg(), strlen(sdb_errmsg()));
    return SDB_OK;
}

static sdb_status repair_table(struct table_repair *r, const struct saved_entry *entries,
                               const struct saved_entry *saved)
{
    const struct data_kind *kind = sdb__kind_of_table(saved->table);

    TRY(run_on_table(r, kind->rebuild ? kind->rebuild : "REINDEX main.@"));
    if (!r->problem[0]) TRY(run_on_table(r, "PRAGMA quick_check(@)"));
    if (r->problem[0] && saved->table->spec && !kind->rebuild && !kind->is_derived) {
        const sdb_status status = sdb__recover_reload(r->s, r->sql, saved);

        if (ends_recovery(status)) return status;
        if (status != SDB_OK) set_problem(r, sdb_errmsg(), strlen(sdb_errmsg()));
        else TRY(run_on_table(r, "PRAGMA quick_check(@)"));
    }
    if (r->problem[0])
        return sdb__salvage_report(r->s, (sdb_finding){SDB_FINDING_UNCERTAIN, r->problem,
                                                       .table = r->table});
    for (size_t i = 0; i < r->s->finding_count; i++) {
        sdb_finding *f = &r->s->findings[i];
        const struct entry *owner;

        if (!f->table || sdb__name_compare(f->table, r->table) != 0) continue;
        owner = sdb__recover_owner(entries, f->keyspace);
        if (!owner || strcmp(owner->kind, "index") != 0) continue;
        f->type = SDB_FINDING_REPAIRED;
        f->message = "the index was damaged, and has been rebuilt";
    }
    return SDB_OK;
}

/* A derived table is stored with its source, so it is gone after that was reloaded. */
static sdb_status repair_derived(struct table_repair *r, const struct entry *entry)
{
    r->table = entry->name;
    TRY(run_on_table(r, "SELECT 'ok' FROM @ LIMIT 1"));
    if (!r->problem[0]) return SDB_OK;
    TRY(run_on_table(r, "DROP TABLE @"));
    TRY(sdb_sql_exec_sqlite(r->sql, entry->text, NULL, NULL));
    return sdb__salvage_report(r->s, (sdb_finding){SDB_FINDING_UNCERTAIN,
        "it was computed again from the remaining rows", .table = r->table});
}

/* Has a table lost data? With `table` NULL, has anything? */
static bool has_loss(const struct salvage *s, const char *table)
{
    for (size_t i = 0; i < s->finding_count; i++) {
        const sdb_finding *f = &s->findings[i];

        if (is_loss(f) && (!table || (f->table && sdb__name_compare(f->table, table) == 0)))
            return true;
    }
    return s->has_bad_catalog;
}

/* Runs after the tables are repaired. A maintained view must follow the rows that they lost. */
static sdb_status repair_views(struct table_repair *r, const struct saved_entry *entries)
{
    for (const struct saved_entry *done = NULL, *e; done != entries; done = e) {
        for (e = entries; e->next != done;) e = e->next; /* oldest first: one may read another */
        r->table = e->entry.name;
        if (!e->table || !e->table->materialization) continue;
        /* A check cannot tell lost rows from those that a filter now excludes (drift.h). */
        if (has_loss(r->s, NULL) && e->table->materialization == MATERIALIZED_CURRENT)
            TRY(run_on_table(r, "REINDEX main.@"));
        TRY(run_on_table(r, "PRAGMA integrity_check(@)"));
        if (has_loss(r->s, r->table) ||
            (r->problem[0] && e->table->materialization == MATERIALIZED_CURRENT))
            TRY(repair_table(r, entries, e));
    }
    return SDB_OK;
}

static sdb_status repair_tables(struct salvage *s, sdb_db *db)
{
    struct table_repair r = {.s = s};
    struct saved_entry *entries;
    sdb_status status = SDB_OK;

    TRY(sdb__recover_schema(s, db, &entries));
    if (!entries) return SDB_OK;
    TRY(sdb__recover_chunks(s, db, entries));
    for (size_t i = 0; i < s->finding_count; i++) {
        const struct entry *owner = sdb__recover_owner(entries, s->findings[i].keyspace);

        if (owner) s->findings[i].table = owner->table;
    }
    TRY(sdb_sql_open(db, NULL, &r.sql));
    status = sdb_sql_exec(r.sql, "PRAGMA foreign_keys = 0", NULL, NULL);
    for (const struct saved_entry *e = entries; e && status == SDB_OK; e = e->next) {
        r.table = e->entry.name;
        if (e->table && !e->table->is_view && has_loss(s, r.table))
            status = repair_table(&r, entries, e);
    }
    for (const struct saved_entry *e = entries; e && status == SDB_OK; e = e->next)
        if (e->table && sdb__kind_of_table(e->table)->is_derived)
            status = repair_derived(&r, &e->entry);
    if (status == SDB_OK) status = repair_views(&r, entries);
    sdb_sql_close(r.sql);
    return status;
}

static sdb_status create_empty_file(struct io *io, const char *path)
{
    struct io_file *file;

    TRY(sdb__io_open(io, path, IO_OPEN_WRITE | IO_OPEN_CREATE | IO_OPEN_NEW, &file));
    sdb__io_close(file);
    return SDB_OK;
}

static sdb_status open_part_file(struct salvage *s, struct io *io, const char *part, sdb_db **out)
{
    TRY(sdb__db_open(io, part, &s->options, out));
    sdb__log_archive_ignore(*out);
    return SDB_OK;
}

/* Names that the catalog has lost are inferred from a first copy, which a second then replaces. */
static sdb_status copy_keyspaces(struct salvage *s, struct io *io, const char *part)
{
    const size_t findings = s->finding_count;
    bool has_named = false;
    sdb_status status;
    sdb_db *db;

    TRY(sdb__salvage_copy(s, io, part));
    if (!s->has_bad_catalog) return SDB_OK;
    TRY(open_part_file(s, io, part, &db));
    status = sdb__recover_names(s, db, &has_named);
    if (status != SDB_OK) ASIDE(sdb_close(db));
    TRY(status == SDB_OK ? sdb_close(db) : status);
    if (!has_named) return SDB_OK;
    s->finding_count = findings;
    TRY(sdb__io_remove(io, part));
    TRY(create_empty_file(io, part));
    return sdb__salvage_copy(s, io, part);
}

/* Searches end quietly at their limit. That matters only if something is missing. */
static sdb_status report_search_limit(struct salvage *s)
{
    char message[160];

    if (s->trial_bytes < TRIAL_BYTES_MAX || !has_loss(s, NULL)) return SDB_OK;
    (void)snprintf(message, sizeof message, "the searches and repairs stopped at their limit of %u "
                   "GiB of work, so some of the missing data may still be in the file",
                   (unsigned)(TRIAL_BYTES_MAX >> 30));
    return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_LOST, .message = message});
}

static sdb_status fill_part_file(struct salvage *s, struct io *io, const char *part)
{
    char message[512];
    bool needs_repair;
    sdb_status status;
    sdb_db *db;

    TRY(sdb__salvage_catalog(s));
    TRY(copy_keyspaces(s, io, part));
    needs_repair = has_loss(s, NULL);
    TRY(open_part_file(s, io, part, &db));
    status = needs_repair ? SDB_OK : sdb__recover_has_bad_chunks(s, db, &needs_repair);
    if (status == SDB_OK && needs_repair) status = repair_tables(s, db);
    if (status != SDB_OK && !ends_recovery(status)) {
        (void)snprintf(message, sizeof message, "the SQL tables could not be repaired: %s",
                       sdb_errmsg());
        status = sdb__salvage_report(s, (sdb_finding){SDB_FINDING_UNCERTAIN, .message = message});
    }
    if (status == SDB_OK) status = report_search_limit(s);
    if (status == SDB_OK) return sdb_close(db);
    ASIDE(sdb_close(db));
    return status;
}

/* The rename replaces only a file that this call has created. */
static sdb_status publish_part_file(struct io *io, const char *part, const char *path)
{
    sdb_status status;

    TRY(create_empty_file(io, path));
    status = sdb__io_rename(io, part, path);
    if (status == SDB_OK) status = sdb__io_parent_sync(io, path);
    if (status != SDB_OK) ASIDE(sdb__io_remove(io, path));
    return status;
}

static sdb_status recover_into(struct salvage *s, struct io *io, const char *path)
{
    const size_t size = strlen(path) + sizeof ".part";
    char *part = sdb__arena_alloc(&s->arena, size);
    struct io_file *file;
    sdb_status status;

    if (!part) return SDB_NOMEM;
    (void)snprintf(part, size, "%s.part", path);
    if (sdb__io_open(io, path, 0, &file) == SDB_OK) {
        sdb__io_close(file);
        return FAIL(SDB_EXISTS, "%s already exists", path);
    }
    sdb__io_inherit_access(io, s->file);
    TRY(create_empty_file(io, part));
    status = fill_part_file(s, io, part);
    if (status == SDB_OK) status = publish_part_file(io, part, path);
    if (status != SDB_OK) ASIDE(sdb__io_remove(io, part));
    return status;
}

sdb_status sdb_recover(const char *path, const char *new_path, const sdb_options *options,
                       sdb_finding_fn report, sdb_progress_fn progress, void *context,
                       sdb_recover_result *out_result)
{
    struct salvage s = {.path = path, .progress = progress, .context = context};
    struct io *io = NULL;
    sdb_status status;

    if (!path || !*path || !new_path || !*new_path || strcmp(path, ":memory:") == 0 ||
        strcmp(new_path, ":memory:") == 0 || strstr(new_path, "://"))
        return FAIL(SDB_INVALID, "recovery reads a database file and writes a new local file");
    if (out_result && out_result->size < sizeof out_result->size)
        return FAIL(SDB_INVALID, "sdb_recover: set out_result->size first");
    TRY(sdb__options_fill(options, &s.options));
    s.options.flags = SDB_OPEN_NO_THREADS;
    s.options.durability = SDB_DURABILITY_NONE; /* closing the database syncs it */
    s.options.archive_folder = NULL;
    status = sdb__salvage_open(&s);
    if (status == SDB_OK) status = sdb__io_new(SDB_BACKEND_POSIX, s.options.allocator, &io);
    if (status == SDB_OK) status = recover_into(&s, io, new_path);
    for (size_t i = 0; status == SDB_OK && i < s.finding_count; i++) {
        s.result.repaired += s.findings[i].type == SDB_FINDING_REPAIRED;
        s.result.lost += s.findings[i].type == SDB_FINDING_LOST;
        s.result.uncertain += s.findings[i].type == SDB_FINDING_UNCERTAIN;
        if (report) report(context, &s.findings[i]);
    }
    if (status == SDB_OK && out_result) sdb__mem_give(out_result, &s.result, sizeof s.result);
    if (io) sdb__io_free(io);
    sdb__salvage_done(&s);
    return status;
}
