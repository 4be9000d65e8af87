/* SPDX-License-Identifier: Apache-2.0 */
/* schema.c: the entries of the schema, read and written. define.c makes tables of their texts. */
#include "engine/sync/stack.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/legacy/schema/impure_dates.h"
#include "sql-lite-frontend/legacy/schema/outdated.h"
#include "sql-lite-frontend/schema/schema_entry.h"

#include <assert.h>
#include <string.h>
#include <sdb/trie.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "engine/pager/superblock.h"
#include "engine/value/record.h"
#include "sql-lite-frontend/schema/schema_copy.h"

enum {
    FIELD_KIND, FIELD_NAME, FIELD_TABLE, FIELD_KEYSPACE, FIELD_TEXT,
    /* Integers. Most entries end before them. */
    FIELD_SEMANTICS, FIELD_DUPLICATES, FIELD_BUILTINS, FIELD_NOCASE, FIELD_TIME_KEYS,
    FIELD_EQUAL_KEYS, FIELD_PURE_DATES, FIELDS
};

static sdb_slice key_of(uint32_t id, uint32_t *room)
{
    *room = htobe32(id);
    return (sdb_slice){room, sizeof *room};
}

static sdb_status open_keyspace(sdb_db *db, unsigned flags, sdb_keyspace **out)
{
    return sdb_keyspace_open(db, SCHEMA_KEYSPACE, flags, out);
}

/* 0: the entry needs none. */
static int version_to_store(const struct made *made, int builtins)
{
    if (made->has_old_results) return made->semantics;
    if (sdb__semantics_may_store_results(&made->entry)) return SQL_SEMANTICS_VERSION;
    return made->is_flagged || builtins;
}

sdb_status sdb__schema_write(sdb_db *db, sdb_txn *txn, const struct made *made)
{
    const struct entry *entry = &made->entry;
    const int builtins = sdb__semantics_calls_new_name(entry) & ~made->needs_program;
    const int version = version_to_store(made, builtins);
    const char *const texts[FIELD_SEMANTICS] = {entry->kind, entry->name, entry->table,
                                                entry->keyspace, entry->text};
    const int numbers[FIELDS] = {
        [FIELD_SEMANTICS] = version, [FIELD_DUPLICATES] = made->is_flagged,
        [FIELD_BUILTINS] = builtins, [FIELD_TIME_KEYS] = entry->has_time_mark,
        [FIELD_NOCASE] = !made->is_nocase_unchecked && entry_names_nocase(entry),
        [FIELD_EQUAL_KEYS] = made->has_equal_keys,
        [FIELD_PURE_DATES] = made->has_pure_dates && sdb__entry_calls_date(entry)};
    unsigned count = FIELDS;
    struct value values[FIELDS];
    struct buffer record = {0};
    sdb_keyspace *keyspace;
    uint32_t room, features = version ? sdb__schema_semantics_features(version) : 0;
    sdb_status status;

    for (int i = 0; i < FIELD_SEMANTICS; i++)
        values[i] = texts[i] ? value_text(texts[i], strlen(texts[i])) : value_null();
    for (int i = FIELD_SEMANTICS; i < FIELDS; i++)
        values[i] = numbers[i] ? value_int(numbers[i]) : value_null();
    while (count > FIELD_SEMANTICS && !numbers[count - 1]) count--;
    TRY(sdb__schema_syntax_features(entry, builtins, &features));
    TRY(sdb__txn_need_feature(txn, features));
    TRY(open_keyspace(db, 0, &keyspace));
    status = sdb__record_put(&sdb__mem_default, &record, values, count);
    if (status == SDB_OK)
        status = sdb_put(txn, keyspace, key_of(entry->id, &room),
                         (sdb_slice){record.data, record.size});
    if (status == SDB_OK) status = sdb__schema_raise_version(db, txn);
    sdb__buffer_done(&sdb__mem_default, &record);
    return status;
}

