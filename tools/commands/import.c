/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import.c
 *
 * Idea: all or nothing. The whole source is read and judged first; only when every row is good is
 *   it read again and put into one transaction. --keep-going skips bad rows, --batch N gives up
 *   the one transaction; --bulk loads past the log (sdb/load.h); all of them read the source once.
 *   With --ttl all expires at one moment, counted from when the putting begins.
 * Invariants: I1 without --batch, either every row that was reported as imported is there after the
 *   command, or none, and no keyspace that the import would have made. I2 "committed N" is written
 *   only after the commit of the first N rows returned.
 * Costs: two passes over the source; the transaction's own memory.
 * Not here: formats (rows.h).
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "engine/platform/os.h"
#include "index/kv/core/above.h"
#include "index/kv/core/turns.h"
#include "index/kv/core/txn_features.h"
#include "index/kv/recovery/db_history.h"
#include "index/model/data_kind.h"
#include "sql-lite-frontend/schema/schema_copy.h"
#include "tools/commands/commands.h"
#include "tools/commands/data.h"
#include "tools/commands/dump_options.h"
#include "tools/common/encode.h"
#include "tools/common/lifetime.h"
#include "tools/common/progress.h"
#include "tools/formats/rows.h"
#include "tools/formats/sqlitefile.h"
#include "tools/common/import_options.h"

#define POLL      256
#define BAD_SHOWN 10 /* bad rows that are named one by one */
#define COUNTED_KEYS_MAX 4000000 /* a small import does not scan more keys than these */

struct import {
    struct tool *tool;
    const struct args *args;
    sdb_db *db;
    const struct import_sink *sink; /* instead of `db` */
    const char *name;           /* of the keyspace; NULL: those of the dump */
    const char *source, *label; /* label: what messages call it */
    struct rows rows;
    struct import_feedback feedback;
    bool keep_going;
    bool assumes_mdb;   /* the source is a pipe of unknown format */
    bool restores_sql;  /* a dump may bring sql/ keyspaces without --force */
    bool has_features;  /* the file has those that the dump states */
    bool bulk;          /* a load instead of a transaction */
    uint64_t batch;     /* rows a commit; 0: one commit in all */
    uint64_t ttl_ms;    /* of --ttl; 0: for ever */
    uint64_t expiry_ms; /* what that comes to */
    uint64_t progress_fd;
    bool unheard; /* nobody reads there */
    bool unknown; /* the last commit failed so that only the next to open can tell */
    sdb_txn *txn;
    sdb_load *load;
    sdb_keyspace_options how; /* of keyspaces that are made */
    sdb_keyspace *keyspace;
    uint64_t put, committed, bad, bytes;
    uint64_t judged;       /* rows of the first pass */
    bool counts_replaced;  /* by counting the keyspace before and after */
    uint64_t keys_before, replaced;
    char **made; /* keyspaces that this import made */
    size_t made_count;
    sdb_keyspace **unused; /* were found empty, and must still be so at the next commit */
    size_t unused_count;
};

static int fail_at(const struct import *job, const char *where, const char *reason)
{
    return tool_fail(job->tool, "%s: %s%s%s", job->label, where, *where ? ": " : "", reason);
}

/* Counts a bad row and names it, unless many were named. */
static void note_bad(struct import *job)
{
    job->bad++;
    if (job->bad <= BAD_SHOWN) (void)fail_at(job, job->rows.where, job->rows.reason);
    if (job->bad == BAD_SHOWN + 1)
        tool_note("sdb: %s: further bad rows are counted but not listed", job->label);
}

/* ---- options ------------------------------------------------------------------------------ */

static int fail_unknown_format(const struct import *job)
{
    return tool_misuse(job->tool,
                       "cannot infer the format of '%s'; use --format csv, tsv, json, jsonl, "
                       "lines, dump, sqlite, mdb, ldb, hex or influx, or --table NAME to load an "
                       "SQL table", job->source);
}

static int take_format(struct import *job, struct rows_config *config)
{
    const char *text = args_text(job->args, OPTION_FORMAT);

    config->format = text ? rows_format_named(text) : rows_format_guess(job->source);
    if (text && config->format == FORMAT_NONE)
        return tool_misuse(job->tool,
                           "--format must be csv, tsv, json, jsonl, lines, dump, sqlite, mdb, "
                           "mdb-print, ldb, ldb-scan or hex, got '%s'",
                           text);
    if (!text && args_has(job->args, OPTION_SEPARATOR)) config->format = FORMAT_CSV;
    config->separator = config->format == FORMAT_TSV ? '\t' : ',';
    job->assumes_mdb = dump_options_detect(job->args, job->source, config);
    if (config->format == FORMAT_NONE) return fail_unknown_format(job);
    return dump_options_for_import(job->tool, job->args, job->name, config);
}

