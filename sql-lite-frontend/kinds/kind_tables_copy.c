/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kind_tables_copy.c: copies a schema with its tables and indexes as they are stored.
 *
 * Each keyspace is copied in key order into a new one, and the schema's entries are replaced in the
 * destination's transaction. No statement runs, and no index is built. As with CREATE and DROP, the
 * keyspaces that the schema does not name are dropped when the transaction ends (api/session.c).
 */
#include <endian.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "index/kv/core/above.h"
#include "index/kv/db/content_features.h"
#include "index/kv/extras/keyspace_copy.h"
#include "index/model/model_deleted.h"
#include "sql-lite-frontend/api/current_names.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/kinds/kind_walk.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/schema_entry.h"

struct tables_copy {
    struct kind_walk source;
    sdb_sql *to;
    sdb_db *db; /* of `to` */
    struct keyspace_copy keyspaces;
};

/* ---- whether the stored form suits the destination ---------------------------------------- */

static bool contains_name(const char *text, const char *name)
{
    const size_t length = strlen(name);

    for (; *text; text++)
        if (ascii_ncasecmp(text, name, length) == 0) return true;
    return false;
}

/* Whether a definition may compute other results on this connection. It errs toward true. */
static bool depends_on_connection(const sdb_sql *sql, const char *text, const struct table *table)
{
    for (const struct own_function *f = sql->functions; f; f = f->next)
        if (contains_name(text, f->function.name)) return true;
    for (unsigned i = 0; i < table->column_count; i++)
        if (table->columns[i].collation == COLLATION_OWN) return true;
    return contains_name(text, "like") || contains_name(text, "collate");
}

static bool lacks_feature(const struct method_spec *spec)
{
    return spec && *sdb__feature_hint(spec->name);
}

/* SDB_END if the table or one of its indexes has to be computed again. */
static sdb_status check_stored_form(const sdb_sql *to, const struct table *table)
{
    bool has_generated = false;

    for (unsigned i = 0; i < table->column_count; i++)
        has_generated |= table->columns[i].generated != NULL;
    if (lacks_feature(table->spec) || parts_have_labels(table->key, table->key_count) ||
        (has_generated && depends_on_connection(to, table->text, table)))
        return SDB_END;
    for (const struct index *index = table->indexes; index; index = index->next)
        if (lacks_feature(index->spec) || index_has_labels(index) ||
            ((index->has_expressions || index->where) &&
             depends_on_connection(to, index->text, table)))
            return SDB_END;
    return SDB_OK;
}

static sdb_status check_copyable(const struct tables_copy *c)
{
    const struct kind_scope *source = &c->source.scope;
    const struct schema *schema = source->sql->schema;
    const struct made_list *entries = &schema->made[source->database];

    if (c->to->has_quota) return SDB_END;
    for (size_t i = 0; i < entries->count; i++) {
        const struct made *made = &entries->items[i];

        if (made->state == DROPPED) continue;
        if (made_is_outdated(made)) return SDB_END;
        if (made->table && !made->table->is_view) TRY(check_stored_form(c->to, made->table));
    }
    return SDB_OK;
}

/* ---- keyspaces ---------------------------------------------------------------------------- */

/* SDB_EXISTS: the name means another keyspace, now or for the destination's snapshot. */
static sdb_status create_like(const struct tables_copy *c, sdb_keyspace *source, const char *name,
                              sdb_keyspace **out_target)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;

    TRY(sdb_keyspace_settings(source, &options));
    return sdb__ddl_named_keyspace(c->to, DATABASE_MAIN, c->keyspaces.to, name, &options,
                                   out_target);
}

static sdb_status fail_keyspace_name(const char *name)
{
    return FAIL(SDB_CORRUPT, "the schema names the invalid keyspace \"%s\"; run sdb check", name);
}