sdb_status sdb__schema_del(sdb_db *db, sdb_txn *txn, uint32_t id)
{
    sdb_keyspace *keyspace;
    uint32_t room;

    TRY(open_keyspace(db, 0, &keyspace));
    TRY(sdb_del(txn, keyspace, key_of(id, &room)));
    return sdb__schema_raise_version(db, txn);
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status keep_text(struct arena *arena, const struct value *v, const char **out)
{
    *out = v->type == VALUE_NULL ? NULL : sdb__string_keep(arena, v->data, v->size);
    return *out || v->type == VALUE_NULL ? SDB_OK : SDB_NOMEM;
}

/* Texts, of which the last two may be NULL; then integers or NULL. */
static bool has_types(const struct value fields[FIELDS])
{
    for (int i = FIELD_SEMANTICS; i < FIELDS; i++)
        if (fields[i].type != VALUE_INT && fields[i].type != VALUE_NULL) return false;
    for (int i = 0; i < FIELD_SEMANTICS; i++)
        if (fields[i].type != VALUE_TEXT && (fields[i].type != VALUE_NULL || i < FIELD_KEYSPACE))
            return false;
    return true;
}

static sdb_status read_fields(sdb_slice key, sdb_slice value, uint32_t *out_id,
                              struct value fields[FIELDS])
{
    static const uint16_t wanted[FIELDS] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11};
    const struct value missing[FIELDS] = {{.type = VALUE_NULL}};
    struct value *at[FIELDS];

    for (int i = 0; i < FIELDS; i++) at[i] = &fields[i];
    if (key.size != sizeof *out_id ||
        !sdb__record_get(value.data, value.size, wanted, FIELDS, missing, at) || !has_types(fields))
        return FAIL(SDB_CORRUPT, "a schema entry is corrupt; run sdb check");
    memcpy(out_id, key.data, sizeof *out_id);
    *out_id = be32toh(*out_id);
    return SDB_OK;
}

static bool is_text(const struct value *v, const char *text)
{
    if (v->type == VALUE_NULL || !text) return v->type == VALUE_NULL && !text;
    return strlen(text) == v->size && memcmp(text, v->data, v->size) == 0;
}

static bool is_same(const struct entry *entry, const struct value fields[FIELDS])
{
    return is_text(&fields[FIELD_NAME], entry->name) && is_text(&fields[FIELD_TEXT], entry->text) &&
           is_text(&fields[FIELD_TABLE], entry->table) &&
           is_text(&fields[FIELD_KEYSPACE], entry->keyspace) &&
           is_text(&fields[FIELD_KIND], entry->kind);
}

static sdb_status keep_entry(struct arena *arena, const struct value fields[FIELDS],
                             struct entry *out)
{
    out->has_time_mark = sdb__value_integer(&fields[FIELD_TIME_KEYS]);
    TRY(keep_text(arena, &fields[FIELD_KIND], &out->kind));
    TRY(keep_text(arena, &fields[FIELD_NAME], &out->name));
    TRY(keep_text(arena, &fields[FIELD_TABLE], &out->table));
    TRY(keep_text(arena, &fields[FIELD_KEYSPACE], &out->keyspace));
    return keep_text(arena, &fields[FIELD_TEXT], &out->text);
}

/* `before` has the same texts, or is NULL. It spares the searches of those. */
static void read_marks(const struct value fields[FIELDS], const struct made *before,
                       struct made *made)
{
    const struct entry *entry = &made->entry;

    made->semantics = (int)sdb__value_integer(&fields[FIELD_SEMANTICS]);
    made->is_flagged = sdb__value_integer(&fields[FIELD_DUPLICATES]);
    made->has_equal_keys = sdb__value_integer(&fields[FIELD_EQUAL_KEYS]);
    made->has_pure_dates = sdb__value_integer(&fields[FIELD_PURE_DATES]);
    made->entry.has_time_mark = sdb__value_integer(&fields[FIELD_TIME_KEYS]);
    if (before && before->semantics == made->semantics)
        made->has_old_results = before->has_old_results;
    else
        made->has_old_results = made->semantics == SEMANTICS_INVALID ||
                                (made->semantics < SQL_SEMANTICS_VERSION &&
                                 sdb__semantics_may_store_results(entry));
    if (!before || before->needs_program)
        made->needs_program = sdb__semantics_calls_new_name(entry) &
                              (uint8_t)~sdb__value_integer(&fields[FIELD_BUILTINS]);
    made->is_nocase_unchecked = (!before || before->is_nocase_unchecked || made->has_equal_keys) &&
                                !sdb__value_integer(&fields[FIELD_NOCASE]) &&
                                entry_names_nocase(entry);
}