/*
 * Where to tell what is committed. What is open by now and was not at the start is a file of ours:
 * those are never inherited.
 */
static int take_progress(struct import *job)
{
    int flags, done = args_number(job->tool, job->args, OPTION_PROGRESS_FD, 1, &job->progress_fd);

    if (done || !args_has(job->args, OPTION_PROGRESS_FD)) return done;
    flags = fcntl((int)job->progress_fd, F_GETFD);
    if (flags >= 0 && !(flags & FD_CLOEXEC)) return STATUS_DONE;
    return tool_fail(job->tool,
                     "--progress-fd %d is not open; open it with a redirection such as %d>FILE",
                     (int)job->progress_fd, (int)job->progress_fd);
}

static int take_options(struct import *job, struct rows_config *config)
{
    const struct args *args = job->args;
    bool table, json;

    for (int id = 0; id < OPTION_TOTAL; id++)
        if (ACCEPT_TYPING >> id & 1 && args_has(args, (enum option_id)id))
            return tool_misuse(job->tool, "--%s applies only to --table",
                               args_option_name((enum option_id)id));
    if (import_options_from_args(job->tool, args, &job->feedback, &config->options) ||
        take_format(job, config) || data_keyspace_options(job->tool, args, &job->how))
        return STATUS_MISUSED;
    table = config->format == FORMAT_CSV || config->format == FORMAT_TSV;
    json = config->format == FORMAT_JSON || config->format == FORMAT_JSONL;
    job->feedback.hides_detected = true;
    config->header = !args_has(args, OPTION_NO_HEADER);
    config->key = args_text(args, OPTION_KEY);
    config->value = args_text(args, OPTION_VALUE);
    job->keep_going = args_has(args, OPTION_KEEP_GOING);
    job->bulk = args_has(args, OPTION_BULK);
    if (job->bulk && args_has(args, OPTION_BATCH))
        return tool_misuse(job->tool, "--bulk and --batch cannot be used together");
    if (job->bulk && !args_has(args, OPTION_ENGINE)) job->how.engine = SDB_ENGINE_LSM;
    if (!table && (args_has(args, OPTION_SEPARATOR) || !config->header))
        return tool_misuse(job->tool, "--separator and --no-header apply only to csv and tsv");
    if (!table && !json && (config->key || config->value))
        return tool_misuse(job->tool, "--key and --value apply only to csv, tsv, json and jsonl");
    if (json && config->value && !config->key)
        return tool_misuse(job->tool, "--value requires --key to name the key field");
    if (job->sink && (config->format == FORMAT_SQLITE || config->format == FORMAT_DUMP))
        return tool_misuse(job->tool, "a dump or an SQLite file cannot be imported through a "
                                      "server; import it into the database file");
    if (config->format == FORMAT_SQLITE)
        return job->name ? tool_misuse(job->tool,
                                       "cannot import an SQLite file into a keyspace, because it "
                                       "holds tables; omit KEYSPACE") : STATUS_DONE;
    if (job->sink && !job->name && rows_format_is_mdb(config->format))
        return job->assumes_mdb ? fail_unknown_format(job)
                                : tool_misuse(job->tool, "an import into a server needs KEYSPACE");
    if (config->format != FORMAT_DUMP && !rows_format_is_mdb(config->format) && !job->name)
        return tool_misuse(job->tool,
                           "missing KEYSPACE or --table NAME; apart from mdb, only the dump format "
                           "stores keyspace names");
    if (args_number(job->tool, args, OPTION_BATCH, 1, &job->batch) ||
        lifetime_option(job->tool, args, &job->ttl_ms))
        return STATUS_MISUSED;
    if (job->name && data_check_writable(job->tool, args, job->name)) return STATUS_FAILED;
    return take_progress(job);
}

/* ---- keyspaces ---------------------------------------------------------------------------- */

static int remember_made(struct import *job, const char *name)
{
    char **made = realloc(job->made, (job->made_count + 1) * sizeof *made);

    if (made) job->made = made;
    if (!made || !(made[job->made_count] = strdup(name)))
        return tool_fail(job->tool, "out of memory");
    job->made_count++;
    return STATUS_DONE;
}

