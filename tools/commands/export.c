/* SPDX-License-Identifier: Apache-2.0 */
/*
 * export.c
 *
 * Idea: one read transaction, so that an export is the database at one instant, however long it
 *   takes; the
 * file gets its name only when it is whole.
 * Invariants: I1 a target that was there is not touched without --force, and with it only replaced
 *   by a whole file. I2 what dump, jsonl and csv (without --columns) write, an import reads back
 *   byte for byte.
 * Costs: one walk (--columns all, mdb and ldb: two), memory for one entry.
 * Not here: the dump's bytes (dumpfile.h, text_dump.h), columns (columns.h).
 */
#include <stdlib.h>
#include <string.h>

#include "index/kv/core/above.h"
#include "index/kv/core/missing_objects.h"
#include "index/kv/db/content_features.h"
#include "sql-lite-frontend/api/clean_dump.h"
#include "sql-lite-frontend/api/current_names.h"
#include "tools/formats/columns.h"
#include "tools/commands/commands.h"
#include "tools/commands/data.h"
#include "tools/commands/dump_options.h"
#include "tools/common/encode.h"
#include "tools/common/escape.h"
#include "tools/common/progress.h"
#include "tools/common/query.h"
#include "tools/common/target.h"
#include "tools/formats/rows.h"
#include "tools/formats/sqlitefile.h"

#define POLL        256
#define FLUSH_BYTES ((size_t)256 << 10)

struct export
{
    char (*names)[SDB_KEYSPACE_NAME_MAX + 1]; /* of all keyspaces, if they are exported */
    uint32_t name_count;
    struct tool *tool;
    const struct args *args;
    sdb_db *db;
    sdb_txn *txn;
    const char *target;
    enum rows_format format;
    char separator;
    struct columns columns;
    struct dump_writer dump;
    struct text_dump_writer text;
    struct bytebuf *text_out; /* NULL while a text dump is only checked */
    struct clean_dump *clean;
    struct current_names current; /* of a dump of all keyspaces */
    sdb_keyspace *keyspace; /* that is walked, */
    sdb_txn *reader;        /* and in which transaction */
    struct bytebuf out; /* text on its way to the file */
    struct target to;
    struct progress progress;
    uint64_t entries, total; /* total 0: not counted */
    bool may_expire, has_settings;
    uint32_t features; /* of the file, if the dump has a keyspace that they apply to */
    bool has_expiries; /* an exported entry has one */
};

static bool has_force(const struct export *job)
{
    return args_has(job->args, OPTION_FORCE);
}

/* ---- entries ------------------------------------------------------------------------------ */

static int fail_entry(const struct export *job, sdb_slice key, const char *what)
{
    struct bytebuf text = {0};

    encode_shown(&text, key.data, key.size < 100 ? key.size : 100);
    (void)tool_fail(job->tool, "cannot export an entry: %s", what);
    tool_note("sdb: the entry's key is %s%s", bytebuf_text(&text), key.size > 100 ? "..." : "");
    bytebuf_done(&text);
    return STATUS_FAILED;
}

static void add_jsonl(struct export *job, sdb_slice key, sdb_slice value)
{
    bytebuf_add_byte(&job->out, '{');
    encode_json_member(&job->out, "key", key.data, key.size);
    bytebuf_add_byte(&job->out, ',');
    encode_json_member(&job->out, "value", value.data, value.size);
    bytebuf_add_text(&job->out, "}\n");
}

/* A value as a line of its own; newlines in JSON are white space. */
static int add_document(struct export *job, sdb_slice key, sdb_slice value)
{
    size_t from = job->out.size;
    struct json_error error;

    if (!json_check(value.size ? value.data : "", value.size, &error))
        return fail_entry(job, key, "value is not JSON, which --documents requires");
    bytebuf_add(&job->out, value.data, value.size);
    for (size_t i = from; i < job->out.size; i++)
        if (job->out.data[i] == '\n' || job->out.data[i] == '\r') job->out.data[i] = ' ';
    bytebuf_add_byte(&job->out, '\n');
    return STATUS_DONE;
}

