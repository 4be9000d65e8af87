/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recover_schema.c: reconciles the SQL schema with the keyspaces that a recovery has saved.
 *
 * Entries that are invalid or lack their table are deleted. Missing keyspaces and constraint
 * indexes are created empty. A keyspace without an entry becomes the table lost_and_found_NAME_ID
 * if it holds rows, and otherwise moves to lost+found/.
 *
 * An entry that may be outdated or dropped is reported, and is used only if the data supports it.
 * The text of each deleted entry goes to lost+found/sql/schema.
 */
#include "sql-lite-frontend/api/recover_schema.h"

#include <stdio.h>

#include "engine/base/status.h"
#include "engine/value/record.h"
#include "index/kv/core/database.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/schema_entry.h"

#define FOUND_DEFINITIONS LOST_AND_FOUND SCHEMA_KEYSPACE

enum { ENTRY_TEXTS = 5, FOUND_COLUMNS_MAX = 2000, FOUND_NAME_ROOM = SDB_KEYSPACE_NAME_MAX + 32 };

struct schema_repair {
    struct salvage *s;
    sdb_db *db;
    sdb_txn *txn;
    sdb_keyspace *schema;
    struct saved_entry *entries;
    uint32_t last_id;
    unsigned columns; /* of the widest row in the current scan */
};