/* Goes on with the keyspace `name`, and makes it if need be, with what the dump says of it. */
static int enter_keyspace(struct import *job, const char *name, uint64_t ttl_ms)
{
    sdb_status status = sdb_keyspace_open(job->db, name, SDB_KEYSPACE_MUST_EXIST, &job->keyspace);
    struct sdb_keyspace_options how = job->how;
    const sdb_keyspace_options *dumped = &job->rows.dump.options; /* zeros in other formats */

    if (status == SDB_NOTFOUND) {
        if (remember_made(job, name)) return STATUS_FAILED;
        if (ttl_ms) how.ttl_ms = ttl_ms;
        if (dumped->engine && !args_has(job->args, OPTION_ENGINE)) {
            how.engine = dumped->engine;
            how.filter_prefix = dumped->filter_prefix;
        }
        if (!args_has(job->args, OPTION_COMPRESSION)) {
            how.compression = dumped->compression;
            how.level = dumped->level;
        }
        status = sdb_keyspace_make(job->db, name, &how, &job->keyspace);
    }
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(job->tool, status);
}

/*
 * A dump may restore tables into a database that has none, since nothing can be overwritten there.
 * With --ttl the tables would expire, so that needs --force too.
 */
static bool may_restore_sql(const struct import *job)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "sql/";

    return !job->ttl_ms && !(data_next_keyspace(job->db, name) && data_is_sql_keyspace(name));
}

static bool count_keys(const struct import *job, uint64_t *out_count)
{
    sdb_txn *txn = NULL;
    sdb_status status = sdb_txn_begin(job->db, SDB_TXN_READ, &txn);

    if (status == SDB_OK) status = sdb_count(txn, job->keyspace, NULL, out_count);
    sdb_txn_abort(txn);
    return status == SDB_OK;
}

static int remember_unused(struct import *job)
{
    sdb_keyspace **unused = realloc(job->unused, (job->unused_count + 1) * sizeof *unused);

    if (!unused) return tool_fail(job->tool, "out of memory");
    job->unused = unused;
    unused[job->unused_count++] = job->keyspace;
    return STATUS_DONE;
}

/* The records of two databases have the same ids, so merging them would replace some. */
static int check_internal_keyspace(struct import *job, const char *name)
{
    uint64_t count = 0;

    if (strcmp(name, "sql/schema") == 0 && !job->tool->force_sql &&
        !args_has(job->args, OPTION_FORCE))
        return remember_unused(job);
    if (!sdb_keyspace_is_internal(name) || data_is_sql_keyspace(name) ||
        args_has(job->args, OPTION_FORCE))
        return STATUS_DONE;
    if (job->ttl_ms)
        return tool_fail(job->tool, "--ttl would also expire the %s in the dump; omit it, or add "
                         "--force", sdb_kind_of_keyspace(name));
    if (!count_keys(job, &count)) return tool_fail(job->tool, "%s", sdb_errmsg());
    if (!count) return remember_unused(job);
    return tool_fail(job->tool, "the dump would overwrite the %s of this database; import it into "
                     "a new one, or add --force", sdb_kind_of_keyspace(name));
}

static int enter_dumped_keyspace(struct import *job, const struct row *row)
{
    if (!job->restores_sql && data_check_writable(job->tool, job->args, row->keyspace)) {
        tool_note("sdb: without --force, a dump restores tables only into a database that has "
                  "none, and not with --ttl");
        return STATUS_FAILED;
    }
    if (job->rows.text.databases && data_check_local(job->tool, job->db, row->keyspace))
        return STATUS_FAILED;
    if (enter_keyspace(job, row->keyspace, row->ttl_ms)) return STATUS_FAILED;
    return check_internal_keyspace(job, row->keyspace);
}

/* Drops the keyspaces that a failed import has created, unless others have written to them. */
static void drop_made(struct import *job)
{
    for (size_t i = 0; i < job->made_count; i++) {
        sdb_keyspace *keyspace;
        sdb_status status =
            sdb_keyspace_open(job->db, job->made[i], SDB_KEYSPACE_MUST_EXIST, &keyspace);

        if (status == SDB_OK) status = sdb__kind_drop_if_empty(job->db, keyspace);
        if (status < 0) (void)tool_fail_status(job->tool, status);
    }
}

