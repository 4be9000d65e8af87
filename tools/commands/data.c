/* SPDX-License-Identifier: Apache-2.0 */
/*
 * data.c
 *
 * Idea: a view is a range, a direction and a form; printing and counting walk it with one cursor.
 * Invariants: I1 the cursor is closed on every path. I2 an interrupt is seen within POLL entries.
 * Costs: memory for one entry (in hex or base64: for its text too).
 * Not here: where the words of a view come from (cmd_kv.c, shell_data.c).
 */
#include "tools/commands/data.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "tools/common/encode.h"

#define POLL 256

const struct render_column data_columns[2] = {{"key", false}, {"value", false}};

bool data_next_keyspace(sdb_db *db, char name[SDB_KEYSPACE_NAME_MAX + 1])
{
    char after[SDB_KEYSPACE_NAME_MAX + 1];

    memcpy(after, name, strlen(name) + 1);
    return sdb_keyspace_next(db, *after ? after : NULL, name) == SDB_OK;
}

/* A keyspace whose name is like `name`, copied into `out`; false if none is near. */
static bool nearest_keyspace(sdb_db *db, const char *name, char out[SDB_KEYSPACE_NAME_MAX + 1])
{
    const char *names[2] = {out, NULL};

    out[0] = '\0';
    while (data_next_keyspace(db, out))
        if (tool_nearest(name, names)) return true;
    return false;
}

static sdb_keyspace *find_keyspace(sdb_db *db, const char *name)
{
    sdb_keyspace *found;

    return sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &found) == SDB_OK ? found : NULL;
}

int data_check_local(const struct tool *tool, sdb_db *db, const char *name)
{
    char text[sizeof "sdb/leaderless/" + SDB_KEYSPACE_NAME_MAX], value[1];
    sdb_keyspace *shards = find_keyspace(db, "sdb/shards");
    bool is_leaderless, is_sharded;
    size_t size;

    (void)snprintf(text, sizeof text, "sdb/leaderless/%s", name);
    is_leaderless = find_keyspace(db, text) != NULL;
    (void)snprintf(text, sizeof text, "name/%s", name);
    is_sharded = shards && sdb_get_copy(shards, (sdb_slice){text, strlen(text)}, value,
                                        sizeof value, &size) == SDB_OK;
    if ((is_leaderless || is_sharded) && find_keyspace(db, name))
        tool_note("sdb: warning: using this file's own keyspace %s, not the %s one of that name",
                  name, is_sharded ? "sharded" : "leaderless");
    else if (is_leaderless)
        return tool_fail(tool, "the keyspace %s is leaderless, and needs a quorum of servers; use "
                         "the HTTP routes /v1/leaderless", name);
    return STATUS_DONE;
}

int data_keyspace(const struct tool *tool, sdb_db *db, const char *name,
                  sdb_keyspace **out_keyspace)
{
    char meant[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_status status;

    if (data_check_local(tool, db, name)) return STATUS_FAILED;
    status = sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, out_keyspace);
    if (status == SDB_OK) return STATUS_DONE;
    if (status != SDB_NOTFOUND) return tool_fail_status(tool, status);
    if (nearest_keyspace(db, name, meant))
        return tool_fail(tool, "no such keyspace: %s; did you mean '%s'?", name, meant);
    return tool_fail(tool, "no such keyspace: %s", name);
}

bool data_is_sql_keyspace(const char *name)
{
    return strncmp(name, "sql/", 4) == 0;
}

int data_check_writable(const struct tool *tool, const struct args *args, const char *name)
{
    if (!data_is_sql_keyspace(name) || tool->force_sql || args_has(args, OPTION_FORCE))
        return STATUS_DONE;
    return tool_fail(tool, "keyspace '%s' belongs to SQL, and changing it directly can destroy "
                     "tables; use SQL statements, or add --force", name);
}

static const char *const engines[] = {"btree", "lsm", "lsm-leveled", "lsm-tiered", NULL};

const char *data_engine(sdb_engine engine)
{
    return engines[engine];
}