/* The keyspace is named after the object's current name, with a serial number if that is taken. */
static sdb_status create_owner(const struct tables_copy *c, const struct made *made,
                               sdb_keyspace **out_target)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_status status = SDB_EXISTS;

    for (unsigned serial = 0; status == SDB_EXISTS; serial++) {
        if (serial == 3) serial += sdb__keyspaces_mark(c->db);
        sdb__ddl_keyspace_name(made->entry.name, made->entry.id, serial, name);
        status = create_like(c, made->keyspace, name, out_target);
    }
    return status;
}

/* The position of the first source keyspace whose name is not less than `name`. */
static size_t seek_source_keyspace(const struct kind_walk *walk, const char *name)
{
    size_t low = 0, high = walk->keyspace_count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (strcmp(sdb_keyspace_name(walk->keyspaces[middle]), name) < 0) low = middle + 1;
        else high = middle;
    }
    return low;
}

/* Copies the keyspaces that are named like the owner, plus EXTRA_KEYSPACE_MARK and a suffix. */
static sdb_status copy_extra_keyspaces(struct tables_copy *c, const char *owner,
                                       const char *new_owner)
{
    char prefix[SDB_KEYSPACE_NAME_MAX + 2], name[SDB_KEYSPACE_NAME_MAX + 1];
    const size_t length = strlen(owner);

    (void)snprintf(prefix, sizeof prefix, "%s%c", owner, EXTRA_KEYSPACE_MARK);
    for (size_t i = seek_source_keyspace(&c->source, prefix); i < c->source.keyspace_count; i++) {
        sdb_keyspace *source = c->source.keyspaces[i], *target;
        const char *old = sdb_keyspace_name(source);

        if (strncmp(old, prefix, length + 1) != 0) break;
        if (strchr(old + length, '/')) continue; /* it belongs to a table with a longer name */
        if (snprintf(name, sizeof name, "%s%s", new_owner, old + length) >= (int)sizeof name)
            return fail_keyspace_name(old);
        /* A crash during clean-up can leave one whose owner had the same name. */
        if (sdb_keyspace_open(c->db, name, SDB_KEYSPACE_MUST_EXIST, &target) == SDB_OK)
            TRY(sdb_keyspace_drop(target));
        TRY(create_like(c, source, name, &target));
        TRY(sdb__keyspace_copy(&c->keyspaces, source, target));
    }
    return SDB_OK;
}

struct name_target {
    sdb_txn *txn;
    sdb_keyspace *keyspace;
};

static sdb_status put_replaced_name(void *context, sdb_keyspace *source, sdb_slice key,
                                    sdb_slice value)
{
    const struct name_target *target = context;

    (void)source;
    return sdb_put(target->txn, target->keyspace, key, value);
}

/* The erasure that follows the copy removes the replaced entries. */
static sdb_status replace_unused_names(const struct tables_copy *c, const struct made *made,
                                       sdb_keyspace *target)
{
    const struct method_spec *spec = made->table ? made->table->spec : NULL;
    const struct method *method = spec ? sdb__method_of(c->source.scope.sql, spec, false) : NULL;

    if (!method || !method->open_models) return SDB_OK;
    TRY(method->open_models(made->keyspace));
    return sdb__model_replace_unused_names(made->keyspace, c->keyspaces.from, put_replaced_name,
                                           &(struct name_target){c->keyspaces.to, target});
}

/* ---- the schema --------------------------------------------------------------------------- */

static sdb_status copy_schema_entry(struct tables_copy *c, const struct made *made,
                                    sdb_keyspace *from_schema, sdb_keyspace *to_schema)
{
    const uint32_t id = htobe32(made->entry.id);
    const sdb_slice key = {&id, sizeof id};
    sdb_keyspace *target = NULL;
    struct buffer renamed = {0};
    sdb_slice record;
    sdb_status status;

    if (made->keyspace) {
        TRY(create_owner(c, made, &target));
        TRY(sdb__keyspace_copy(&c->keyspaces, made->keyspace, target));
        TRY(replace_unused_names(c, made, target));
        TRY(copy_extra_keyspaces(c, made->entry.keyspace, sdb_keyspace_name(target)));
    }
    TRY(sdb_get(c->keyspaces.from, from_schema, key, &record));
    if (!target) return sdb_put(c->keyspaces.to, to_schema, key, record);
    status = sdb__schema_record_move(record, sdb_keyspace_name(target), c->to->allocator, &renamed);
    if (status == SDB_OK)
        status = sdb_put(c->keyspaces.to, to_schema, key, (sdb_slice){renamed.data, renamed.size});
    sdb__buffer_done(c->to->allocator, &renamed);
    return status;
}