/* The puts are blind, so replaced keys show only in the number of keys. */
static void begin_counting(struct import *job)
{
    uint64_t about = 0;

    if (job->rows.config.format == FORMAT_DUMP || !job->name) return;
    job->counts_replaced = sdb_count_approx(job->keyspace, NULL, &about) == SDB_OK &&
                           (about <= COUNTED_KEYS_MAX || about / 10 <= job->judged) &&
                           count_keys(job, &job->keys_before);
}

static void end_counting(struct import *job)
{
    uint64_t keys = 0;

    /* A bulk load refuses a repeated key. */
    if (!job->counts_replaced || (job->bulk && !job->keys_before)) return;
    job->counts_replaced = count_keys(job, &keys) && keys >= job->keys_before &&
                           keys - job->keys_before <= job->put &&
                           (!job->ttl_ms || lifetime_end(1) < job->expiry_ms);
    if (job->counts_replaced) job->replaced = job->put - (keys - job->keys_before);
}

/* ---- the two passes ----------------------------------------------------------------------- */

static int interrupted(const struct import *job)
{
    if (!job->batch) return tool_fail(job->tool, "interrupted; nothing was imported");
    return tool_fail(job->tool, "interrupted; the first %s rows are committed",
                     tool_number(job->committed));
}

/* The library's reader reports the progress of the other formats. */
static void show_dump_progress(struct import *job)
{
    if (job->rows.config.format == FORMAT_DUMP)
        progress_at(&job->feedback.progress, source_position(&job->rows.source),
                    job->rows.source.size);
}

/* What a keyspace record of a dump means for this import. */
static int check_dump(struct import *job)
{
    if (job->name && job->rows.dump.keyspaces > 1)
        return tool_fail(job->tool,
                         "%s: the dump contains %s keyspaces; omit KEYSPACE to import them all",
                         job->label, tool_number(job->rows.dump.keyspaces));
    if (job->bulk && (job->rows.dump.keyspaces > 1 || job->rows.text.databases > 1))
        return tool_fail(job->tool,
                         "%s: the dump contains several keyspaces, but --bulk loads only one; omit "
                         "--bulk",
                         job->label);
    return STATUS_DONE;
}

/* Reads the whole source and judges it. */
static int judge(struct import *job)
{
    enum rows_answer answer;
    struct row row;

    progress_begin(&job->feedback.progress, "reading", PROGRESS_BYTES);
    while ((answer = rows_next(&job->rows, &row)) != ROWS_END && answer != ROWS_FATAL) {
        if (answer == ROWS_KEYSPACE && check_dump(job)) return STATUS_FAILED;
        if (answer == ROWS_BAD) note_bad(job);
        if (++job->judged % POLL) continue;
        if (tool_interrupted()) return interrupted(job);
        show_dump_progress(job);
    }
    (void)progress_end(&job->feedback.progress);
    if (tool_interrupted()) return interrupted(job);
    if (answer == ROWS_FATAL) (void)fail_at(job, job->rows.where, job->rows.reason);
    if (answer == ROWS_FATAL || job->bad)
        return tool_fail(job->tool, "nothing was imported%s",
                         job->bad ? "; --keep-going skips bad rows" : "");
    if (!rows_rewind(&job->rows)) return fail_at(job, "", job->rows.reason);
    return STATUS_DONE;
}

/*
 * The import's batch cannot conflict, so the keyspaces are tested again under the write lock. A
 * claim would also stop handles that ignore that lock, but its snapshot would make the commit keep
 * a version of every key.
 */
static sdb_status confirm_unused(sdb_txn *txn, void *context)
{
    const struct import *job = context;

    for (size_t i = 0; i < job->unused_count; i++) {
        const sdb_status status = sdb__kind_has_entries(txn, job->unused[i]);

        if (status == SDB_OK)
            return FAIL(SDB_EXISTS, "the dump would overwrite what another writer has put in %s "
                        "meanwhile; import it into a new database, or add --force",
                        sdb_keyspace_name(job->unused[i]));
        if (status != SDB_END) return status;
    }
    return SDB_OK;
}