/* The value of --engine: a name, and for LSM trees perhaps how much of keys filters know. */
static int engine_option(const struct tool *tool, const struct args *args,
                         sdb_keyspace_options *options)
{
    const char *text = args_text(args, OPTION_ENGINE);
    size_t size = text ? strcspn(text, ":") : 0;
    unsigned long prefix = 0;
    char *end = NULL;

    if (!text) return STATUS_DONE;
    if (text[size]) prefix = strtoul(text + size + 1, &end, 10);
    for (int i = 0; engines[i]; i++) {
        if (strlen(engines[i]) != size || memcmp(text, engines[i], size) != 0) continue;
        if (text[size] && (!i || *end || prefix < 1 || prefix > SDB_FILTER_PREFIX_MAX)) break;
        options->engine = (sdb_engine)i;
        options->filter_prefix = (unsigned)prefix;
        return STATUS_DONE;
    }
    return tool_misuse(tool,
                       "--engine: unknown engine '%s'; use btree, lsm, lsm-leveled or lsm-tiered "
                       "(LSM engines accept :N, a prefix length from 1 to %u)",
                       text, SDB_FILTER_PREFIX_MAX);
}

int data_keyspace_options(const struct tool *tool, const struct args *args,
                          sdb_keyspace_options *out_options)
{
    const char *text = args_text(args, OPTION_COMPRESSION);
    unsigned long level = 0;
    char *end = NULL;

    *out_options = SDB_KEYSPACE_OPTIONS_INIT;
    if (engine_option(tool, args, out_options)) return STATUS_MISUSED;
    if (!text || strcmp(text, "none") == 0) return STATUS_DONE;
    if (strcmp(text, "lz4") == 0) {
        out_options->compression = SDB_COMPRESSION_LZ4;
        return STATUS_DONE;
    }
    if (strncmp(text, "zstd:", 5) == 0) level = strtoul(text + 5, &end, 10);
    if (strcmp(text, "zstd") != 0 &&
        (!end || *end || level < 1 || level > SDB_COMPRESSION_LEVEL_MAX))
        return tool_misuse(tool,
                           "--compression: unknown method '%s'; use none, lz4, zstd, or zstd:1 to "
                           "zstd:%u",
                           text, SDB_COMPRESSION_LEVEL_MAX);
    out_options->compression = SDB_COMPRESSION_ZSTD;
    out_options->level = (unsigned)level;
    return STATUS_DONE;
}

const char *data_compression(const sdb_keyspace_stats *stats)
{
    static char text[32];

    if (stats->compression == SDB_COMPRESSION_LZ4) return "lz4";
    if (stats->compression != SDB_COMPRESSION_ZSTD) return "none";
    (void)snprintf(text, sizeof text, "zstd:%u", stats->level);
    return text;
}

int data_not_found(const struct tool *tool, enum data_form form, sdb_slice key,
                   const char *keyspace)
{
    struct bytebuf text = {0}, tuple = {0};
    bool cut;

    if (form == DATA_TUPLE) {
        data_encode(&tuple, form, key);
        key = (sdb_slice){bytebuf_text(&tuple), tuple.size};
    }
    cut = key.size > 100;
    encode_shown(&text, key.data, cut ? 100 : key.size);
    (void)tool_fail(tool, "no such key: %s%s in keyspace '%s'",
                    bytebuf_text(&text), cut ? "..." : "",
                    keyspace);
    bytebuf_done(&text);
    bytebuf_done(&tuple);
    return STATUS_FAILED;
}

bool data_row(struct render *render, struct data_forms forms, struct bytebuf *text, sdb_slice key,
              sdb_slice value)
{
    sdb_slice cells[2] = {key, value};
    size_t key_size;

    if (forms.key != DATA_PLAIN || forms.value != DATA_PLAIN) {
        bytebuf_clear(text);
        data_encode(text, forms.key, key);
        key_size = text->size;
        if (render->column_count > 1) data_encode(text, forms.value, value);
        if (text->failed) return false;
        cells[0] = (sdb_slice){bytebuf_text(text), key_size};
        cells[1] = (sdb_slice){bytebuf_text(text) + key_size, text->size - key_size};
    }
    return render_row(render, cells);
}