/* The destination may still have sqlite_sequence, which DROP TABLE refuses. */
static sdb_status remove_sequences(const struct tables_copy *c)
{
    const struct made_list *entries = &c->to->schema->made[DATABASE_MAIN];

    for (size_t i = 0; i < entries->count; i++) {
        const struct made *made = &entries->items[i];

        if (made->state == DROPPED) continue;
        if (!made->keyspace || strcmp(made->entry.name, "sqlite_sequence") != 0)
            return FAIL(SDB_EXISTS, "the destination has the %s %s; drop it first",
                        made->entry.kind, made->entry.name);
        TRY(sdb__txn_claim(c->keyspaces.to, made->keyspace));
        TRY(sdb__session_loosen(c->to, DATABASE_MAIN, made->keyspace));
        TRY(sdb__schema_del(c->db, c->keyspaces.to, made->entry.id));
    }
    return SDB_OK;
}

static sdb_status copy_schema_entries(struct tables_copy *c)
{
    const struct kind_scope *source = &c->source.scope;
    const struct made_list *entries = &source->sql->schema->made[source->database];
    sdb_keyspace *from_schema, *to_schema;
    sdb_status status;

    if (!entries->count) return SDB_OK;
    TRY(sdb__keyspace_seen(source->txn, SCHEMA_KEYSPACE, &from_schema));
    status = sdb__keyspace_make(c->db, SCHEMA_KEYSPACE, NULL, SDB_DURABILITY_NONE, &to_schema);
    if (status == SDB_EXISTS) status = sdb_keyspace_open(c->db, SCHEMA_KEYSPACE, 0, &to_schema);
    TRY(status);
    for (size_t i = 0; i < entries->count; i++)
        if (entries->items[i].state != DROPPED)
            TRY(copy_schema_entry(c, &entries->items[i], from_schema, to_schema));
    return sdb__schema_raise_version(c->db, c->keyspaces.to);
}

static sdb_status copy_stored_tables(struct tables_copy *c)
{
    const struct kind_scope *source = &c->source.scope;
    sdb_txn *txn = c->to->txns[DATABASE_MAIN];
    uint32_t features;

    /* Temporary triggers may name other databases. Access methods buffer uncommitted changes. */
    if (source->database == DATABASE_TEMP || c->source.owns_txn || !source->txn ||
        sdb__txn_has_changed(source->txn))
        return SDB_END;
    TRY(sdb__session_look(source->sql));
    TRY(sdb__schema_parse(source->sql->schema, NULL));
    TRY(sdb__db_content_features(source->db, &features));
    TRY(check_copyable(c));
    TRY(sdb__session_look(c->to));
    TRY(sdb__schema_parse(c->to->schema, NULL)); /* sdb__session_settle needs it whole */
    sdb__keyspace_copy_begin(&c->keyspaces, source->txn, txn);
    TRY(remove_sequences(c));
    TRY(copy_schema_entries(c));
    return sdb__keyspace_copy_finish(&c->keyspaces, features);
}

sdb_status sdb_kinds_copy_tables(sdb_sql *from, const char *schema, sdb_sql *to)
{
    struct tables_copy c = {.to = to};
    sdb_status status;

    if (!from || !to || to == from || !session_is_open(from) || !session_is_open(to))
        return FAIL(SDB_INVALID, "copying tables needs two connections, each in a transaction");
    TRY(sdb__session_may_write(to));
    TRY(sdb__database_may_write(&to->databases[DATABASE_MAIN]));
    c.db = to->databases[DATABASE_MAIN].db;
    status = sdb__walk_begin(&c.source, from, schema);
    if (status == SDB_OK) status = copy_stored_tables(&c);
    return sdb__walk_end(&c.source, status);
}
