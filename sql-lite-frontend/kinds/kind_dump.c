/* SPDX-License-Identifier: Apache-2.0 */
/* kind_dump.c: writes keyspaces as PRAGMA statements, and runs those. See docs/format/dump.md. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/text/hex.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/kinds/kind_walk.h"

enum { PART_BYTES = 256 * 1024, DUMP_MESSAGE_BYTES = 1024 };

/* ---- writing ------------------------------------------------------------------------------ */

struct keyspace_dump {
    int (*write)(void *context, sdb_slice statement);
    sdb_problem_fn problem;
    void *context;
    struct sql_text text;
    bool is_damaged;
};

static void add_hex(struct sql_text *text, const uint8_t *bytes, size_t size)
{
    struct buffer *to = &text->buffer;

    if (text->status == SDB_OK)
        text->status = sdb__buffer_reserve(text->allocator, to, to->size + 2 * size);
    if (text->status != SDB_OK || !size) return;
    hex_encode_with(HEX_LOWER, bytes, size, to->data + to->size);
    to->size += 2 * size;
}

static sdb_status end_statement(struct keyspace_dump *dump, const char *end)
{
    struct buffer *buffer = &dump->text.buffer;

    sdb__text_add(&dump->text, end);
    TRY(dump->text.status);
    if (dump->write(dump->context, (sdb_slice){buffer->data, buffer->size}))
        return FAIL(SDB_CANCELLED, "the dump was stopped");
    buffer->size = 0;
    return SDB_OK;
}

static sdb_status write_entry(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    struct keyspace_dump *dump = scope->context;
    const uint8_t *rest = value.data;
    uint64_t expiry_ms;
    char head[64];

    TRY(sdb_expiry_get(scope->txn, scope->keyspace, key, &expiry_ms));
    for (; value.size > PART_BYTES; value.size -= PART_BYTES, rest += PART_BYTES) {
        sdb__text_add(&dump->text, "PRAGMA restore_part='");
        add_hex(&dump->text, rest, PART_BYTES);
        TRY(end_statement(dump, "';"));
    }
    (void)snprintf(head, sizeof head, "PRAGMA restore_entry='%" PRIu64 ",", expiry_ms);
    sdb__text_add(&dump->text, head);
    add_hex(&dump->text, key.data, key.size);
    sdb__text_add(&dump->text, ",");
    add_hex(&dump->text, rest, value.size);
    return end_statement(dump, "';");
}

static sdb_status write_keyspace(struct kind_scope *scope)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    const char *name = sdb_keyspace_name(scope->keyspace);
    struct keyspace_dump *dump = scope->context;
    char text[DUMP_MESSAGE_BYTES];
    sdb_status status;

    TRY(sdb_keyspace_settings(scope->keyspace, &options));
    (void)snprintf(text, sizeof text, "%u,%u,%u,%u,%" PRIu64 ",%s", (unsigned)options.engine,
                   options.filter_prefix, (unsigned)options.compression, options.level,
                   options.ttl_ms, name);
    sdb__text_add(&dump->text, "PRAGMA restore_keyspace=");
    sdb__text_quote(&dump->text, text, '\'');
    TRY(end_statement(dump, ";"));
    status = sdb__kind_scan(scope, (sdb_slice){0}, write_entry);
    if (status != SDB_CORRUPT) return status;
    (void)snprintf(text, sizeof text, "%s in \"%s\": %s", scope->kind->facts.name, name,
                   sdb_errmsg());
    dump->problem(dump->context, text);
    dump->is_damaged = true;
    return SDB_OK;
}

sdb_status sdb_kinds_dump(sdb_sql *sql, const char *schema,
                          int (*write)(void *context, sdb_slice statement), sdb_problem_fn problem,
                          void *context)
{
    struct keyspace_dump dump = {.write = write, .problem = problem, .context = context};
    struct kind_walk walk;
    sdb_status status;

    if (!sql || !write || !problem) return FAIL(SDB_INVALID, "sdb_kinds_dump: an argument is NULL");
    dump.text.allocator = sql->allocator;
    status = sdb__walk_begin(&walk, sql, schema);
    walk.scope.context = &dump;
    if (status == SDB_OK) status = sdb__walk_all_keyspaces(&walk, write_keyspace);
    if (status == SDB_OK && dump.is_damaged) status = FAIL(SDB_CORRUPT, "a keyspace is damaged");
    sdb__buffer_done(sql->allocator, &dump.text.buffer);
    return sdb__walk_end(&walk, status);
}

