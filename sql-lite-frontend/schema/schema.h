/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema.h: tables, indexes and views: what they are, and where their rows are.
 *
 * Idea: keyspace "sql/schema" has an entry for each of them, by its number: kind, name, table, the
 *   keyspace with its rows, and the text that defined it. All of them are read when the schema has
 *   changed, and the text is parsed: there is no second form of a definition that could differ.
 *   Rows and index entries are in keyspaces of their own.
 *   What an entry that has not changed since was made into is taken over from the schema before:
 *   else each of a thousand CREATE TABLE would parse all others again.
 *   Most connections only query and change a few of their tables. So a text is parsed when its
 *   table is first named, until somebody needs them all: then the schema is *whole*, and so are
 *   those that the connection reads behind it. A whole schema finds names in a hash table
 *   (schema_lookup.c), and takes its connection's CREATE and DROP in place (schema_update.c).
 * Invariants: I1 a schema does not change while a running statement other than the one that
 *   changes it holds it. A table is parsed with its indexes and triggers, and with those of its
 *   name in other databases, or not at all.
 *   I2 the entry with key 0 has a number that each change of the schema raises.
 *   I3 a keyspace that no entry names is of nobody: of a definition that was rolled back, or
 *   dropped. It is removed by the next connection that is the only one.
 */
#ifndef SDB_SQL_SCHEMA_H
#define SDB_SQL_SCHEMA_H

#include <sdb/kv.h>

#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/schema_keyspace.h"
#include "sql-lite-frontend/parse/parse.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/strict.h"

/* The numbers that PRAGMA user_version, application_id and inline_values store. */
#define SQL_SETTINGS "sql/settings"
/* An access method's extra keyspace is named like its first one, plus this and a number. */
#define EXTRA_KEYSPACE_MARK '+'

/* What a column does with a value that its type cannot hold as it is (types/stored_value.h). */
enum column_policy { POLICY_KEEP, POLICY_REFUSE, POLICY_ROUND };

struct column {
    const char *name, *type;
    uint8_t affinity, collation, null_conflict;
    struct strict strict;  /* STRICT_NONE: it has only an affinity */
    bool not_null, is_key; /* is_key: of the primary key */
    bool is_hidden;        /* of a virtual table: `*` leaves it out */
    uint8_t policy;        /* enum column_policy */
    bool is_spatial;       /* its values must be the declared geometry or geography */
    bool is_marked;        /* the dialect comment precedes its type (standard_table.h) */
    const struct integer_range *range; /* of SMALLINT and the like, if standard; may be NULL */
    struct expr *generated; /* what it is computed of; NULL: it has values of its own */
    bool stored;           /* that is what it was called: all are */
    struct expr *standard; /* DEFAULT; NULL: nothing */
    const char *standard_text;
    const char *collation_text; /* as it was written; NULL: it was not */
    struct value missing;  /* that of rows from before the column was added */
};

static inline const char *column_collation(const struct column *column)
{
    return column->collation == COLLATION_OWN
               ? column->collation_text : sdb__collation_name((enum ordered_text)column->collation);
}

/* A column of an index. */
struct part {
    int column; /* of the table; ROWID: its key; EXPRESSION: `expr` over its row */
    struct expr *expr;
    const char *collation_text; /* as it was written here; NULL: it was not */
    const char *own_collation;  /* the name, if `collation` is COLLATION_OWN; otherwise NULL */
    uint8_t collation;
    bool descending;
    bool is_exact; /* of a primary key: it keeps equal texts apart, so it cannot be searched */
    double alike, alike_of; /* rows with the same key up to here, of how many (estimate.c); 0: ? */
    bool is_typed_text; /* an expression that has text affinity once it is typed */
};

static inline bool part_has_collation(const struct part *part, uint8_t collation, const char *name)
{
    return part->collation == collation &&
           (collation != COLLATION_OWN || sdb__name_compare(part->own_collation, name) == 0);
}

/* A view's columns are not known before its query is resolved, so its indexes have their names. */
static inline const char *view_part_name(const struct part *part)
{
    const struct expr *name = part->expr->kind == EXPR_COLLATE ? part->expr->left : part->expr;

    return name->kind == EXPR_NAME ? name->name : (const char *)name->value.data;
}

/* Do they have the same column and collation? */
static inline bool parts_are_alike(const struct part *a, const struct part *b)
{
    return a->column == b->column && part_has_collation(a, b->collation, b->own_collation);
}

/* Does a key use a user-defined collation (exec/stored_key.h)? */
static inline bool parts_have_labels(const struct part *parts, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (parts[i].own_collation) return true;
    return false;
}