static int commit(struct import *job)
{
    sdb_status status = SDB_OK;
    bool has_turn = false;

    if (job->sink && job->sink->commit(job->sink->context, &job->unknown)) return STATUS_FAILED;
    if (job->txn && job->unused_count) {
        status = sdb__turn_begin(job->db, &has_turn);
        if (status == SDB_OK) status = sdb_txn_run(job->db, SDB_TXN_READ, confirm_unused, job, 0);
    }
    job->unused_count = 0;
    if (status != SDB_OK) sdb_txn_abort(job->txn);
    else if (job->txn) status = sdb_txn_commit(job->txn);
    sdb__turn_end(job->db, &has_turn);
    if (job->load) status = sdb_load_commit(job->load);
    job->load = NULL;
    job->txn = NULL;
    job->unknown = status == SDB_IO;
    if (status != SDB_OK) return tool_fail_status(job->tool, status);
    job->committed = job->put;
    if (job->progress_fd && !job->unheard &&
        dprintf((int)job->progress_fd, "committed %llu\n",
                (unsigned long long)job->committed) < 0) {
        (void)tool_fail(job->tool,
                        "cannot write to --progress-fd %d; the import continues without progress "
                        "reports",
                        (int)job->progress_fd);
        job->unheard = true;
    }
    return STATUS_DONE;
}

/* Puts a row, or loads it. */
static sdb_status add_row(struct import *job, const struct row *row)
{
    bool told = args_has(job->args, OPTION_TTL), expires = told || row->has_expiry;
    uint64_t expiry_ms = told ? job->expiry_ms : row->expiry_ms;
    sdb_status status = SDB_OK;

    if (job->bulk && !job->load) status = sdb_load_begin(job->keyspace, &job->load);
    if (!job->bulk && !job->txn) status = sdb_txn_begin(job->db, SDB_TXN_BATCH, &job->txn);
    if (status != SDB_OK) return status;
    if (job->bulk)
        return expires ? sdb_load_put_expiring(job->load, row->key, row->value, expiry_ms)
                       : sdb_load_put(job->load, row->key, row->value);
    return expires ? sdb_put_expiring(job->txn, job->keyspace, row->key, row->value, expiry_ms)
                   : sdb_put(job->txn, job->keyspace, row->key, row->value);
}

/* Marks the file for an entry of a dump, so that a release that would misread it refuses it. */
static sdb_status need_features(struct import *job, const struct row *row)
{
    const struct dump_reader *dump = &job->rows.dump;
    const char *name = job->name ? job->name : row->keyspace;
    uint32_t features = dump->features;

    if (!row->keyspace || job->has_features || !sdb_keyspace_is_internal(name)) return SDB_OK;
    job->has_features = dump->has_features;
    if (!dump->has_features)
        TRY(sdb__schema_record_features(job->db, name, row->key, row->value, &features));
    if (job->bulk || job->sink) return sdb__db_need_feature(job->db, features);
    if (!job->txn) TRY(sdb_txn_begin(job->db, SDB_TXN_BATCH, &job->txn));
    return sdb__txn_need_feature(job->txn, features);
}

static int put_row(struct import *job, const struct row *row)
{
    const uint64_t *expiry_ms = args_has(job->args, OPTION_TTL) ? &job->expiry_ms : NULL;
    sdb_status status = need_features(job, row);

    if (status != SDB_OK) return tool_fail_status(job->tool, status);
    if (!job->sink) status = add_row(job, row);
    if (job->sink && job->sink->put(job->sink->context, row->key, row->value, expiry_ms))
        return STATUS_FAILED;
    if (status == SDB_OK) {
        job->put++;
        job->bytes += row->key.size + row->value.size;
        return job->batch && job->put % job->batch == 0 ? commit(job) : STATUS_DONE;
    }
    (void)tool_fail_status(job->tool, status);
    if (job->bulk)
        tool_note("sdb: omit --bulk to import rows in any order");
    else if (!job->batch && (status == SDB_LIMIT || status == SDB_NOMEM))
        tool_note("sdb: use --batch N to import in smaller transactions, which need less memory");
    return STATUS_FAILED;
}

static int prepare_database(struct import *job)
{
    const bool is_dump = job->rows.config.format == FORMAT_DUMP;
    int done = job->name ? data_check_local(job->tool, job->db, job->name) : STATUS_DONE;

    if (is_dump && !job->name) sdb__history_end_if_unused(job->db); /* this is a restore */
    if (!done && job->name && !is_dump) done = enter_keyspace(job, job->name, 0);
    if (!done) begin_counting(job);
    job->restores_sql = may_restore_sql(job);
    return done;
}