static int add_line(struct export *job, sdb_slice key)
{
    const char *text = key.data;

    if (key.size && (memchr(text, '\n', key.size) || text[key.size - 1] == '\r'))
        return fail_entry(job, key, "key contains a line break; use the jsonl or dump format");
    bytebuf_add(&job->out, key.data, key.size);
    bytebuf_add_byte(&job->out, '\n');
    return STATUS_DONE;
}

static int add_row(struct export *job, sdb_slice key, sdb_slice value)
{
    size_t from = job->out.size;

    csv_add_cell(&job->out, job->separator, key.data, key.size);
    if (!job->columns.count && !job->columns.all) {
        bytebuf_add_byte(&job->out, job->separator);
        csv_add_cell(&job->out, job->separator, value.data, value.size);
    } else {
        const char *wrong = columns_add_cells(&job->columns, &job->out, job->separator, value);

        if (wrong) return fail_entry(job, key, wrong);
    }
    csv_end_row(&job->out, from);
    if (args_has(job->args, OPTION_GUARD)) escape_guard_row(&job->out, from, job->separator);
    return STATUS_DONE;
}

static int add_text_entry(struct export *job, sdb_slice key, sdb_slice value)
{
    const char *name = sdb_keyspace_name(job->keyspace), *problem;

    if (!job->text.entries && !dump_options_has_mdb_flags(job->args, name) &&
        text_dump_lacks_dupsort(&job->text, key, value))
        return tool_fail(job->tool, "%s starts with a tuple of a key and a value; add --mdb-flags "
                         "%s=dupsort to export duplicates, or --mdb-flags %s=none to keep the "
                         "tuples as keys", name, name, name);
    problem = text_dump_add(&job->text, job->text_out, key, value);
    if (!problem) return STATUS_DONE;
    (void)fail_entry(job, key, problem);
    tool_note("sdb: its keyspace is %s", name);
    return STATUS_FAILED;
}

static int add_entry(struct export *job, sdb_slice key, sdb_slice value)
{
    uint64_t expiry_ms = 0;
    int done = STATUS_DONE;

    if (job->may_expire && (job->format == FORMAT_DUMP || !job->has_expiries)) {
        sdb_status status = sdb_expiry_get(job->reader, job->keyspace, key, &expiry_ms);

        if (status != SDB_OK) return tool_fail_status(job->tool, status);
        if (expiry_ms) job->has_expiries = true;
    }
    switch (job->format) {
    case FORMAT_CSV:
    case FORMAT_TSV: done = add_row(job, key, value); break;
    case FORMAT_LINES: done = add_line(job, key); break;
    case FORMAT_DUMP: dump_entry(&job->dump, &job->out, key, value, expiry_ms); break;
    case FORMAT_MDB:
    case FORMAT_MDB_PRINT:
    case FORMAT_LDB: done = add_text_entry(job, key, value); break;
    default:
        if (args_has(job->args, OPTION_DOCUMENTS))
            done = add_document(job, key, value);
        else
            add_jsonl(job, key, value);
        break;
    }
    if (!done && (job->out.size >= FLUSH_BYTES || job->out.failed))
        done = target_flush(&job->to, &job->out);
    return done;
}

/* ---- the walk ----------------------------------------------------------------------------- */

typedef int (*entry_fn)(struct export *job, sdb_slice key, sdb_slice value);