enum { ROWID = -1, EXPRESSION = -2, REFERENCE_MOST = 32 };
enum origin { ORIGIN_CREATED, ORIGIN_UNIQUE, ORIGIN_PRIMARY };

enum index_state {
    INDEX_READY,
    INDEX_STALE,      /* awaits a migration (legacy/schema/outdated.h); writers leave it alone */
    INDEX_DUPLICATES, /* UNIQUE, but existing keys collide: it is stored like a non-unique index */
    TABLE_HAS_FAILED_VALUES = INDEX_DUPLICATES /* the meaning of that flag in a table's entry */
};

struct index {
    struct index *next; /* of the same table */
    const char *name;
    struct table *table;
    struct part *parts;
    unsigned count;
    bool unique;
    uint8_t conflict, origin;
    uint8_t state;            /* enum index_state */
    uint32_t id;
    struct expr *where;       /* of a partial one */
    bool has_expressions;     /* some of its parts are */
    bool reads_zone;          /* it may depend on the time zone (legacy/schema/impure_dates.h) */
    const char *text;         /* NULL: of a constraint */
    sdb_keyspace *keyspace;
    uint64_t rows;            /* about */
    const struct method_spec *spec; /* NULL: it is a B-tree */
    /* The columns that its method declares, once sdb__method_connect has asked. */
    struct column *columns;
    unsigned column_count;
    bool is_connected;
};

/* Whether a query may read it. */
static inline bool index_is_readable(const struct index *index)
{
    return index->state == INDEX_READY && !index->reads_zone;
}

static inline bool index_has_labels(const struct index *index)
{
    return !index->spec && parts_have_labels(index->parts, index->count);
}

struct trigger {
    struct trigger *next;     /* of the same table, an older one */
    const char *name, *text;
    uint8_t time, event;
    struct items columns;     /* UPDATE OF */
    uint32_t id;
    uint8_t database;         /* a temporary one may be of a table elsewhere */
    struct table *table;      /* NULL: it is among the schema's `strays` */
    const char *on;           /* the name of its table, as its definition spells it */
};

/* REFERENCES */
struct reference {
    struct reference *next;
    int *columns;             /* of the table that has it */
    unsigned count;
    const char *parent;
    struct items target;      /* names; none: the primary key */
    struct actions actions;
};

struct check {
    struct check *next;
    const char *name, *text;
    struct expr *expr;
};

struct table {
    struct table *next;       /* in the order of their numbers */
    struct table *previous;
    const char *name, *text;
    const char *schema;       /* what its database is called */
    uint32_t id;
    uint32_t stack_bytes;     /* what a pass over its deepest definition or index takes */
    uint8_t database;         /* and its number */
    struct column *columns;   /* a view's: NULL */
    unsigned column_count;
    int rowid;                /* the column that is the row's number; ROWID: none is */
    bool without_rowid, strict, autoincrement;
    bool is_typed; /* TYPED: only columns of sdb's own types are as in a STRICT table */
    bool is_standard;         /* it was defined in the standard dialect, and so is also `strict` */
    bool is_always_numbered;  /* its rowid is GENERATED ALWAYS AS IDENTITY */
    uint8_t policy;           /* enum column_policy: of the columns that its options give a type */
    int64_t first_number;     /* of a SERIAL or identity column; 0: it has none */
    uint8_t rowid_conflict;
    uint8_t engine;           /* sdb_engine: of its keyspace, and those of its indexes */
    struct part *key;         /* WITHOUT ROWID: the primary key */
    unsigned key_count;
    unsigned key_number;      /* which it has among the indexes of constraints, from 1 */
    struct index *twin;       /* of a UNIQUE that says the same: none of `indexes`; or NULL */
    unsigned twin_place;      /* how many of those were written before it */
    struct check *checks;
    struct index *indexes;
    struct trigger *triggers;
    struct reference *references;
    bool is_view, is_kept;    /* is_kept: it was there in the schema before, and is the same */
    uint8_t materialization;  /* of a view; unless it is MATERIALIZED_NO, it has a keyspace */
    bool is_stale;            /* its generated columns, or a view's rows, await a migration */
    bool has_exact_key;       /* a part of its primary key is_exact */
    bool is_named, is_examined; /* by a statement; by legacy/api/adopt.c */
    bool has_failed_values;   /* of VIRTUAL columns (resolve/failed_values.h) */
    struct items names;       /* a view's column names, if they are given */
    sdb_keyspace *keyspace;
    uint64_t rows;            /* about */
    unsigned asked;           /* how often that was looked at behind a commit */
    uint64_t counted;         /* 1 + sdb__keyspace_commits by then; 0: it never was */
    uint64_t changer_epoch;   /* while it is the connection's, the next three are valid: */
    const struct changer *last_changer;
    int64_t last_number;      /* the highest rowid, if knows_last */
    bool knows_last;
    uint64_t rollbacks;       /* sdb__txn_rollbacks when its last change began */
    const struct table_method *method;
    /*
     * A virtual table has a `spec`, and no columns until sdb__method_connect sets `sql`. A table
     * with a table engine has a `spec` too, but its columns come from its own definition. A row
     * table has `sql` from the start.
     */
    const struct method_spec *spec;
    struct sdb_sql *sql;
    bool computes_hidden, is_direct_only, is_readonly, needs_trust; /* as its method says */
};