sdb_status sdb__recover_scan(sdb_db *db, sdb_keyspace *keyspace, repair_fn fn, void *context)
{
    sdb_cursor *cursor = NULL;
    sdb_slice key, value;
    sdb_txn *reader;
    sdb_status status;

    TRY(sdb_txn_begin(db, SDB_TXN_READ, &reader));
    status = sdb_cursor_open(reader, keyspace, NULL, &cursor);
    while (status == SDB_OK && (status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK)
        status = fn(context, key, value);
    sdb_cursor_close(cursor);
    sdb_txn_abort(reader);
    return status == SDB_END ? SDB_OK : status;
}

const struct entry *sdb__recover_owner(const struct saved_entry *entries, const char *keyspace)
{
    for (const struct saved_entry *e = entries; e && keyspace; e = e->next) {
        const size_t size = e->entry.keyspace ? strlen(e->entry.keyspace) : 0;

        if (size && strncmp(keyspace, e->entry.keyspace, size) == 0 &&
            (!keyspace[size] || keyspace[size] == EXTRA_KEYSPACE_MARK))
            return &e->entry;
    }
    return NULL;
}

/* Finds a table, view or index. Triggers have their own namespace. */
static const struct saved_entry *saved_named(const struct schema_repair *r, const char *name)
{
    for (const struct saved_entry *e = r->entries; e; e = e->next)
        if (sdb__name_compare(e->entry.name, name) == 0 && strcmp(e->entry.kind, "trigger") != 0)
            return e;
    return NULL;
}

static sdb_status decode_entry(struct schema_repair *r, sdb_slice record, struct entry *out)
{
    static const uint16_t wanted[ENTRY_TEXTS] = {0, 1, 2, 3, 4};
    const char **texts[] = {&out->kind, &out->name, &out->table, &out->keyspace, &out->text};
    const struct value missing[ENTRY_TEXTS] = {{.type = VALUE_NULL}};
    struct value v[ENTRY_TEXTS], *at[] = {&v[0], &v[1], &v[2], &v[3], &v[4]};

    if (!sdb__record_get(record.data, record.size, wanted, ENTRY_TEXTS, missing, at))
        return SDB_CORRUPT;
    for (unsigned i = 0; i < ENTRY_TEXTS; i++) {
        if (v[i].type == VALUE_NULL) continue;
        if (v[i].type != VALUE_TEXT) return SDB_CORRUPT;
        *texts[i] = sdb__salvage_keep(r->s, v[i].data, v[i].size);
        if (!*texts[i]) return SDB_NOMEM;
    }
    return out->kind && out->name && out->table ? SDB_OK : SDB_CORRUPT;
}

static sdb_status validate_constraint(struct parse *p, struct table *table, const struct entry *e)
{
    if (!table || !e->keyspace || strcmp(e->kind, "index") != 0) return SDB_CORRUPT;
    if (table->without_rowid) { /* the older numbering, see docs/format/sql.md */
        const char *of_key = sdb__constraint_name(p, table, table->key_number);

        TRY(p->status);
        if (sdb__name_compare(of_key, e->name) == 0) TRY(sdb__table_key_last(p, table));
    }
    for (const struct index *i = table->indexes; i; i = i->next)
        if (sdb__name_compare(i->name, e->name) == 0) return SDB_OK;
    return SDB_CORRUPT;
}

static sdb_status validate_entry(struct schema_repair *r, struct saved_entry *saved)
{
    static const char *const kinds[] = {"table", "index", "view", "trigger"};
    const struct entry *e = &saved->entry;
    const struct saved_entry *owner = saved_named(r, e->table);
    struct table *table = owner ? owner->table : NULL;
    const struct statement *statement;
    struct index *index;
    struct parse p;
    size_t size;

    parse_init(&p, &r->s->arena, e->text);
    if (!e->text) return validate_constraint(&p, table, e);
    TRY(sdb__parse_statement(p.arena, e->text, strlen(e->text), &p, &size));
    statement = p.statement;
    if (statement->kind < STATEMENT_CREATE_TABLE || statement->kind > STATEMENT_CREATE_TRIGGER ||
        p.params || strcmp(e->kind, kinds[statement->kind - STATEMENT_CREATE_TABLE]) != 0 ||
        (e->keyspace != NULL) !=
            (statement->kind <= STATEMENT_CREATE_INDEX || statement->definition->materialization))
        return SDB_CORRUPT;
    if (!statement->definition->on)
        return owner || sdb__name_compare(e->name, e->table) != 0
                   ? SDB_CORRUPT : sdb__table_define(&p, statement->definition, &saved->table);
    if (!table || sdb__name_compare(statement->definition->on, e->table) != 0) return SDB_CORRUPT;
    return e->keyspace ? sdb__index_define(&p, statement->definition, table, &index) : SDB_OK;
}

sdb_status sdb__recover_read_table(struct salvage *s, sdb_slice record, struct saved_entry *out)
{
    struct schema_repair r = {.s = s};

    TRY(decode_entry(&r, record, &out->entry));
    if (strcmp(out->entry.kind, "table") != 0) return SDB_CORRUPT;
    return validate_entry(&r, out);
}

/* Lists an entry, and creates its keyspace if that is missing. */
static sdb_status save_entry(struct schema_repair *r, struct saved_entry saved)
{
    const char *name = saved.entry.keyspace;
    sdb_keyspace *keyspace;
    const sdb_status status = name ? sdb_keyspace_make(r->db, name, NULL, &keyspace) : SDB_EXISTS;

    if (status != SDB_EXISTS) {
        TRY(status);
        TRY(sdb__salvage_report(r->s, (sdb_finding){SDB_FINDING_LOST, "the keyspace was not found",
                                                    .keyspace = name}));
    }
    saved.next = r->entries;
    r->entries = sdb__salvage_keep(r->s, &saved, sizeof saved);
    r->last_id = saved.entry.id;
    return r->entries ? SDB_OK : SDB_NOMEM;
}

/* SDB_INVALID: this is no record. */
static sdb_status measure_record(void *context, sdb_slice key, sdb_slice value)
{
    struct schema_repair *r = context;
    const uint8_t *data = value.data;
    const struct value missing = {.type = VALUE_NULL};
    struct value last, *at = &last;
    unsigned count;
    uint16_t wanted;

    (void)key;
    if (value.size < 2) return SDB_INVALID;
    count = data[0] < 0x80 ? data[0] : (data[0] & 0x7fU) | (unsigned)data[1] << 7;
    wanted = (uint16_t)(count - 1);
    if (!count || count > FOUND_COLUMNS_MAX ||
        !sdb__record_get_stored(value, &(struct record_columns){&wanted, 1, &missing, &at}))
        return SDB_INVALID;
    if (r->columns < count) r->columns = count;
    return SDB_OK;
}

/* Whether the widest row has the table's columns. Fewer would also be so after ADD COLUMN. */
static sdb_status compare_with_rows(struct schema_repair *r, const struct saved_entry *saved,
                                    bool *out_fits)
{
    sdb_keyspace *rows;
    sdb_status status =
        sdb_keyspace_open(r->db, saved->entry.keyspace, SDB_KEYSPACE_MUST_EXIST, &rows);

    r->columns = 0;
    if (status == SDB_OK) status = sdb__recover_scan(r->db, rows, measure_record, r);
    *out_fits = status != SDB_INVALID && (!r->columns || r->columns == saved->table->column_count);
    return status == SDB_INVALID || status == SDB_NOTFOUND ? SDB_OK : status;
}

/* Says why an entry that may not be current is not to be used, or gives NULL. */
static sdb_status find_objection(struct schema_repair *r, const struct saved_entry *saved,
                                 enum salvage_trust trust, const char **out_objection)
{
    bool fits = true;

    *out_objection = NULL;
    if (trust == SALVAGE_REPLACED) {
        *out_objection = "it seems to have been changed since";
    } else if (!saved->entry.keyspace || (saved->table && saved->table->is_view)) {
        *out_objection = "nothing confirms it";
    } else if (saved->table && !saved->table->spec) {
        TRY(compare_with_rows(r, saved, &fits));
        if (!fits) *out_objection = "the rows have other columns";
    }
    return SDB_OK;
}

/* Deletes an entry, and saves its text, if it has any. */
static sdb_status withhold_entry(struct schema_repair *r, sdb_slice key, const struct entry *e)
{
    char label[FOUND_NAME_ROOM];
    sdb_keyspace *found;

    TRY(sdb_del(r->txn, r->schema, key));
    if (!e->kind || !e->name || !e->text) return SDB_OK;
    (void)snprintf(label, sizeof label, "%.10s %.200s %u", e->kind, e->name, e->id);
    TRY(sdb_keyspace_open(r->db, FOUND_DEFINITIONS, 0, &found));
    return sdb_put(NULL, found, (sdb_slice){label, strlen(label)},
                   (sdb_slice){e->text, strlen(e->text)});
}

/* Reports a valid entry that may not be current. SDB_END: it was withheld. */
static sdb_status review_entry(struct schema_repair *r, sdb_slice key,
                               const struct saved_entry *saved, enum salvage_trust trust)
{
    const struct entry *e = &saved->entry;
    const char *objection;
    char message[400], outcome[128] = "";

    TRY(find_objection(r, saved, trust, &objection));
    if (objection) {
        TRY(withhold_entry(r, key, e));
        (void)snprintf(outcome, sizeof outcome, "; it is not used, because %s%s", objection,
                       e->text ? ", and its text is in " FOUND_DEFINITIONS : "");
    }
    (void)snprintf(message, sizeof message,
                   "the definition of %s %.200s may be outdated or dropped%s", e->kind, e->name,
                   outcome);
    TRY(sdb__salvage_report(r->s, (sdb_finding){SDB_FINDING_UNCERTAIN, message,
                                                .table = e->table}));
    return objection ? SDB_END : SDB_OK;
}

/* Whether this is the entry with the schema version and the dialect. */
static bool is_header(sdb_slice key, sdb_slice value)
{
    return key.size == 4 && !get_u32(key.data) &&
           (value.size == 8 || sdb__schema_header_is_standard(key, value)) &&
           get_u64(value.data) < INT64_MAX;
}

static sdb_status check_entry(void *context, sdb_slice key, sdb_slice value)
{
    struct schema_repair *r = context;
    struct saved_entry saved = {.entry.id = key.size == 4 ? be32toh(get_u32(key.data)) : 0};
    const enum salvage_trust trust = sdb__salvage_trust(r->s, r->schema->tree.id, key, value);
    sdb_status status = saved.entry.id ? decode_entry(r, value, &saved.entry) : SDB_CORRUPT;
    char message[400];

    if (is_header(key, value)) return SDB_OK;
    if (status == SDB_OK) status = validate_entry(r, &saved);
    if (status == SDB_OK && trust != SALVAGE_CURRENT) status = review_entry(r, key, &saved, trust);
    if (status == SDB_END) return SDB_OK;
    if (status == SDB_OK) status = save_entry(r, saved);
    if (status == SDB_OK || status == SDB_NOMEM || status == SDB_IO || status == SDB_FULL)
        return status;
    TRY(withhold_entry(r, key, &saved.entry));
    (void)snprintf(message, sizeof message, "the definition of %.200s is invalid or has no table%s",
                   saved.entry.name ? saved.entry.name : "an object",
                   saved.entry.kind && saved.entry.name && saved.entry.text
                       ? "; its text is in " FOUND_DEFINITIONS : "");
    return sdb__salvage_report(r->s, (sdb_finding){SDB_FINDING_LOST, .message = message});
}

/* Stores a new entry, with a copy of the name of its keyspace. */
static sdb_status add_entry(struct schema_repair *r, struct entry entry)
{
    entry.id = r->last_id + 1;
    entry.keyspace = sdb__salvage_keep(r->s, entry.keyspace, strlen(entry.keyspace));
    if (!entry.keyspace || !entry.name) return SDB_NOMEM;
    TRY(save_entry(r, (struct saved_entry){.entry = entry}));
    return sdb__schema_put(r->db, r->txn, &entry);
}

static sdb_status add_constraints(struct schema_repair *r, const struct saved_entry *saved)
{
    char keyspace[FOUND_NAME_ROOM];

    for (const struct index *i = saved->table->indexes; i; i = i->next) {
        if (i->text || saved_named(r, i->name)) continue;
        (void)snprintf(keyspace, sizeof keyspace, "sql/sqlite_autoindex/%u", r->last_id + 1);
        TRY(add_entry(r, (struct entry){.kind = "index", .name = i->name,
                                        .table = saved->entry.name, .keyspace = keyspace}));
    }
    return SDB_OK;
}

/* ---- keyspaces without an entry ----------------------------------------------------------- */

/* SDB_INVALID: this is no row of a rowid table. */
static sdb_status measure_row(void *context, sdb_slice key, sdb_slice value)
{
    return key.size == 8 ? measure_record(context, key, value) : SDB_INVALID;
}

static sdb_status define_found_table(struct schema_repair *r, const char *keyspace)
{
    struct sql_text text = {.allocator = r->s->options.allocator};
    struct entry entry = {.kind = "table", .keyspace = keyspace};
    char name[FOUND_NAME_ROOM];

    (void)snprintf(name, sizeof name, "lost_and_found_%s", keyspace + strlen("sql/"));
    for (char *at = name; *at; at++)
        if (*at == '/') *at = '_';
    entry.name = entry.table = sdb__salvage_keep(r->s, name, strlen(name));
    sdb__text_add(&text, "CREATE TABLE ");
    sdb__text_word(&text, name);
    for (unsigned i = 0; i < r->columns; i++) {
        (void)snprintf(name, sizeof name, "%sc%u", i ? ", " : "(", i);
        sdb__text_add(&text, name);
    }
    sdb__text_add(&text, ")");
    TRY(sdb__text_keep(&text, &r->s->arena, &entry.text));
    TRY(add_entry(r, entry));
    return sdb__salvage_report(r->s, (sdb_finding){SDB_FINDING_UNCERTAIN,
        "it holds the rows of a table whose definition is lost", .keyspace = keyspace});
}

static sdb_status put_found(void *keyspace, sdb_slice key, sdb_slice value)
{
    return sdb_put(NULL, keyspace, key, value);
}

sdb_status sdb__recover_set_aside(struct salvage *s, sdb_db *db, sdb_keyspace *keyspace,
                                  const char *message)
{
    char name[FOUND_NAME_ROOM];
    sdb_keyspace *copy;

    (void)snprintf(name, sizeof name, LOST_AND_FOUND "%s", sdb_keyspace_name(keyspace));
    TRY(sdb_keyspace_open(db, name, 0, &copy));
    TRY(sdb__recover_scan(db, keyspace, put_found, copy));
    return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_UNCERTAIN, message, .keyspace = name});
}