/* Calls `fn` for every entry of a keyspace. */
static int walk(struct export *job, sdb_keyspace *keyspace, bool values, entry_fn fn)
{
    sdb_slice key, value = {NULL, 0};
    sdb_cursor *cursor;
    sdb_status status;
    int done = STATUS_DONE;

    job->reader = job->txn;
    job->keyspace = keyspace;
    sdb__clean_dump_redirect(job->clean, &job->reader, &job->keyspace);
    status = sdb_cursor_open(job->reader, job->keyspace, NULL, &cursor);
    if (status != SDB_OK) return tool_fail_status(job->tool, status);
    for (uint64_t count = 0; !done; count++) {
        if (count % POLL == 0) {
            if (tool_interrupted()) done = tool_fail(job->tool, "interrupted");
            progress_at(&job->progress, job->entries, job->total);
            if (done) break;
        }
        status = sdb_cursor_next(cursor, &key, values ? &value : NULL);
        if (status != SDB_OK) break;
        done = fn(job, key, value);
        job->entries++;
    }
    sdb_cursor_close(cursor);
    return !done && status < 0 ? tool_fail_status(job->tool, status) : done;
}

static int learn_columns(struct export *job, sdb_slice key, sdb_slice value)
{
    const char *wrong = columns_learn(&job->columns, value);

    return wrong ? fail_entry(job, key, wrong) : STATUS_DONE;
}

static int add_header(struct export *job)
{
    const char *name = args_text(job->args, OPTION_KEY);

    if (!name) name = "key";
    for (size_t i = 0; i < job->columns.count; i++)
        if (strcmp(job->columns.names[i], name) == 0)
            return tool_fail(job->tool,
                             "duplicate column name \"%s\"; rename the key column with --key NAME",
                             name);
    csv_add_cell(&job->out, job->separator, name, strlen(name));
    if (job->columns.count || job->columns.all) {
        columns_add_names(&job->columns, &job->out, job->separator);
    } else {
        bytebuf_add_byte(&job->out, job->separator);
        bytebuf_add_text(&job->out, "value");
    }
    bytebuf_add_byte(&job->out, '\n');
    if (args_has(job->args, OPTION_GUARD)) escape_guard_row(&job->out, 0, job->separator);
    return STATUS_DONE;
}

/* A dump has the lowest version that holds its keyspaces, so that older programs can read it. */
static int note_settings(struct export *job, const char *name)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_keyspace *keyspace;
    sdb_status status = sdb_keyspace_open(job->db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace);

    if (status == SDB_OK) status = sdb_keyspace_settings(keyspace, &options);
    if (options.engine || options.compression) job->has_settings = true;
    if (status == SDB_OK && !job->features && sdb_keyspace_is_internal(name))
        status = sdb__db_content_features(job->db, &job->features);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(job->tool, status);
}

static int begin_keyspace(struct export *job, sdb_keyspace *keyspace, const char *name)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_status status = sdb_keyspace_settings(keyspace, &options);

    if (status != SDB_OK) return tool_fail_status(job->tool, status);
    dump_keyspace(&job->dump, &job->out, name, &options);
    return STATUS_DONE;
}

static int export_one(struct export *job, const char *name)
{
    bool table = job->format == FORMAT_CSV || job->format == FORMAT_TSV;
    sdb_keyspace *keyspace;
    int done = data_keyspace(job->tool, job->db, name, &keyspace);

    if (done) return done;
    if (job->progress.terminal && sdb_count(job->txn, keyspace, NULL, &job->total) != SDB_OK)
        job->total = 0;
    if (job->columns.all) done = walk(job, keyspace, true, learn_columns);
    job->entries = 0;
    if (!done) done = target_open(&job->to, job->tool, job->target, has_force(job));
    if (done) return done;
    if (table && !args_has(job->args, OPTION_NO_HEADER)) done = add_header(job);
    if (done) return done;
    if (job->format == FORMAT_DUMP) {
        done = note_settings(job, name);
        dump_begin(&job->dump, &job->out, 1, job->may_expire, job->has_settings, job->features);
        if (!done) done = begin_keyspace(job, keyspace, name);
        if (done) return done;
    }
    done = walk(job, keyspace, job->format != FORMAT_LINES, add_entry);
    if (job->format == FORMAT_DUMP) dump_end(&job->dump, &job->out);
    return done ? done : target_flush(&job->to, &job->out);
}