int data_scan(const struct tool *tool, sdb_txn *txn, sdb_keyspace *keyspace,
              const struct data_view *view, FILE *out)
{
    struct bytebuf text = {.limit = (size_t)8 << 30};
    struct render render;
    sdb_cursor *cursor;
    sdb_slice key, value = {NULL, 0};
    sdb_status status = sdb_cursor_open(txn, keyspace, &view->range, &cursor);
    bool fine = true;

    if (status != SDB_OK) return tool_fail_status(tool, status);
    render_begin(&render, view->mode, data_columns, view->keys_only ? 1 : 2, "entry/entries", out);
    while (fine && !(view->limited && render.rows >= view->limit)) {
        sdb_slice *want = view->keys_only ? NULL : &value;

        if (render.rows % POLL == 0 && tool_interrupted()) break;
        status = view->reverse ? sdb_cursor_prev(cursor, &key, want)
                               : sdb_cursor_next(cursor, &key, want);
        if (status != SDB_OK) break;
        fine = data_row(&render, view->forms, &text, key, value);
    }
    sdb_cursor_close(cursor);
    bytebuf_done(&text);
    fine = render_end(&render, tool_interrupted()) && fine;
    if (status < 0) return tool_fail_status(tool, status);
    if (tool_interrupted()) return STATUS_FAILED;
    if (!fine && !ferror(out)) return tool_fail(tool, "out of memory");
    return fine ? STATUS_DONE : STATUS_FAILED;
}

int data_count(const struct tool *tool, sdb_txn *txn, sdb_keyspace *keyspace,
               const struct data_view *view, uint64_t *out_count)
{
    sdb_cursor *cursor;
    sdb_slice key;
    uint64_t count = 0;
    sdb_status status = sdb_cursor_open(txn, keyspace, &view->range, &cursor);

    if (status != SDB_OK) return tool_fail_status(tool, status);
    while (!(count % POLL == 0 && tool_interrupted())) {
        status = sdb_cursor_next(cursor, &key, NULL);
        if (status != SDB_OK) break;
        count++;
    }
    sdb_cursor_close(cursor);
    if (status < 0) return tool_fail_status(tool, status);
    if (status != SDB_END) return STATUS_FAILED;
    *out_count = count;
    return STATUS_DONE;
}

/* Reads a number in decimal as the 8 bytes of an operand. */
static bool number_operand(sdb_slice text, uint8_t out[8])
{
    char room[32], *end;
    long long number;

    if (text.size == 0 || text.size >= sizeof room) return false;
    memcpy(room, text.data, text.size);
    room[text.size] = 0;
    errno = 0;
    number = strtoll(room, &end, 10);
    if (errno || end != room + text.size || (*room != '-' && (*room < '0' || *room > '9')))
        return false;
    for (int i = 0; i < 8; i++) out[i] = (uint8_t)((unsigned long long)number >> 8 * i);
    return true;
}

unsigned data_merge_operator(const struct tool *tool, const char *name)
{
    static const char *const names[] = {[SDB_MERGE_ADD] = "add", [SDB_MERGE_APPEND] = "append",
                                        [SDB_MERGE_MAX] = "max", [SDB_MERGE_MIN] = "min",
                                        [SDB_MERGE_UNION] = "union"};

    for (unsigned number = SDB_MERGE_ADD; number <= SDB_MERGE_UNION; number++)
        if (ascii_casecmp(name, names[number]) == 0) return number;
    (void)tool_misuse(tool, "unknown merge operator '%s'; use add, append, max, min or union",
                      name);
    return 0;
}

int data_merge(const struct tool *tool, sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
               const char *merge_operator, sdb_slice operand, bool as_text)
{
    struct bytebuf set = {.limit = (size_t)SDB_VALUE_MAX + 8};
    unsigned number = data_merge_operator(tool, merge_operator);
    uint8_t room[8];
    sdb_status status;

    if (!number) return STATUS_MISUSED;
    if (number == SDB_MERGE_ADD && as_text) {
        if (!number_operand(operand, room))
            return tool_misuse(tool, "'%.*s' is not a 64-bit integer", (int)operand.size,
                               (const char *)operand.data);
        operand = (sdb_slice){room, sizeof room};
    }
    if (number == SDB_MERGE_UNION) {
        for (int i = 0; i < 4; i++) room[i] = (uint8_t)(operand.size >> 8 * i);
        bytebuf_add(&set, room, 4);
        bytebuf_add(&set, operand.data, operand.size);
        if (set.failed) {
            bytebuf_done(&set);
            return tool_fail(tool, "out of memory");
        }
        operand = (sdb_slice){bytebuf_text(&set), set.size};
    }
    status = sdb_merge(txn, keyspace, number, key, operand);
    bytebuf_done(&set);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
}