sdb_status sdb__entry_decode(sdb_slice key, sdb_slice value, struct arena *arena, struct entry *out)
{
    struct value fields[FIELDS];

    TRY(read_fields(key, value, &out->id, fields));
    return keep_entry(arena, fields, out);
}

sdb_status sdb__schema_record_features(sdb_db *db, const char *keyspace, sdb_slice key,
                                       sdb_slice value, uint32_t *out)
{
    struct arena arena = {.allocator = sdb__db_allocator(db)};
    struct value fields[FIELDS];
    struct entry entry;
    sdb_status status;

    *out = 0;
    if (strcmp(keyspace, SCHEMA_KEYSPACE) != 0) return SDB_OK;
    if (sdb__schema_header_is_standard(key, value)) *out = FEATURE_SQL_STANDARD;
    if (*out || read_fields(key, value, &entry.id, fields) != SDB_OK) return SDB_OK;
    if (sdb__value_integer(&fields[FIELD_SEMANTICS]))
        *out = sdb__schema_semantics_features((int)fields[FIELD_SEMANTICS].i);
    if (sdb__value_integer(&fields[FIELD_TIME_KEYS])) *out |= FEATURE_SQL_TIME_KEYS;
    status = keep_entry(&arena, fields, &entry);
    if (status == SDB_OK)
        status = sdb__schema_syntax_features(&entry,
                                             (int)sdb__value_integer(&fields[FIELD_BUILTINS]), out);
    sdb__arena_done(&arena);
    return status;
}

/* Gives `made` the marks of the stored entry with its number, if there is one. */
static sdb_status inherit_marks(sdb_db *db, sdb_txn *txn, struct made *made)
{
    struct arena arena = {.allocator = sdb__db_allocator(db)};
    struct entry entry = made->entry;
    struct value fields[FIELDS];
    sdb_keyspace *keyspace;
    sdb_slice value;
    uint32_t room;
    const sdb_slice key = key_of(entry.id, &room);
    sdb_status status;

    TRY(open_keyspace(db, 0, &keyspace));
    status = sdb_get(txn, keyspace, key, &value);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    TRY(read_fields(key, value, &entry.id, fields));
    status = keep_entry(&arena, fields, &made->entry);
    if (status == SDB_OK) read_marks(fields, NULL, made);
    if (status == SDB_OK && !sdb__entry_calls_date(&made->entry)) made->has_pure_dates = true;
    entry.has_time_mark = made->entry.has_time_mark;
    made->entry = entry;
    sdb__arena_done(&arena);
    return status;
}

sdb_status sdb__schema_put(sdb_db *db, sdb_txn *txn, const struct entry *entry)
{
    struct made made = {.entry = *entry, .has_pure_dates = true};

    TRY(inherit_marks(db, txn, &made));
    return sdb__schema_write(db, txn, &made);
}

sdb_status sdb__schema_mark(sdb_db *db, sdb_txn *txn, const struct schema *schema, int database,
                            uint32_t id, enum index_state state)
{
    const struct made *made = schema->made[database].items;
    struct made marked;

    while (made->entry.id != id) made++;
    marked = *made;
    marked.semantics = SEMANTICS_INVALID;
    marked.has_old_results = state == INDEX_STALE;
    marked.is_flagged = state == INDEX_DUPLICATES;
    return sdb__schema_write(db, txn, &marked);
}

/* Names the entry that is malformed. A failure to read it, such as SDB_BUSY, keeps its status. */
static sdb_status blame(sdb_status status, const struct entry *entry)
{
    if (status <= SDB_OK && status != SDB_INVALID && status != SDB_CORRUPT) return status;
    return sdb__status_add(SDB_CORRUPT, "malformed database schema (%s %s)", entry->kind,
                           entry->name);
}

/* The table of an index or trigger. A schema that is being made whole has it in `lookup`. */
static struct table *table_of(const struct schema *schema, int database, const char *name)
{
    const struct made *made = sdb__lookup_find(schema, database, NAME_TABLE, name);

    return made ? made->table : sdb__schema_table(schema, database, name);
}