/* ---- loading ------------------------------------------------------------------------------ */

/* Reads digits and the comma after them. */
static bool take_number(char **at, uint64_t max, uint64_t *out_number)
{
    const char *first = *at;

    for (*out_number = 0; ascii_is_digit(**at); ++*at)
        if (__builtin_mul_overflow(*out_number, 10, out_number) ||
            __builtin_add_overflow(*out_number, **at - '0', out_number))
            return false;
    return *at > first && *out_number <= max && *(*at)++ == ',';
}

/* Decodes hex digits in place, and reads the character `end` after them. */
static bool take_hex(char **at, char end, sdb_slice *out_bytes)
{
    *out_bytes = (sdb_slice){*at, hex_decode(*at, SIZE_MAX, *at)};
    *at += 2 * out_bytes->size;
    return *(*at)++ == end;
}

static sdb_status load_keyspace(sdb_db *db, sdb_txn *txn, char *at)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    uint64_t engine, prefix, compression, level;

    if (!take_number(&at, UINT8_MAX, &engine) || !take_number(&at, UINT8_MAX, &prefix) ||
        !take_number(&at, UINT8_MAX, &compression) || !take_number(&at, UINT8_MAX, &level) ||
        !take_number(&at, UINT64_MAX, &options.ttl_ms))
        return FAIL(SDB_INVALID, "PRAGMA restore_keyspace takes "
                    "'ENGINE,PREFIX,COMPRESSION,LEVEL,TTL,NAME'");
    options.engine = (sdb_engine)engine;
    options.filter_prefix = (unsigned)prefix;
    options.compression = (sdb_compression)compression;
    options.level = (unsigned)level;
    return sdb__restore_keyspace(db, txn, at, &options, false);
}

static sdb_status load_statement(sdb_sql *sql, const char *name, char *at)
{
    sdb_txn *txn = sdb_sql_txn(sql);
    sdb_slice key, value;
    uint64_t expiry_ms;

    if (sdb__name_compare(name, "restore_keyspace") == 0)
        return load_keyspace(sql->databases[DATABASE_MAIN].db, txn, at);
    if (sdb__name_compare(name, "restore_part") == 0)
        return take_hex(&at, '\0', &value) ? sdb__restore_part(txn, value)
                                           : FAIL(SDB_INVALID, "PRAGMA restore_part takes 'HEX'");
    if (!take_number(&at, UINT64_MAX, &expiry_ms) || !take_hex(&at, ',', &key) ||
        !take_hex(&at, '\0', &value))
        return FAIL(SDB_INVALID, "PRAGMA restore_entry takes 'EXPIRY,HEX,HEX'");
    return sdb__restore_entry(txn, key, value, expiry_ms);
}

sdb_status sdb__restore_pragma(sdb_sql *sql, const struct statement *pragma)
{
    const struct expr *given = pragma->expr;
    const bool is_text = given->kind == EXPR_VALUE && given->value.type == VALUE_TEXT;
    sdb_status status;
    char *text;

    TRY(sdb__session_may_write(sql));
    TRY(sdb__database_may_write(&sql->databases[DATABASE_MAIN]));
    if (!session_has(sql, SDB_FEATURE_SCHEMA_WRITES))
        return FAIL(SDB_INVALID, "PRAGMA %s is not allowed in defensive mode", pragma->name);
    if (!session_is_open(sql) || pragma->schema)
        return FAIL(SDB_INVALID, "PRAGMA %s needs a transaction, and takes no database name",
                    pragma->name);
    text = sdb__mem_strdup(sql->allocator, is_text ? (const char *)given->value.data : "?");
    status = text ? load_statement(sql, pragma->name, text) : SDB_NOMEM;
    sdb__mem_free(sql->allocator, text);
    if (status != SDB_OK) sdb__restore_stop(sdb_sql_txn(sql));
    return status > SDB_OK ? SDB_INVALID : status;
}

const struct kind_calls sdb__kind_calls = {
    .restore = sdb__restore_pragma,
    .require_local = sdb_kinds_require_local,
    .omitted = sdb_kinds_omitted,
};