extern const struct table_method sdb__row_tables, sdb__virtual_tables, sdb__engine_tables;

static inline bool table_has_engine(const struct table *table)
{
    return table->spec && table->spec->is_engine;
}

static inline bool table_is_virtual(const struct table *table)
{
    return table->spec && !table->spec->is_engine;
}

/* Whether an index may hold the values of generated columns, or results that depend on them. */
static inline bool index_may_use_generated(const struct index *index)
{
    for (unsigned i = 0; i < index->count; i++) {
        const int column = index->parts[i].column;

        if (column >= 0 && index->table->columns[column].generated) return true;
    }
    return index->has_expressions || index->where;
}

/* The primary key of a WITHOUT ROWID table as the index that it is. */
static inline struct index table_key(struct table *table)
{
    return (struct index){.name = table->name, .table = table, .parts = table->key,
                          .count = table->key_count, .unique = true, .origin = ORIGIN_PRIMARY,
                          .keyspace = table->keyspace};
}

/* What definitions were parsed into: of a schema and those behind it, which share it. */
struct parsed {
    struct arena arena;
    uint64_t whole; /* bytes, when all of a schema had been parsed */
    unsigned uses;
    /* The most of any table. A statement needs it if it may meet tables that it does not name. */
    uint32_t stack_bytes;
};

/* A hash table of names (schema_lookup.c). */
struct name_lookup {
    struct name_node **buckets;
    size_t size, count; /* buckets and nodes */
};

/* Entries that the running statement has created or dropped (schema_update.c). */
struct schema_log {
    struct buffer changes;
    uint64_t versions[DATABASES_MOST]; /* after these changes */
    size_t dropped;                    /* entries dropped in place since the schema was read */
    bool is_half_applied;              /* an update failed: the next schema may reuse nothing */
};

struct schema {
    struct arena arena;
    struct parsed *parsed;
    struct made_list {
        struct made *items; /* of each entry, in their order */
        size_t count, capacity;
    } made[DATABASES_MOST];
    struct table *tables;                 /* that are parsed; temporary ones first: they hide */
    struct table *tails[DATABASES_MOST];  /* the last of each database; NULL: it has none */
    bool is_whole;                        /* all are parsed, and are in `lookup` */
    bool has_materialized;                /* false: no view is materialized */
    struct name_lookup lookup;
    struct schema_log log;
    struct sdb_trie *used;                /* schema_find.c; NULL: no name has been yet */
    struct trigger *strays;               /* temporary ones, whose tables are detached */
    const char *names[DATABASES_MOST];    /* of the databases; NULL: there is none */
    const char *paths[DATABASES_MOST];    /* NULL: it is not there yet */
    uint64_t versions[DATABASES_MOST];
    bool is_standard[DATABASES_MOST];     /* PRAGMA dialect */
    uint64_t sights[DATABASES_MOST];      /* of the last readers who saw those; 0: none */
    bool has_one_sight[DATABASES_MOST];   /* it is valid for no other snapshot than `sights` */
    uint32_t next_ids[DATABASES_MOST];    /* 0: the highest one is taken */
    unsigned outdated_entries;            /* legacy/schema/outdated.h */
    unsigned migration_tried;             /* 1 + the connection's `settings` at the last attempt */
    unsigned attached; /* that its connection had when it was read */
    unsigned uses; /* of the connection, and of statements that were planned for it */
    const struct own_function *functions; /* that the connection has of its own */
    struct collations *collations;        /* likewise */
    struct sdb_sql *sql;
    struct keyspace_holds keyspaces; /* all that its entries have named */
    struct schema *next, **link;     /* in the list of its connection; link NULL: it is in none */
};