/* Sync state comes last. Otherwise importing the data would be recorded as new edits. */
static int compare_for_dump(const void *a, const void *b)
{
    static const char prefix[] = "sdb/sync/";
    const int order = !strncmp(a, prefix, strlen(prefix)) - !strncmp(b, prefix, strlen(prefix));

    return order ? order : strcmp(a, b);
}

/* Sets job->names and job->name_count. */
static int list_keyspaces(struct export *job)
{
    for (uint32_t capacity = 0;; job->name_count++) {
        const uint32_t count = job->name_count;

        if (count == capacity) {
            void *more = realloc(job->names, (capacity + 64) * sizeof *job->names);

            if (!more) return tool_fail(job->tool, "out of memory");
            job->names = more;
            capacity += 64;
        }
        const sdb_status status =
            sdb_keyspace_next(job->db, count ? job->names[count - 1] : NULL, job->names[count]);

        if (status != SDB_OK) return status < 0 ? tool_fail_status(job->tool, status) : STATUS_DONE;
    }
}

/* Like list_keyspaces, but without those that dropped tables have left behind. */
static int list_current_keyspaces(struct export *job)
{
    const sdb_status status =
        sdb__current_names_read(&job->current, sdb__db_allocator(job->db), job->txn);
    const int done = status == SDB_OK ? list_keyspaces(job) : tool_fail_status(job->tool, status);
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    uint32_t kept = 0;

    for (uint32_t i = 0; i < job->name_count; i++)
        if (sdb__current_names_keyspace(&job->current, job->names[i], name))
            memmove(job->names[kept++], job->names[i], sizeof *job->names);
    job->name_count = kept;
    return done;
}

static int add_schema_entry(struct export *job, sdb_slice key, sdb_slice value)
{
    const sdb_status status = sdb__current_names_record(&job->current, key, &value);

    return status == SDB_OK ? add_entry(job, key, value) : tool_fail_status(job->tool, status);
}

/* All keyspaces, in a dump. */
static int export_all(struct export *job)
{
    int done = list_current_keyspaces(job);
    char(*names)[SDB_KEYSPACE_NAME_MAX + 1] = job->names;
    const uint32_t count = job->name_count;

    if (count) qsort(names, count, sizeof *names, compare_for_dump);
    if (!done) done = target_open(&job->to, job->tool, job->target, has_force(job));
    for (uint32_t i = 0; i < count && !done; i++) done = note_settings(job, names[i]);
    dump_begin(&job->dump, &job->out, count, job->may_expire, job->has_settings, job->features);
    for (uint32_t i = 0; i < count && !done; i++) {
        const bool is_schema = strcmp(names[i], "sql/schema") == 0;
        char name[SDB_KEYSPACE_NAME_MAX + 1];
        sdb_keyspace *keyspace;

        (void)sdb__current_names_keyspace(&job->current, names[i], name);
        done = data_keyspace(job->tool, job->db, names[i], &keyspace);
        if (!done) done = begin_keyspace(job, keyspace, name);
        if (!done) done = walk(job, keyspace, true, is_schema ? add_schema_entry : add_entry);
    }
    sdb__current_names_done(&job->current);
    free(names);
    dump_end(&job->dump, &job->out);
    return done ? done : target_flush(&job->to, &job->out);
}

static int walk_text_section(struct export *job, const char *name, bool is_named)
{
    const unsigned flags = dump_options_mdb_flags(job->args, name);
    sdb_keyspace *keyspace;
    int done = data_keyspace(job->tool, job->db, name, &keyspace);

    if (done) return done;
    if (flags & (LMDB_DUPFIXED | LMDB_INTEGERDUP | LMDB_REVERSEDUP) && !(flags & LMDB_DUPSORT))
        return tool_misuse(job->tool, "--mdb-flags dupfixed, integerdup and reversedup need "
                           "dupsort too, which keyspace '%s' lacks", name);
    text_dump_begin(&job->text, job->text_out, is_named ? name : NULL, flags);
    done = walk(job, keyspace, true, add_entry);
    text_dump_end(&job->text, job->text_out);
    return done;
}

