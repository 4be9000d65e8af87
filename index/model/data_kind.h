/* SPDX-License-Identifier: Apache-2.0 */
/*
 * data_kind.h: the descriptor by which a feature tells backup, dump, check and the rest of its
 * data. sql-lite-frontend/kinds has the list and the operations.
 *
 * Most kinds only say where they are stored. A kind with `methods` is in the SQL schema: it is
 * copied by statements, checked by its access methods and removed by DROP. A kind with `keyspaces`
 * is copied entry by entry, with the keyspaces' settings, and removed with them.
 */
#ifndef SDB_INDEX_MODEL_DATA_KIND_H
#define SDB_INDEX_MODEL_DATA_KIND_H

#include <assert.h>
#include <sdb/kinds.h>
#include <stdbool.h>
#include <string.h>

#define KIND_NAMES(...) ((const char *const[]){__VA_ARGS__, NULL})
#define KIND_IN_SDB (SDB_COPY_BACKUP | SDB_COPY_LOGICAL)
#define KIND_USE_BACKUP "use 'sdb backup' to copy them"
/* The facts of a kind that all of sdb's own formats hold. */
#define KIND_FACTS(kind_name) {(kind_name), KIND_IN_SDB, KIND_USE_BACKUP}
/* The same, if SQLite gets its rows in an ordinary table. */
#define KIND_TABLE_FACTS(kind_name) KIND_FACTS(kind_name), .exports_rows = true
#define KIND_SQLITE_FACTS(kind_name) {(kind_name), KIND_IN_SDB | SDB_COPY_SQLITE, KIND_USE_BACKUP}

struct table_reload;

/* One kind in one snapshot of a database. */
struct kind_scope {
    const struct data_kind *kind;
    sdb_db *db;
    sdb_txn *txn;
    sdb_sql *sql; /* NULL if no kind in the SQL schema is visited */
    int database;
    sdb_keyspace *keyspace; /* the one being visited */
    sdb_kind_item_fn item;
    void *context;
};

typedef sdb_status kind_entry_fn(struct kind_scope *scope, sdb_slice key, sdb_slice value);

/* Only `facts` is required. */
struct data_kind {
    sdb_kind facts;

    const char *const *methods;   /* its table engines, modules and index methods */
    const char *const *keyspaces; /* a name that ends with '/' is a prefix */
    const struct data_kind *host; /* or the kind whose keyspaces it shares */
    const sdb_table_copy *copy;   /* for a module; without it, logical copies fail */
    bool exports_rows;            /* to an ordinary table of SQLite */
    bool is_derived;              /* from another table, so it can be created again */
    bool has_exact_time;          /* all that is compared with its TIMESTAMP must be a time */
    bool is_restored_last;        /* writes to other keyspaces change it */
    bool stays_unless_copied;     /* a destination keeps its own if the source has no entries */
    bool is_cached;               /* by a data model, so it cannot be replaced while in use */
    bool is_in_other_files;       /* so a copy of the database fails, unless it may be partial */
    const char *remote_noun;      /* what to call one item, if each is reported by itself */

    /*
     * Reports its items with kind_item. It is called for each of its keyspaces, or once if it has
     * none. Without it, the items are the names that follow `catalog` in keys, or the keyspaces.
     */
    sdb_status (*list)(struct kind_scope *scope);
    sdb_slice catalog;
    /* Reports the items in scope->keyspace that clients see as keys of the keyspace `owner`. */
    sdb_status (*list_keys_of)(struct kind_scope *scope, const char *owner);
    /* Returns SDB_CORRUPT, with a message, for an entry that it could not use. */
    kind_entry_fn *check;
    /* Sees each entry that a copy or a dump restores, to update its state in memory. */
    kind_entry_fn *restore;
    /*
     * How sdb_recover repairs a table that lost data: by a statement, in which @ is the table, or
     * by copying its readable rows (api/recover_schema.h). The default copies them in one scan.
     */
    const char *rebuild;
    sdb_status (*reload)(struct table_reload *reload);
    sdb_status (*vacuum)(sdb_sql *sql, int database);
    /* Removes one item. Kinds that it hosts are removed first. */
    sdb_status (*drop)(struct kind_scope *scope, const char *name);
    const char *drop_advice; /* if it cannot be removed here: what to do instead */
    bool blocks_host_drop;   /* and its host cannot be removed while it has items */
};

/* Any result but SDB_OK ends the listing, and must be passed up. */
static inline sdb_status kind_item(struct kind_scope *scope, sdb_slice name)
{
    return scope->item(scope->context, &scope->kind->facts, name);
}

static inline sdb_status kind_item_named(struct kind_scope *scope, const char *name)
{
    return kind_item(scope, (sdb_slice){name, strlen(name)});
}

/* The first byte of a key, by which most kinds tell their records apart, or -1. */
static inline int kind_tag(sdb_slice key)
{
    return key.size ? *(const uint8_t *)key.data : -1;
}

/* Reports each distinct name that follows `prefix` in a key and ends at a NUL or with the key. */
SDB_MUST_USE sdb_status sdb__kind_list_names(struct kind_scope *scope, sdb_slice prefix);
/* Visits the entries with a prefix, until `fn` returns anything but SDB_OK, which is the result. */
SDB_MUST_USE sdb_status sdb__kind_scan(struct kind_scope *scope, sdb_slice prefix,
                                       kind_entry_fn *fn);
/* SDB_OK if the keyspace has an entry, otherwise SDB_END. */
SDB_MUST_USE sdb_status sdb__kind_has_entries(sdb_txn *txn, sdb_keyspace *keyspace);
/* Drops a keyspace that has no entry. It fails, and loses nothing, if another writer is first. */
SDB_MUST_USE sdb_status sdb__kind_drop_if_empty(sdb_db *db, sdb_keyspace *keyspace);

/* The kinds of the key-value store (storage_kinds.c). */
extern const struct data_kind sdb__kind_keyspaces, sdb__kind_crdts, sdb__kind_dictionaries,
    sdb__kind_sync_state, sdb__kind_snapshots, sdb__kind_prepared;

#endif