/* One of a connection's databases; its place among them is its number. */
struct database {
    char *name; /* NULL: there is none */
    sdb_db *db; /* NULL: nobody has needed it yet (temp) */
    struct sql_counters *counters; /* of `db` (connection.h) */
    bool is_counted; /* among its SQL connections is this one */
    bool is_readonly; /* for this connection */
    bool is_extra;   /* PRAGMA synchronous was told EXTRA, which is FULL */
    uint8_t secure_delete;   /* PRAGMA secure_delete: 0, 1, or 2 for FAST */
    bool is_erasure_delayed; /* by the last PRAGMA wal_checkpoint */
    bool has_two_phase;      /* the connection has prepared a transaction, or finished one */
    sdb_durability durability; /* that it stands for; DEFAULT: it was told nothing */
    uint64_t cache_bytes; /* its request for PRAGMA cache_size (cache_size.h) */
    uint64_t mmap_bytes;  /* and for PRAGMA mmap_size (mmap_size.h) */
    bool has_cache_request;
    uint32_t pages_most; /* PRAGMA max_page_count; 0: it was told nothing */
    uint64_t own_commits;  /* of sdb__db_data_version: the connection's */
    uint64_t seen_commits; /* the others, when its last transaction began: PRAGMA data_version */
    uint64_t epoch;        /* sdb__txn_epoch of that transaction */
    uint64_t held_commits, held_snapshot; /* while it is held (held_reads.h) */
    uint64_t noted_commits, own_since;    /* see database_own_since */
    /* The rest is for sdb/locking.h. */
    uint64_t begun_commits, begun_version; /* of other connections and handles, by its snapshot */
    bool is_exclusive;                     /* PRAGMA locking_mode */
    struct exclusion *exclusion;           /* NULL until it is used in that mode */
};

/*
 * Reads the schemas of DATABASES_MOST databases as their transactions see them. `before`: the one
 * that the connection has had, or NULL; `attached`: as it has it now. *out is owned:
 * sdb__schema_free, once for each use.
 */
SDB_MUST_USE sdb_status sdb__schema_read(const struct database *databases, sdb_txn *const *txns,
                                         unsigned attached, const sdb_allocator *allocator,
                                         const struct schema *before, struct schema **out);
void sdb__schema_free(struct schema *schema, const sdb_allocator *allocator);

/* Whether the only change among the databases since it was read is that temp has been created. */
static inline bool schema_lacks_only_temp(const struct schema *schema, sdb_txn *const *txns,
                                          unsigned attached)
{
    return attached == schema->attached + 1 && !schema->paths[DATABASE_TEMP] && txns[DATABASE_TEMP];
}

/* Parses the tables of a name; NULL: makes it whole. If that fails it is as it was (I1). */
SDB_MUST_USE sdb_status sdb__schema_parse(const struct schema *schema, const char *name);
/* How many keyspaces its entries of a database name. */
size_t sdb__schema_keyspaces(const struct schema *schema, int database);
/* Whether an entry of a whole schema has the keyspace with this name. */
bool sdb__schema_has_keyspace(const struct schema *schema, int database, sdb_slice name);
/* Does an entry with that keyspace have that text? */
bool sdb__schema_defines(const struct schema *schema, int database, const sdb_keyspace *keyspace,
                         const char *text);
/* The number that says which schema `txn` sees; 0: there is none. */
SDB_MUST_USE sdb_status sdb__schema_version(sdb_db *db, sdb_txn *txn, uint64_t *out_version);
/* Stores PRAGMA dialect, which counts as a change of the schema. */
SDB_MUST_USE sdb_status sdb__schema_set_dialect(sdb_db *db, sdb_txn *txn, bool is_standard);
/*
 * A number that is another one whenever some schema of this process may be: who had looked in a
 * transaction by then need not look again. `stir`: because one may be what it was before.
 */
uint64_t sdb__schema_stirred(bool stir);

/* The number of a database; DATABASE_ANY: name is NULL; DATABASES_MOST: there is none. */
int sdb__schema_database(const struct schema *schema, const char *name);
/* The table of a name in one database, or the first that is found in any; NULL: there is none. */
SDB_MUST_USE sdb_status sdb__schema_use(const struct schema *schema, int database, const char *name,
                                        struct table **out);
/* The same of a schema that is whole, or of a name that has been used; and among `from` on. */
struct table *sdb__schema_table(const struct schema *schema, int database, const char *name);
struct table *sdb__table_named(struct table *from, int database, const char *name);
/* The parsed table with an entry number, or NULL. */
struct table *sdb__schema_table_by_id(const struct schema *schema, int database, uint32_t id);