/* An index of a constraint is there with its table; it lacks where its entries are. */
static sdb_status make_index(struct parse *p, struct made *made, struct table *table)
{
    const struct entry *entry = &made->entry;

    if (entry->text) return sdb__index_define(p, made->definition, table, &made->index);
    if (table->without_rowid && !table->is_kept) {
        const char *of_key = sdb__constraint_name(p, table, table->key_number);

        TRY(p->status);
        if (sdb__name_compare(of_key, entry->name) == 0) TRY(sdb__table_key_last(p, table));
    }
    for (made->index = table->indexes; made->index; made->index = made->index->next)
        if (sdb__name_compare(made->index->name, entry->name) == 0) return SDB_OK;
    return FAIL(SDB_CORRUPT, "its table has no such constraint");
}

/* Parts are columns by their numbers: they are good as long as the table is the same. */
static sdb_status take_index(struct schema *schema, int database, struct parse *p,
                             struct made *made, const struct made *before)
{
    struct table *table = table_of(schema, database, made->entry.table);
    struct index **last, *copy;

    if (!table || !table->keyspace || table->spec) return FAIL(SDB_CORRUPT, "its table is missing");
    if (!before || !table->is_kept || before->index->spec) return make_index(p, made, table);
    copy = sdb__arena_alloc(&schema->arena, sizeof *copy);
    if (!copy) return SDB_NOMEM;
    *copy = *before->index;
    copy->next = NULL;
    copy->table = table;
    for (last = &table->indexes; *last;) last = &(*last)->next;
    *last = made->index = copy;
    return SDB_OK;
}

/*
 * The table of a trigger, or NULL. The entry of a temporary trigger on a table of another database
 * names it as "database.table", so that a later table of the same name does not take the trigger.
 */
static struct table *trigger_target(const struct schema *schema, int database,
                                    const struct made *made)
{
    const char *qualified = made->entry.table, *name = made->definition->on;

    if (database != DATABASE_TEMP && !made->definition->on_schema)
        return table_of(schema, database, name);
    if (database != DATABASE_TEMP || strlen(qualified) <= strlen(name))
        return sdb__schema_fires(schema, database, made->definition);
    for (int i = 0; i < DATABASES_MOST; i++) {
        const char *place = schema->names[i];

        if (place && strlen(place) + 1 + strlen(name) == strlen(qualified) &&
            ascii_ncasecmp(place, qualified, strlen(place)) == 0)
            return sdb__schema_table(schema, i, name);
    }
    return NULL;
}

static sdb_status take_trigger(struct schema *schema, int database, struct made *made)
{
    const struct definition *d = made->definition;
    struct table *table = trigger_target(schema, database, made);
    struct trigger *trigger, **list = table ? &table->triggers : &schema->strays;

    if ((!table && database != DATABASE_TEMP) || !d->steps)
        return FAIL(SDB_CORRUPT, "its table or its body is missing");
    if (database != DATABASE_TEMP && sdb__name_compare(d->on, made->entry.table) != 0)
        return FAIL(SDB_CORRUPT, "its definition names a different table");
    trigger = sdb__arena_alloc(&schema->arena, sizeof *trigger);
    if (!trigger) return SDB_NOMEM;
    while (*list && (*list)->database == DATABASE_TEMP) list = &(*list)->next; /* SQLite's order */
    *trigger = (struct trigger){*list, made->entry.name, made->entry.text, d->time, d->event,
                                d->keys, made->entry.id, (uint8_t)database, table, d->on};
    *list = made->trigger = trigger;
    return SDB_OK;
}

static sdb_status take_table(struct schema *schema, int database, struct parse *p,
                             struct made *made, const struct made *before)
{
    struct table *table;

    if (before && !before->table->spec) { /* declared columns go with their schema */
        table = sdb__arena_alloc(&schema->arena, sizeof *table);
        if (!table) return SDB_NOMEM;
        *table = *before->table;
        table->indexes = NULL; /* they have entries of their own */
        table->triggers = NULL;
    } else {
        TRY(sdb__table_define(p, made->definition, &table));
    }
    if (!table->spec) table->sql = schema->sql;
    table->is_kept = before != NULL;
    table->id = made->entry.id;
    table->name = made->entry.name;
    table->text = made->entry.text;
    table->schema = schema->names[database];
    table->database = (uint8_t)database;
    made->table = table;
    sdb__schema_link_table(schema, table);
    return SDB_OK;
}