/* One pass over a keyspace, or over all that hold a program's own entries. */
static int walk_text_dump(struct export *job, const char *keyspace)
{
    bool is_empty = true;
    int done = STATUS_DONE;

    if (keyspace) return walk_text_section(job, keyspace, args_given(job->args, "mdb-named"));
    for (uint32_t i = 0; i < job->name_count && !done; i++) {
        if (sdb_keyspace_is_internal(job->names[i])) continue;
        done = walk_text_section(job, job->names[i], true);
        is_empty = false;
    }
    if (!done && is_empty)
        return tool_fail(job->tool, "the database has no keyspaces, and mdb cannot hold tables");
    return done;
}

/* The first pass writes nothing, so a loader behind a pipe gets no part of a refused export. */
static int export_text_dump(struct export *job, const char *keyspace)
{
    int done = target_open(&job->to, job->tool, job->target, has_force(job));

    if (!done && !keyspace) done = list_keyspaces(job); /* once, for both passes */
    progress_begin(&job->progress, "checking", PROGRESS_ROWS);
    if (!done) done = walk_text_dump(job, keyspace);
    job->progress.what = "exporting";
    job->total = job->entries;
    job->entries = 0;
    job->text_out = &job->out;
    if (!done) done = walk_text_dump(job, keyspace);
    free(job->names);
    return done ? done : target_flush(&job->to, &job->out);
}

/* ---- the command -------------------------------------------------------------------------- */

int export_separator(const struct tool *tool, const struct args *args, char *separator)
{
    const char *text = args_text(args, OPTION_SEPARATOR);

    if (text && (strcmp(text, "tab") == 0 || strcmp(text, "\\t") == 0)) text = "\t";
    if (text && (strlen(text) != 1 || (unsigned char)*text > 0x7e || strchr("\"\r\n", *text)))
        return tool_misuse(tool, "--separator must be one byte (not a quote) or 'tab', got '%s'",
                           text);
    if (text) *separator = *text;
    return STATUS_DONE;
}

static int take_options(struct export *job, const char *keyspace)
{
    const struct args *args = job->args;
    const char *format = args_text(args, OPTION_FORMAT), *text = args_text(args, OPTION_SEPARATOR);
    bool table;

    if (args_has(args, OPTION_SQLITE)) {
        if (format) return tool_misuse(job->tool, "--sqlite and --format cannot be used together");
        format = "sqlite";
    }
    job->format = format ? rows_format_named(format) : rows_format_guess(job->target);
    EACH_TOOL_WITH(feature, export_table)
        if (job->format == FORMAT_NONE &&
            strcmp(transfer_format(args, job->target), (*feature)->table_format) == 0)
            return tool_misuse(job->tool, "a %s export needs --table or --query",
                               (*feature)->table_format_title);
    if (job->format == FORMAT_NONE)
        return tool_misuse(job->tool,
                           "%s '%s'; use --format csv, tsv, jsonl, lines, dump, sqlite, mdb, "
                           "mdb-print or ldb",
                           format ? "unknown format" : "cannot infer the format of",
                           format ? format : job->target);
    if (keyspace && job->format == FORMAT_SQLITE)
        return tool_misuse(job->tool,
                           "cannot export keyspace %s to an SQLite file, which holds only tables; "
                           "omit KEYSPACE", keyspace);
    if (!keyspace && job->format != FORMAT_DUMP && job->format != FORMAT_SQLITE &&
        !rows_format_is_mdb(job->format))
        return tool_misuse(job->tool,
                           "missing --table, --query or KEYSPACE; only the dump format can hold "
                           "all keyspaces, and mdb holds all but the tables");
    table = job->format == FORMAT_CSV || job->format == FORMAT_TSV;
    job->separator = job->format == FORMAT_TSV ? '\t' : ',';
    if (export_separator(job->tool, args, &job->separator)) return STATUS_MISUSED;
    if (!table && args_has(args, OPTION_GUARD))
        return tool_misuse(job->tool, "--guard applies only to csv and tsv");
    if (!table && (text || args_has(args, OPTION_KEY) || args_has(args, OPTION_NO_HEADER) ||
                   args_has(args, OPTION_COLUMNS)))
        return tool_misuse(job->tool,
                           "--separator, --key, --no-header and --columns apply only to csv and "
                           "tsv");
    if (args_any(args, "exact,exact-blobs"))
        return tool_misuse(job->tool, "--%s applies only to a table or query",
                           args_given(args, "exact") ? "exact" : "exact-blobs");
    if (job->format != FORMAT_JSONL && args_has(args, OPTION_DOCUMENTS))
        return tool_misuse(job->tool, "--documents applies only to jsonl");
    if (args_has(args, OPTION_COLUMNS) &&
        !columns_named(&job->columns, args_text(args, OPTION_COLUMNS)))
        return tool_misuse(job->tool, "--columns must be 'all' or a comma-separated list of names");
    return dump_options_for_export(job->tool, args, job->db, keyspace, job->format, &job->text);
}

