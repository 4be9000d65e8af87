/* SPDX-License-Identifier: Apache-2.0 */
/* kind_omitted.c: says what a copy lacks, and how to copy that. */
#include <stdio.h>

#include "engine/text/utf8.h"
#include "index/kv/core/missing_objects.h"
#include "sql-lite-frontend/kinds/kind_walk.h"

enum { NAMES_SHOWN = 10, NAME_BYTES_SHOWN = 256 };

struct omission {
    struct kind_walk walk;
    const char *owner; /* the keyspace that was copied alone, or NULL */
    sdb_omission_fn report;
    void *context;
    struct sql_text message;
    unsigned count;
    bool has_rows; /* the copy has this kind's rows in ordinary tables */
};

void sdb__kind_add_shown(struct sql_text *text, sdb_slice name)
{
    const size_t size = name.size < NAME_BYTES_SHOWN ? name.size : NAME_BYTES_SHOWN;
    const uint8_t *bytes = name.data;
    bool is_text = size && utf8_is_valid(name.data, size);

    for (size_t i = 1; i < size; i++) /* C1 controls */
        if (bytes[i - 1] == 0xc2 && bytes[i] < 0xa0) is_text = false;
    sdb__text_add(text, "\"");
    for (size_t i = 0; i < size; i++) {
        const bool is_plain = bytes[i] >= ' ' && bytes[i] != 0x7f && (is_text || bytes[i] < 0x80);
        char shown[8];

        (void)snprintf(shown, sizeof shown, is_plain ? "%c" : "\\x%02x", bytes[i]);
        sdb__text_add(text, shown);
    }
    sdb__text_add(text, size < name.size ? "\"..." : "\"");
}

static sdb_status send_message(struct omission *omission, const sdb_kind *kind)
{
    struct sql_text *message = &omission->message;

    sdb__text_add(message, omission->has_rows ? ", only their rows; " : "; ");
    sdb__text_add_bytes(message, kind->advice, strlen(kind->advice) + 1);
    TRY(message->status);
    omission->report(omission->context, (const char *)message->buffer.data);
    message->buffer.size = omission->count = 0;
    return SDB_OK;
}

static sdb_status add_omitted_name(void *context, const sdb_kind *kind, sdb_slice name)
{
    struct omission *omission = context;
    const char *noun = omission->walk.scope.kind->remote_noun;

    if (omission->count == NAMES_SHOWN) {
        sdb__text_add(&omission->message, " and more, which 'sdb kinds' lists");
        return SDB_END;
    }
    if (!omission->count && omission->has_rows) sdb__text_add(&omission->message, "engine of the ");
    sdb__text_add(&omission->message, omission->count++ ? "," : noun ? noun : kind->name);
    sdb__text_add(&omission->message, " ");
    sdb__kind_add_shown(&omission->message, name);
    return noun ? send_message(omission, kind) : omission->message.status;
}

static sdb_status list_keys_of_owner(struct kind_scope *scope)
{
    const struct omission *omission = scope->context;

    return scope->kind->list_keys_of(scope, omission->owner);
}

static sdb_status report_kind(struct omission *omission, const struct data_kind *kind)
{
    struct kind_walk *walk = &omission->walk;
    struct sql_text *message = &omission->message;
    sdb_status status;

    *message = (struct sql_text){.allocator = sdb__db_allocator(walk->scope.db)};
    omission->count = 0;
    walk->scope.item = add_omitted_name;
    walk->scope.context = omission;
    status = omission->owner ? sdb__walk_keyspaces(walk, kind, list_keys_of_owner)
                             : sdb__walk_items(walk, kind, add_omitted_name, omission);
    if (status == SDB_CORRUPT) { /* damage to what is left out must not fail the copy */
        if (!omission->count++) sdb__text_add(message, kind->facts.name);
        sdb__text_add(message, " (their list is damaged)");
    }
    if (status == SDB_END || status == SDB_CORRUPT) status = SDB_OK;
    if (status == SDB_OK && omission->count) status = send_message(omission, &kind->facts);
    sdb__buffer_done(message->allocator, &message->buffer);
    return status;
}

sdb_status sdb_kinds_omitted(sdb_db *db, sdb_copy_format format, sdb_omission_fn fn, void *context)
{
    struct omission omission = {.report = fn, .context = context};
    sdb_sql **sql = &omission.walk.scope.sql;
    const struct data_kind *kind;
    sdb_status status;

    if (!db || !fn) return FAIL(SDB_INVALID, "sdb_kinds_omitted: an argument is NULL");
    status = sdb__walk_begin_db(&omission.walk, db);
    for (size_t i = 0; status == SDB_OK && (kind = sdb__kind_at(i)); i++) {
        if (kind->facts.formats & format || !kind->facts.advice) continue;
        omission.has_rows = kind->exports_rows && format == SDB_COPY_SQLITE;
        if (kind->methods && !*sql) status = sdb_sql_open(db, NULL, sql);
        if (status == SDB_OK) status = report_kind(&omission, kind);
    }
    sdb_sql_close(*sql);
    return sdb__walk_end(&omission.walk, status);
}

sdb_status sdb_keyspace_omitted(sdb_db *db, const char *keyspace_name, sdb_omission_fn fn,
                                void *context)
{
    struct omission omission = {.owner = keyspace_name, .report = fn, .context = context};
    const struct data_kind *kind;
    sdb_status status;

    if (!db || !fn || !keyspace_name || strlen(keyspace_name) > SDB_KEYSPACE_NAME_MAX)
        return FAIL(SDB_INVALID, "sdb_keyspace_omitted: an argument is NULL or too long");
    status = sdb__walk_begin_db(&omission.walk, db);
    for (size_t i = 0; status == SDB_OK && (kind = sdb__kind_at(i)); i++)
        if (kind->list_keys_of) status = report_kind(&omission, kind);
    return sdb__walk_end(&omission.walk, status);
}

static void refuse_omission(void *out_status, const char *message)
{
    *(sdb_status *)out_status = FAIL(SDB_INVALID, "the copy would lack the %s; to copy the rest, "
                                     "give --partial to 'sdb backup', 'sdb export' or .dump",
                                     message);
}

sdb_status sdb_kinds_require_local(sdb_db *db)
{
    sdb_status refusal = SDB_OK;
    struct omission omission = {.report = refuse_omission, .context = &refusal};
    sdb_status status = sdb__walk_begin_db(&omission.walk, db);
    const struct data_kind *kind;

    if (status == SDB_OK) status = sdb__db_require_whole(db);
    for (size_t i = 0; status == SDB_OK && refusal == SDB_OK && (kind = sdb__kind_at(i)); i++)
        if (kind->is_in_other_files) status = report_kind(&omission, kind);
    return sdb__walk_end(&omission.walk, status == SDB_OK ? refusal : status);
}

void sdb_sql_on_omission(sdb_sql *sql, sdb_omission_fn fn, void *context)
{
    sql->hooks.omission = fn;
    sql->hooks.omission_context = context;
}