/* Reads the source and puts its rows. */
static int load(struct import *job)
{
    enum rows_answer answer;
    struct row row;
    int done = job->sink ? STATUS_DONE : prepare_database(job);

    job->expiry_ms = lifetime_end(job->ttl_ms);
    progress_begin(&job->feedback.progress, "importing", PROGRESS_BYTES);
    for (uint64_t count = 1; !done; count++) {
        answer = rows_next(&job->rows, &row);
        if (answer == ROWS_END) break;
        if (answer == ROWS_FATAL && tool_interrupted()) return interrupted(job);
        if (answer == ROWS_FATAL) return fail_at(job, job->rows.where, job->rows.reason);
        if (answer == ROWS_BAD && !job->keep_going)
            return fail_at(job, job->rows.where, job->rows.reason);
        if (answer == ROWS_BAD) note_bad(job);
        if (answer == ROWS_ROW) done = put_row(job, &row);
        if (answer == ROWS_KEYSPACE) done = check_dump(job);
        if (answer == ROWS_KEYSPACE && !done)
            done = job->name ? enter_keyspace(job, job->name, row.ttl_ms)
                             : enter_dumped_keyspace(job, &row);
        if (count % POLL) continue;
        if (!done && tool_interrupted()) return interrupted(job);
        show_dump_progress(job);
    }
    if (!done && job->db && job->name && !job->keyspace) done = enter_keyspace(job, job->name, 0);
    if (!done && !job->batch) progress_last(&job->feedback.progress, "committing");
    if (!done) done = commit(job);
    if (!done) end_counting(job);
    return done;
}

static void report(const struct import *job, double seconds)
{
    const char *into = job->name ? job->name : "the dump's keyspaces";
    struct bytebuf text = {0};

    if (args_has(job->args, OPTION_JSON)) {
        bytebuf_add_byte(&text, '{');
        if (job->name) {
            encode_json_member(&text, "keyspace", job->name, strlen(job->name));
            bytebuf_add_byte(&text, ',');
        }
        bytebuf_add_format(&text, "\"rows\":%llu,\"skipped\":%llu,\"bytes\":%llu,\"seconds\":%.6f",
                           (unsigned long long)job->put, (unsigned long long)job->bad,
                           (unsigned long long)job->bytes, seconds);
        if (job->counts_replaced)
            bytebuf_add_format(&text, ",\"replaced\":%llu", (unsigned long long)job->replaced);
        if (!job->sink)
            bytebuf_add_format(&text, ",\"created\":%s", job->made_count ? "true" : "false");
        bytebuf_add_byte(&text, '}');
    } else {
        bytebuf_add_format(&text, "imported %s row%s into %s: %s, %s rows/s", tool_number(job->put),
                           job->put == 1 ? "" : "s", into, tool_duration(seconds),
                           tool_number((uint64_t)((double)job->put / (seconds > 0 ? seconds : 1))));
        if (job->made_count && job->rows.config.format != FORMAT_DUMP &&
            !rows_format_is_text_dump(job->rows.config.format))
            bytebuf_add_text(&text, "; created a keyspace (for an SQL table, use --table)");
        if (job->replaced)
            bytebuf_add_format(&text, "; %s key%s replaced", tool_number(job->replaced),
                               job->replaced == 1 ? "" : "s");
        if (!job->counts_replaced && job->rows.config.format != FORMAT_DUMP && job->name)
            bytebuf_add_text(&text, "; keys may have been replaced (not counted)");
        if (job->bad)
            bytebuf_add_format(&text, "; %s bad row%s skipped", tool_number(job->bad),
                               job->bad == 1 ? "" : "s");
    }
    (void)printf("%s\n", bytebuf_text(&text));
    bytebuf_done(&text);
}

/* Undoes what a failed import began, and says where it stands. */
static void give_up(struct import *job)
{
    sdb_txn_abort(job->txn);
    sdb_load_abort(job->load);
    job->txn = NULL;
    job->load = NULL;
    if (job->unknown) {
        (void)tool_fail(job->tool,
                        "the last rows may or may not be committed; reopen the database to check");
        return;
    }
    if (!job->batch) drop_made(job);
    if (tool_interrupted()) return;
    if (job->batch)
        (void)tool_fail(job->tool, "the first %s rows are committed", tool_number(job->committed));
    else
        (void)tool_fail(job->tool, "nothing was imported");
}