/* A foreign key and the table that declares it. Zero-initialize to start an iteration. */
struct child_key {
    const struct table *table;
    const struct reference *reference;
    const struct name_node *node;
};
/* Moves to the next foreign key of a whole schema that refers to `parent`, the newest first. */
bool sdb__schema_next_child(const struct schema *schema, const struct table *parent,
                            struct child_key *key);

/* The table that a trigger in that database is of. */
struct table *sdb__schema_fires(const struct schema *schema, int database,
                                const struct definition *trigger);
struct trigger *sdb__schema_trigger(const struct schema *schema, int database, const char *name);
struct index *sdb__schema_index(const struct schema *schema, int database, const char *name);
/* A table's indexes, the newest first, and NULL behind them. NULL: there is no memory. */
const struct index **sdb__table_indexes(struct arena *arena, const struct table *table);
int sdb__table_column(const struct table *table, const char *name); /* ROWID - 1: there is none */

/* Has a schema be whole for who plans. False: `p` has failed. */
static inline bool schema_complete(struct parse *p, const struct schema *schema)
{
    if (p->status == SDB_OK) p->status = sdb__schema_parse(schema, NULL);
    parse_need_stack(p, schema->parsed->stack_bytes);
    return p->status == SDB_OK;
}

/* sdb__schema_use for who plans; NULL also if `p` has failed. */
static inline struct table *schema_use(struct parse *p, const struct schema *schema, int database,
                                       const char *name)
{
    struct table *table = NULL;

    if (p->status == SDB_OK) p->status = sdb__schema_use(schema, database, name, &table);
    if (table) parse_need_stack(p, table->stack_bytes);
    if (table) table->is_named = true;
    return p->status == SDB_OK ? table : NULL;
}

/* What an entry says. */
struct entry {
    uint32_t id;
    const char *kind, *name, *table, *keyspace, *text; /* text: NULL: of a constraint */
    bool has_time_mark; /* its keys are known to have no trailing zeros */
};
/* Writes an entry. One that replaces an entry of the same number inherits its state and marks. */
SDB_MUST_USE sdb_status sdb__schema_put(sdb_db *db, sdb_txn *txn, const struct entry *entry);
/* Records that the data of entry `id` of `schema` is current, or with INDEX_STALE invalid. */
SDB_MUST_USE sdb_status sdb__schema_mark(sdb_db *db, sdb_txn *txn, const struct schema *schema,
                                         int database, uint32_t id, enum index_state state);
SDB_MUST_USE sdb_status sdb__schema_del(sdb_db *db, sdb_txn *txn, uint32_t id);

/* Starts an empty log of changes. */
void sdb__schema_log_clear(struct schema *schema);
/* Stores a new entry, or deletes entry->id if entry->kind is NULL, and logs that. */
SDB_MUST_USE sdb_status sdb__schema_write_logged(sdb_db *db, sdb_txn *txn, struct schema *schema,
                                                 int database, const struct entry *entry);
/*
 * Applies the log in place if it is all that has changed. Otherwise, and after an error, the
 * schema's versions differ from those of `txns`, and it must be read again.
 */
SDB_MUST_USE sdb_status sdb__schema_apply_log(const struct database *databases,
                                              sdb_txn *const *txns, struct schema *schema);

/*
 * Makes a table of its definition, but for its keyspaces, in the schema's arena. Its indexes are
 * those that its constraints need. `p`: of the definition, for mistakes.
 */
SDB_MUST_USE sdb_status sdb__table_define(struct parse *p, const struct definition *definition,
                                          struct table **out);
/* What the index of a table's constraint with that number is called. NULL: p->status. */
const char *sdb__constraint_name(struct parse *p, const struct table *table, unsigned number);
/*
 * Has a table WITHOUT ROWID that was just defined be one whose primary key is counted last, and
 * stands for no UNIQUE (docs/format/sql.md).
 */
SDB_MUST_USE sdb_status sdb__table_key_last(struct parse *p, struct table *table);
SDB_MUST_USE sdb_status sdb__index_define(struct parse *p, const struct definition *definition,
                                          struct table *table, struct index **out);

static inline void sdb__text_table(struct sql_text *t, const struct table *table)
{
    sdb__text_place(t, table->schema, table->name);
}

/* The type of an unresolved index expression, as far as it decides the order of the keys. */
struct strict sdb__key_type(const struct table *table, const struct expr *x);

/* The database whose schema a table of that name is (sqlite_schema); DATABASE_ANY: it is none. */
int sdb__catalog_of(int database, const char *name);

#endif