/* Does a text define what its entry is said to be? */
static bool defines(const struct statement *statement, const char *kind)
{
    switch (statement->kind) {
    case STATEMENT_CREATE_TABLE:
        return strcmp(kind, "table") == 0 && !statement->definition->select;
    case STATEMENT_CREATE_INDEX: return strcmp(kind, "index") == 0;
    case STATEMENT_CREATE_VIEW: return strcmp(kind, "view") == 0;
    case STATEMENT_CREATE_TRIGGER: return strcmp(kind, "trigger") == 0;
    default: return false;
    }
}

/* `before`: what the same entry was made into; NULL: it is new, or another one by now. */
static sdb_status take_entry(struct schema *schema, int database, struct made *made,
                             const struct made *before)
{
    const struct entry *entry = &made->entry;
    struct parse p;
    size_t size;

    parse_init(&p, &schema->parsed->arena, entry->text);
    if (before) {
        made->definition = before->definition;
        made->stack_bytes = before->stack_bytes;
    } else if (entry->text) {
        TRY(sdb__parse_statement(p.arena, entry->text, strlen(entry->text), &p, &size));
        made->definition = p.statement->definition;
        if (!defines(p.statement, entry->kind) || p.params)
            return FAIL(SDB_CORRUPT, "its SQL text is not a definition of this type of object");
        if (entry->keyspace || strcmp(entry->kind, "table") == 0) /* others are resolved */
            TRY(made_need_stack(made, schema->parsed, p.stack_bytes));
    }
    if (strcmp(entry->kind, "index") == 0) {
        TRY(take_index(schema, database, &p, made, before));
        if (made->stack_bytes > made->index->table->stack_bytes)
            made->index->table->stack_bytes = made->stack_bytes;
        made->index->id = entry->id;
        made->index->keyspace = made->keyspace;
        TRY(sdb__time_keys_collate(p.arena, made));
        return sdb__outdated_set_state(schema, made);
    }
    if (!entry->text) return FAIL(SDB_CORRUPT, "it has no SQL text");
    if (strcmp(entry->kind, "trigger") == 0) return take_trigger(schema, database, made);
    if (strcmp(entry->kind, "view") == 0 && !entry->keyspace != !made->definition->materialization)
        return FAIL(SDB_CORRUPT, "a materialized view must have a keyspace, and others must not");
    TRY(take_table(schema, database, &p, made, before));
    made->table->stack_bytes = made->stack_bytes;
    made->table->keyspace = made->keyspace;
    TRY(sdb__time_keys_collate(p.arena, made));
    TRY(sdb__outdated_set_state(schema, made));
    return sdb__vector_columns_mark(&p, made);
}

/* Judges what can be without its text, and finds its keyspace. */
static sdb_status open_entry(const sdb_txn *txn, struct schema *schema, struct made *made)
{
    const struct entry *entry = &made->entry;

    if (!entry->keyspace == (!strcmp(entry->kind, "table") || !strcmp(entry->kind, "index")) &&
        strcmp(entry->kind, "view") != 0)
        return FAIL(SDB_CORRUPT, "a table or index must have a keyspace, and a trigger must not");
    if (strcmp(entry->kind, "index") != 0 && strcmp(entry->kind, "trigger") != 0 &&
        sdb__name_compare(entry->name, entry->table) != 0)
        return FAIL(SDB_CORRUPT, "its name and tbl_name differ");
    if (!entry->keyspace) return SDB_OK;
    TRY(sdb__keyspace_seen_held(txn, entry->keyspace, &made->keyspace));
    return sdb__keyspace_holds_add(&schema->keyspaces, schema->arena.allocator, made->keyspace);
}

/* REINDEX moves the index of a constraint to another keyspace, while its table stays the same. */
static bool is_same_constraint(const struct made *old, const struct entry *entry)
{
    return !entry->text && old->entry.id == entry->id && old->state != DROPPED && old->index &&
           !old->entry.text && strcmp(old->entry.name, entry->name) == 0 &&
           strcmp(old->entry.table, entry->table) == 0;
}