static void report(const struct export *job, double seconds)
{
    if (job->to.file == stdout) return;
    if (args_has(job->args, OPTION_JSON))
        (void)printf("{\"entries\":%llu,\"seconds\":%.6f}\n", (unsigned long long)job->entries,
                     seconds);
    else
        (void)printf("exported %s %s to %s: %s, %s entries/s\n", tool_number(job->entries),
                     job->entries == 1 ? "entry" : "entries", job->target, tool_duration(seconds),
                     tool_number((uint64_t)((double)job->entries / (seconds > 0 ? seconds : 1))));
}

static void note_internal_keyspaces(const struct export *job)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    const char *noted = "";

    while (data_next_keyspace(job->db, name)) {
        const char *kind = sdb_kind_of_keyspace(name);

        if (!sdb_keyspace_is_internal(name) || strcmp(kind, noted) == 0) continue;
        kinds_note_omission(NULL, kind);
        noted = kind;
    }
}

static int note_any_row(void *out_has_row, sdb_stmt *row)
{
    (void)row;
    *(bool *)out_has_row = true;
    return 0;
}

static int require_no_tables(const struct export *job)
{
    sdb_sql *sql = NULL;
    bool has_table = false;
    sdb_status status = sdb_sql_open(job->db, NULL, &sql);

    if (status == SDB_OK)
        status = sdb_sql_exec(sql, "SELECT 1 FROM sqlite_schema WHERE type = 'table' LIMIT 1",
                              note_any_row, &has_table);
    const int done = status == SDB_OK ? STATUS_DONE : tool_fail_status(job->tool, status);

    sdb_sql_close(sql);
    if (done || !has_table) return done;
    return tool_fail(job->tool, "LMDB's format cannot hold the database's tables; use --format "
                     "dump, or add --partial to export only the keyspaces");
}

static int report_omitted(const struct export *job, const char *keyspace)
{
    sdb_status status;

    if (job->has_expiries && job->format != FORMAT_DUMP)
        kinds_note_omission(NULL, "expiry times; use --format dump to copy them");
    if (!keyspace && job->text.is_mdb) note_internal_keyspaces(job);
    if (!keyspace) return kinds_report_omitted(job->tool, job->db, SDB_COPY_LOGICAL);
    status = sdb_keyspace_omitted(job->db, keyspace, kinds_note_omission, NULL);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(job->tool, status);
}

/* A KEYSPACE operand may also be a table, if no keyspace has the name. */
static bool names_table(sdb_db *db, const char *name)
{
    sdb_keyspace *keyspace;

    return sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace) == SDB_NOTFOUND &&
           query_has_table(db, name);
}

static int is_interrupted(void *context, uint64_t done, uint64_t total)
{
    (void)context;
    (void)done;
    (void)total;
    return tool_interrupted();
}