static sdb_status adopt_keyspace(struct schema_repair *r, const char *name)
{
    sdb_keyspace *keyspace;
    sdb_status status;

    TRY(sdb_keyspace_open(r->db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    r->columns = 0;
    status = sdb__recover_scan(r->db, keyspace, measure_row, r);
    if (status != SDB_INVALID) TRY(status);
    if (status == SDB_OK && !r->columns) return sdb_keyspace_drop(keyspace); /* it is empty */
    if (status == SDB_OK && !strchr(name, EXTRA_KEYSPACE_MARK)) return define_found_table(r, name);
    TRY(sdb__recover_set_aside(r->s, r->db, keyspace,
                               "it holds the data of a table or index whose definition is lost"));
    return sdb_keyspace_drop(keyspace);
}

static bool is_schema_damaged(const struct salvage *s)
{
    for (size_t i = 0; i < s->finding_count; i++) {
        const sdb_finding *f = &s->findings[i];

        if ((f->type == SDB_FINDING_LOST || f->type == SDB_FINDING_UNCERTAIN) &&
            (!f->keyspace || strcmp(f->keyspace, SCHEMA_KEYSPACE) == 0))
            return true;
    }
    return false;
}

static sdb_status repair_schema(struct schema_repair *r)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "sql/";
    sdb_status status;

    TRY(sdb__recover_scan(r->db, r->schema, check_entry, r));
    for (const struct saved_entry *e = r->entries; e; e = e->next)
        if (e->table) TRY(add_constraints(r, e));
    if (!is_schema_damaged(r->s)) return SDB_OK;
    while ((status = sdb_keyspace_next(r->db, name, name)) == SDB_OK && !strncmp(name, "sql/", 4))
        if (strchr(name + 4, '/') && !sdb__recover_owner(r->entries, name))
            TRY(adopt_keyspace(r, name));
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__recover_schema(struct salvage *s, sdb_db *db, struct saved_entry **out_entries)
{
    struct schema_repair r = {.s = s, .db = db};
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_status status = sdb_keyspace_next(db, "sql/", name);

    *out_entries = NULL;
    if (status == SDB_END || (status == SDB_OK && strncmp(name, "sql/", 4) != 0)) return SDB_OK;
    TRY(sdb_keyspace_open(db, SCHEMA_KEYSPACE, 0, &r.schema));
    TRY(sdb_txn_begin(db, SDB_TXN_WRITE, &r.txn));
    status = repair_schema(&r);
    *out_entries = r.entries;
    if (status == SDB_OK) return sdb_txn_commit(r.txn);
    sdb_txn_abort(r.txn);
    return status;
}