/* Notes an entry. *at: how far it has come in the list of the schema before. */
static sdb_status read_entry(const sdb_txn *txn, struct schema *schema, int database, sdb_slice key,
                             sdb_slice value, const struct made_list *old, size_t *at)
{
    struct made_list *list = &schema->made[database];
    const struct made *before = NULL;
    struct value fields[FIELDS];
    struct made made = {.state = schema->is_whole ? PARSED : UNPARSED};
    sdb_status status;

    TRY(read_fields(key, value, &made.entry.id, fields));
    while (*at < old->count && old->items[*at].entry.id < made.entry.id) ++*at;
    if (*at < old->count && old->items[*at].entry.id == made.entry.id &&
        old->items[*at].state != DROPPED &&
        (is_same(&old->items[*at].entry, fields) || MUTANT(altered_table_stays_as_it_was)))
        before = &old->items[*at];
    if (before)
        made.entry = before->entry;
    else
        TRY(keep_entry(&schema->parsed->arena, fields, &made.entry));
    read_marks(fields, before, &made);
    sdb__outdated_find_time_keys(list, &made);
    schema->outdated_entries += made_is_outdated(&made);
    TRY(sdb__mem_reserve(schema->arena.allocator, &list->items, &list->capacity, list->count + 1,
                         sizeof *list->items));
    schema->next_ids[database] = made.entry.id + 1;
    status = open_entry(txn, schema, &made);
    if (made.keyspace && strcmp(made.entry.kind, "view") == 0) schema->has_materialized = true;
    /* one that was dropped and made again may read the same, while its indexes do not */
    if (before && before->keyspace != made.keyspace) before = NULL;
    if (!before && *at < old->count && is_same_constraint(&old->items[*at], &made.entry))
        before = &old->items[*at];
    if (status == SDB_OK && schema->is_whole) status = take_entry(schema, database, &made, before);
    list->items[list->count++] = made;
    if (status == SDB_OK && schema->is_whole)
        TRY(sdb__lookup_add(schema, database, list->count - 1));
    return blame(status, &made.entry);
}