static int import_keyspaces(struct tool *tool, sdb_db **db, const struct import_sink *sink,
                            const struct args *args, const char *keyspace, const char *source)
{
    struct import *job = calloc(1, sizeof *job);
    struct rows_config config = {0};
    double begun = tool_seconds();
    bool twice;
    int done;

    if (!job) return tool_fail(tool, "out of memory");
    job->tool = tool;
    job->args = args;
    job->sink = sink;
    job->name = keyspace;
    job->source = source;
    job->label = strcmp(source, "-") == 0 ? "standard input" : source;
    done = take_options(job, &config);
    if (!done && config.format == FORMAT_SQLITE) {
        done = sqlitefile_import(tool, db, source, job->keep_going, args_has(args, OPTION_JSON));
        goto out;
    }
    if (done) goto out;
    twice = !job->batch && !job->keep_going && !job->bulk;
    if (!rows_open(&job->rows, source, &config, twice)) done = fail_at(job, "", job->rows.reason);
    if (!done && job->assumes_mdb && !(job->rows.input && rows_input_is_mdb(job->rows.input)))
        done = tool_interrupted() ? interrupted(job) : fail_unknown_format(job);
    if (!done && twice) done = judge(job);
    if (!done && !*db && !sink) done = tool_open(tool, tool->path, TOOL_MAKE, db);
    job->db = *db;
    if (!done) {
        done = load(job);
        if (done) give_up(job);
    }
    (void)progress_end(&job->feedback.progress);
    if (!done) report(job, tool_seconds() - begun);
    if (!done && job->unheard) done = STATUS_FAILED;
    rows_close(&job->rows);
out:
    for (size_t i = 0; i < job->made_count; i++) free(job->made[i]);
    free(job->made);
    free(job->unused);
    free(job);
    return done;
}

int import_into_sink(struct tool *tool, const struct import_sink *sink, const struct args *args,
                     const char *keyspace, const char *source)
{
    return import_keyspaces(tool, &(sdb_db *){NULL}, sink, args, keyspace, source);
}

int import_into(struct tool *tool, sdb_db **db, const struct args *args, const char *keyspace,
                const char *source)
{
    if (!args_has(args, OPTION_TABLE))
        return import_keyspaces(tool, db, NULL, args, keyspace, source);
    if (keyspace) return tool_misuse(tool, "give either KEYSPACE or --table NAME, not both");
    if (dump_options_check(tool, args, FORMAT_NONE)) return STATUS_MISUSED;
    EACH_TOOL_WITH(feature, import_table) return (*feature)->import_table(tool, db, args, source);
    return features_require(tool, "import:", "table", "import --table");
}

/* `sdb import app.sqlite`: the name of a new database beside it. */
static int name_after(const struct tool *tool, const struct args *args, struct bytebuf *out_path)
{
    const char *source = args->operand[0].text, *format = args_text(args, OPTION_FORMAT);
    const char *dot = strrchr(source + os_name_offset(source), '.');

    if ((format ? rows_format_named(format) : rows_format_guess(source)) != FORMAT_SQLITE ||
        args_has(args, OPTION_TABLE))
        return tool_misuse(tool,
                           "import requires FILE [KEYSPACE] SOURCE; FILE is optional only if "
                           "SOURCE is an SQLite file");
    bytebuf_add(out_path, source, dot ? (size_t)(dot - source) : strlen(source));
    bytebuf_add_text(out_path, ".sdb");
    if (out_path->failed) return tool_fail(tool, "out of memory");
    if (access(bytebuf_text(out_path), F_OK) != 0) return STATUS_DONE;
    return tool_fail(tool, "%s already exists; to import into it, name it before %s",
                     bytebuf_text(out_path), source);
}

int cmd_import(struct tool *tool, const struct args *args)
{
    const char *keyspace = args->count > 2 ? args->operand[1].text : NULL;
    sdb_db *db = NULL; /* opened when the source was found good: a bad one makes no database */
    struct bytebuf path = {0};
    int done = args_opening(tool, args);

    if (!done && args->count == 1) done = name_after(tool, args, &path);
    tool->path = args->count == 1 ? bytebuf_text(&path) : args->operand[0].text;
    if (!done) done = import_into(tool, &db, args, keyspace, args->operand[args->count - 1].text);
    done = tool_close(tool, db, done);
    if (!done && args->count == 1) tool_note("sdb: the new database is %s", tool->path);
    tool->path = NULL;
    bytebuf_done(&path);
    return done;
}