/* The stored entries of some tables and indexes have deleted rows until they are merged. */
static int leave_out_deleted(struct export *job, const char *keyspace)
{
    if (!keyspace && rows_format_is_text_dump(job->format)) return STATUS_DONE; /* no tables */
    const sdb_status status =
        sdb__clean_dump_open(job->db, job->txn, keyspace, is_interrupted, NULL, &job->clean);

    if (status == SDB_OK) return STATUS_DONE;
    if (status == SDB_CANCELLED || status == SDB_NOMEM) return tool_fail_status(job->tool, status);
    return tool_fail(job->tool, "the export would include deleted rows: %s; the shell's .dump "
                     "writes none", status == SDB_FULL ? "TMPDIR has no room to remove them"
                                                       : sdb_errmsg());
}

static int export_entries(struct export *job, const char *keyspace)
{
    sdb_stats stats = {.size = sizeof stats};
    sdb_status status = sdb_txn_begin(job->db, SDB_TXN_READ, &job->txn);

    if (status == SDB_OK) status = sdb_stat(job->db, &stats);
    job->may_expire = stats.expiring_keyspaces > 0;
    int done =
        status == SDB_OK ? leave_out_deleted(job, keyspace) : tool_fail_status(job->tool, status);

    if (!done && rows_format_is_text_dump(job->format)) done = export_text_dump(job, keyspace);
    else if (!done) done = keyspace ? export_one(job, keyspace) : export_all(job);
    sdb__clean_dump_close(job->clean);
    sdb_txn_abort(job->txn);
    return done;
}

int export_from(struct tool *tool, sdb_db *db, const struct args *args, const char *keyspace,
                const char *target)
{
    struct export job = {.tool = tool, .args = args, .db = db, .target = target};
    const char *table = args_text(args, OPTION_TABLE);
    double seconds;
    int done;

    if (keyspace && (table || args_has(args, OPTION_QUERY)))
        return tool_misuse(tool, "give KEYSPACE, --table or --query, but only one of them");
    if (keyspace && names_table(db, keyspace)) table = keyspace;
    if (table || args_has(args, OPTION_QUERY))
        return dump_options_check(tool, args, FORMAT_NONE)
                   ? STATUS_MISUSED : export_table(tool, db, args, table, target);
    done = take_options(&job, keyspace);
    if (!done && sdb__db_require_whole(db) != SDB_OK) done = tool_fail_status(tool, SDB_INVALID);
    if (!done && !keyspace && rows_format_is_mdb(job.format) && !args_has(args, OPTION_PARTIAL))
        done = require_no_tables(&job);
    if (!done && !keyspace) done = kinds_require_whole(tool, db, args);
    job.out.limit = (size_t)16 << 30;
    if (!done && job.format == FORMAT_SQLITE) {
        done = sqlitefile_export(tool, db, target, args_has(args, OPTION_FORCE),
                                 args_has(args, OPTION_JSON));
        return done ? done : kinds_report_omitted(tool, db, SDB_COPY_SQLITE);
    }
    if (done) goto out;
    progress_begin(&job.progress, "exporting", PROGRESS_ROWS);
    done = target_close(&job.to, export_entries(&job, keyspace));
    seconds = progress_end(&job.progress);
    if (!done) report(&job, seconds);
    if (!done) done = report_omitted(&job, keyspace);
out:
    columns_done(&job.columns);
    text_dump_writer_done(&job.text);
    bytebuf_done(&job.out);
    return done;
}

int cmd_export(struct tool *tool, const struct args *args)
{
    const char *keyspace = args->count > 2 ? args->operand[1].text : NULL;
    sdb_db *db;
    int done = args_opening(tool, args);

    if (!done) done = tool_open(tool, args->operand[0].text, TOOL_READ, &db);
    if (done) return done;
    done = export_from(tool, db, args, keyspace, args->operand[args->count - 1].text);
    return tool_close(tool, db, done);
}