sdb_status sdb__schema_append(sdb_db *db, sdb_txn *txn, struct schema *schema, int database,
                              uint32_t id)
{
    static const struct made_list none;
    sdb_keyspace *keyspace;
    sdb_slice value;
    uint32_t room;
    const sdb_slice key = key_of(id, &room);
    size_t at = 0;

    TRY(open_keyspace(db, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    TRY(sdb_get(txn, keyspace, key, &value));
    return read_entry(txn, schema, database, key, value, &none, &at);
}

/* The indexes of constraints come with their table, their keyspaces with entries of their own. */
static sdb_status judge_constraints(const struct schema *schema)
{
    for (const struct table *t = schema->tables; t; t = t->next)
        for (const struct index *i = t->indexes; i; i = i->next)
            if (!i->keyspace)
                return FAIL(SDB_CORRUPT,
                            "malformed database schema (index %s): its entry is missing", i->name);
    return SDB_OK;
}

static sdb_status read_all(sdb_db *db, sdb_txn *txn, struct schema *schema, int database,
                           const struct schema *before)
{
    static const struct made_list none;
    const struct made_list *old = before ? &before->made[database] : &none;
    sdb_keyspace *keyspace;
    sdb_cursor *cursor;
    sdb_slice key, value;
    uint32_t room;
    size_t at = 0;
    sdb_status status = open_keyspace(db, SDB_KEYSPACE_MUST_EXIST, &keyspace);

    if (status == SDB_NOTFOUND) return SDB_OK;
    TRY(status);
    status = sdb_cursor_open(txn, keyspace, NULL, &cursor);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status; /* made since */
    status = sdb_cursor_seek(cursor, key_of(1, &room), &key, &value);
    while (status == SDB_OK) {
        status = read_entry(txn, schema, database, key, value, old, &at);
        if (status == SDB_OK) status = sdb_cursor_next(cursor, &key, &value);
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status keep_string(struct arena *arena, const char *text, const char **out)
{
    *out = sdb__string_keep(arena, text, strlen(text));
    return *out ? SDB_OK : SDB_NOMEM;
}

static sdb_status read_database(const struct database *from, sdb_txn *txn, struct schema *schema,
                                int number, const struct schema *before)
{
    if (!from->name) return SDB_OK;
    TRY(keep_string(&schema->arena, from->name, &schema->names[number]));
    schema->next_ids[number] = 1;
    if (!txn) return SDB_OK;
    TRY(keep_string(&schema->arena, sdb__db_path(from->db), &schema->paths[number]));
    TRY(sdb__schema_header(from->db, txn, &schema->versions[number], &schema->is_standard[number]));
    /* also without a number: were it taken for empty, all its keyspaces would be dropped (I3) */
    return read_all(from->db, txn, schema, number, before);
}

/* Has more than half of what was parsed gone meanwhile? */
static bool is_worn(const struct parsed *parsed)
{
    return parsed->arena.used_bytes > 2 * parsed->whole + 65536;
}

static struct parsed *new_parsed(const sdb_allocator *allocator)
{
    struct parsed *parsed = sdb__mem_zalloc(allocator, 1, sizeof *parsed);

    if (parsed) parsed->arena.allocator = allocator;
    return parsed;
}

static sdb_status read_databases(const struct database *databases, sdb_txn *const *txns,
                                 struct schema *schema, const struct schema *before)
{
    for (int i = 0; i < DATABASES_MOST; i++)
        if (i != DATABASE_TEMP) TRY(read_database(&databases[i], txns[i], schema, i, before));
    /* last: its triggers may be of any table */
    return read_database(&databases[DATABASE_TEMP], txns[DATABASE_TEMP], schema, DATABASE_TEMP,
                         before);
}

sdb_status sdb__schema_read(const struct database *databases, sdb_txn *const *txns,
                            unsigned attached, const sdb_allocator *allocator,
                            const struct schema *before, struct schema **out)
{
    struct schema *schema = sdb__mem_zalloc(allocator, 1, sizeof *schema);
    sdb_status status = SDB_NOMEM;

    if (!schema) return SDB_NOMEM;
    schema->attached = attached;
    schema->is_whole = before && before->is_whole;
    if (!schema->is_whole ||
        (before->attached != attached && !schema_lacks_only_temp(before, txns, attached)) ||
        is_worn(before->parsed) || before->log.is_half_applied)
        before = NULL;
    schema->arena.allocator = allocator;
    schema->uses = 1;
    schema->parsed = before ? before->parsed : new_parsed(allocator);
    if (schema->parsed) {
        schema->parsed->uses++;
        status = read_databases(databases, txns, schema, before);
        if (status == SDB_OK) status = judge_constraints(schema);
        if (!before) schema->parsed->whole = schema->parsed->arena.used_bytes;
    }
    if (status != SDB_OK) {
        sdb__schema_free(schema, allocator);
        return status;
    }
    sdb__schema_log_clear(schema);
    *out = schema;
    return SDB_OK;
}

/* ---- parsing later -------------------------------------------------------------------------- */

/* Is an entry a table of that name, or something of one? */
static bool is_of(const struct entry *entry, const char *name)
{
    return sdb__name_compare(MUTANT(table_is_parsed_alone) ? entry->name : entry->table, name) == 0;
}

static sdb_status take_all_of(struct schema *schema, const char *name)
{
    for (int database = 0; database < DATABASES_MOST; database++)
        for (size_t i = 0; i < schema->made[database].count; i++) {
            struct made *made = &schema->made[database].items[i];

            if (made->state == UNPARSED && (!name || is_of(&made->entry, name))) {
                made->state = PARSING;
                TRY(blame(take_entry(schema, database, made, NULL), &made->entry));
            }
            if (!name) TRY(sdb__lookup_add(schema, database, i));
        }
    return judge_constraints(schema);
}

sdb_status sdb__schema_parse(const struct schema *read, const char *name)
{
    struct schema *schema = (struct schema *)read; /* it says what it did */
    sdb_status status;

    if (schema->is_whole) return SDB_OK;
    assert(!schema->made[DATABASE_TEMP].count); /* who has defined that made it whole */
    status = take_all_of(schema, name);
    schema->is_whole = !name && status == SDB_OK;
    schema->parsed->whole = schema->parsed->arena.used_bytes;
    if (status != SDB_OK) sdb__lookup_clear(schema);
    schema->tables = NULL; /* they were added as they were named */
    memset(schema->tails, 0, sizeof schema->tails);
    for (int database = 0; database < DATABASES_MOST; database++)
        for (size_t i = 0; i < schema->made[database].count; i++) {
            struct made *made = &schema->made[database].items[i];

            if (made->state == PARSING) made->state = status == SDB_OK ? PARSED : UNPARSED;
            if (made->state == PARSED && made->table) sdb__schema_link_table(schema, made->table);
        }
    return status;
}
