/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writer.h: rows written into a table: their types, constraints and indexes.
 *
 * Whoever writes puts the new row's values into `row`, and its number into `number`, and calls
 * insert, or update with what the row was. Constraints are tried before anything is written, so a
 * row is written whole or not at all; whoever writes several undoes the others by a savepoint.
 */
#ifndef SDB_SQL_WRITER_H
#define SDB_SQL_WRITER_H

#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/schema/table_method.h"

/* The row of an AUTOINCREMENT table in sqlite_sequence. */
struct stored_sequence {
    int64_t rowid; /* if it does not exist: the last one that is no slot */
    int64_t value;
    bool exists, merges;
    bool creates; /* the row need not be committed */
};

struct writer {
    struct planner *planner;
    struct table *table;
    struct value *row;       /* a value for each column */
    struct value number;     /* the row's; nothing: the next one */
    struct value *number_at; /* where expressions see it */
    struct binding *bindings; /* to the row, for expressions over it */
    unsigned width;
    struct code **standards; /* DEFAULT, by column; NULL: nothing, or it is never needed */
    struct generating {
        int column;
        struct code *code;
        bool is_kept;        /* sdb__writer_regenerate leaves its stored value alone */
        bool may_drift;      /* an update that sets none of its inputs leaves it alone */
    } *generated;            /* columns that are computed, in the order in which that is done */
    unsigned generated_count;
    struct code **checks;    /* NULL: one that is not tried */
    uint8_t *type_checks;    /* by column: enum column_check; NULL: no column has one */
    struct code **wheres;    /* of partial indexes, by index; NULL: of others */
    struct code ***parts;    /* of indexes with expressions: by index, then by part */
    struct value *seen;      /* what is in `row` while expressions see another one */
    enum conflict conflict;
    struct upsert *upserts;
    struct references *references; /* that its rows may break; NULL: none */
    struct matviews *views;  /* the materialized views to maintain; NULL: none */
    struct eval eval;
    struct buffer key, record, entry;
    struct buffer old_key;   /* of the row that is updated or deleted */
    /* of the row that is in the way */
    struct buffer other_key;
    struct value *other;     /* its values; then its number */
    struct buffer other_record; /* its texts point into this, or into the next */
    struct arena other_texts;
    struct keyset entered;   /* CREATE UNIQUE INDEX: keys, for as long as there is room for them */
    bool has_more;           /* there were others */
    uint64_t *entries;       /* by index, how many rows were found there: verify */
    struct index_drift *drifts; /* by index; NULL: none may drift (entry_drift.h) */
    bool *stays;             /* by index, while a row is updated: its entry does */
    struct trial {
        const struct index *index; /* NULL: the row's own key */
        unsigned at;               /* the index's number */
        struct upsert *upsert;     /* the ON CONFLICT for it, while w->upserts is set; or NULL */
    } *trials;               /* unique keys, in the order in which they are tried */
    struct trial *update_trials; /* the same keys, for DO UPDATE */
    unsigned trial_count;
    bool goes_on;            /* the statement has given a row a number, or was asked for one */
    bool is_adding_column; /* the row is an old one, and may get failed values */
    bool has_sqlite_order;   /* its statement is in SQLite's dialect (docs/sql-write-order.md) */
    bool has_replaced;       /* it has removed rows that were in the way */
    /* By index, for those with a method; or of a virtual table. NULL: the table has neither. */
    struct method_ref *method_refs;
    struct value *method_keys;
    bool *assigned;          /* by column of a virtual table: INSERT or UPDATE sets it */
    struct triggers *removal; /* what is done when it does; NULL: nothing (recursive_triggers) */
    const struct table *sequences; /* AUTOINCREMENT: sqlite_sequence, and the table's row in it */
    struct stored_sequence sequence;
    bool knows_sequence;         /* that is current for as long as the table's knows_last is */
    /* By column. An old value that is chunked, and that nothing reads, may be a stand-in. */
    bool *reads;                 /* an expression does; see sdb__writer_note_reads */
    const bool *needs;           /* anything does; NULL: all are needed */
    bool *carries;               /* an update neither needs nor sets it; NULL: there is none */
    bool is_updating;            /* `row` was made from an old one, so `carries` applies */
    const int *targets;          /* of that update; see sdb__writer_note_targets */
    bool *changes;               /* what they may change; NULL: nothing depends on that */
    sdb_keyspace *chunks;        /* the table's chunk keyspace or NULL, */
    uint64_t chunks_version;     /* as of this sdb__txn_catalog_version */
    struct record_columns *other_columns; /* decodes a record into `other` */
};

static inline sdb_txn *writer_txn(const struct writer *w)
{
    return table_txn(w->eval.run, w->table);
}

/* The statement's OR clause, or else the constraint's own ON CONFLICT. */
static inline enum conflict writer_policy(const struct writer *w, uint8_t own)
{
    if (w->conflict != CONFLICT_DEFAULT) return w->conflict;
    return own != CONFLICT_DEFAULT ? (enum conflict)own : CONFLICT_ABORT;
}

/* `over`: the table as a source alone (sdb__resolve_table). NULL: it failed. */
struct writer *sdb__writer_new(struct planner *planner, struct resolver *r, struct select *over,
                               enum conflict conflict, struct upsert *upserts);
/* Compiles a resolved expression of the table's definition, or NULL, over the written row. */
struct code *sdb__writer_compile(struct writer *w, struct expr *x);
/* Gives most of its memory back, or all. */
void sdb__writer_rest(struct writer *w);
void sdb__writer_done(struct writer *w);

/* Before its first row. `again`: nobody has written to the table since its last one. */
SDB_MUST_USE sdb_status sdb__writer_begin(struct writer *w, bool again);

/* Computes generated columns, applies affinities, and checks types, NOT NULL and CHECK. */
SDB_MUST_USE sdb_status sdb__writer_validate(struct writer *w, bool *out_skip);
/* In SQLite's order, checks the types of the columns that are not generated. */
SDB_MUST_USE sdb_status sdb__writer_check_types_early(struct writer *w);
/* Fails with SDB_CONSTRAINT for a NOT NULL or UNIQUE constraint on `columns`. */
sdb_status sdb__writer_violation(const struct writer *w, enum conflict how, const char *kind,
                                 const char *columns);
/* The part of sdb__writer_validate for w->type_checks, which is not NULL (type_checks.c). */
SDB_MUST_USE sdb_status sdb__type_checks_run(struct writer *w);
SDB_MUST_USE sdb_status sdb__writer_insert(struct writer *w, enum written *out_written,
                                           struct upsert **out_upsert);
/* The row had key `key` and values `old`, whose last one is its number. */
SDB_MUST_USE sdb_status sdb__writer_update(struct writer *w, sdb_slice key,
                                           const struct value *old, enum written *out_written);
SDB_MUST_USE sdb_status sdb__writer_delete(struct writer *w, sdb_slice key,
                                           const struct value *old);
/* Enters the row, which is there, in index number `at`. */
SDB_MUST_USE sdb_status sdb__writer_enter(struct writer *w, const struct index *index, unsigned at);
/*
 * Is the row, which is there, in all indexes as it should be? SDB_CORRUPT: no. After all rows:
 * verified: have the indexes entries of no others?
 */
SDB_MUST_USE sdb_status sdb__writer_verify(struct writer *w);
SDB_MUST_USE sdb_status sdb__writer_verified(struct writer *w);
/* Writes the row, which is there, without a column, or with those that are computed. */
SDB_MUST_USE sdb_status sdb__writer_shorten(struct writer *w, unsigned column);
SDB_MUST_USE sdb_status sdb__writer_widen(struct writer *w);
/*
 * Has *row, which was read before, be what it is by now; SDB_NOTFOUND: it is gone. keep_other: the
 * row that is in the way. Both stay until eval.texts is reset.
 */
SDB_MUST_USE sdb_status sdb__writer_read(struct writer *w, const struct value **row);
/* Reads the row with the key w->other_key into w->other. */
SDB_MUST_USE sdb_status sdb__writer_read_other(struct writer *w);
SDB_MUST_USE sdb_status sdb__writer_keep_other(struct writer *w, const struct value **out);
SDB_MUST_USE sdb_status sdb__writer_primary_key(struct writer *w, const struct value *row,
                                                struct buffer *out);

/* The key of a row of the table. */
SDB_MUST_USE static inline sdb_status sdb__writer_key(struct writer *w, const struct value *row,
                                                      int64_t number, struct buffer *out)
{
    if (w->table->without_rowid) return sdb__writer_primary_key(w, row, out);
    const sdb_status status = sdb__buffer_reserve(w->eval.run->allocator, out, ROW_NUMBER_SIZE);

    if (status != SDB_OK) return status;
    put_row_number(out->data, number);
    out->size = ROW_NUMBER_SIZE;
    return SDB_OK;
}

/* ---- chunked values (row_chunks.c) --------------------------------------------------------- */

/* Records that expressions read the used columns of a source for the table; NULL: any column. */
void sdb__writer_note_reads(struct writer *w, const struct source *source);
/* The table's chunk keyspace, or NULL. */
sdb_keyspace *sdb__writer_chunks(struct writer *w);
/* Encodes the first `count` values of w->row in w->record, and puts that under w->key. */
SDB_MUST_USE sdb_status sdb__writer_put_record(struct writer *w, unsigned count, bool overwrites);
/* Replaces the stand-ins in w->row with the values of the stored row `key`. */
SDB_MUST_USE sdb_status sdb__writer_load_carried(struct writer *w, sdb_slice key);
SDB_MUST_USE sdb_status sdb__writer_delete_chunks(struct writer *w, sdb_slice key);
SDB_MUST_USE sdb_status sdb__writer_delete_all_chunks(struct writer *w);

static inline bool writer_may_hold_stand_in(const struct writer *w, unsigned column)
{
    return w->is_updating && w->carries && w->carries[column] && value_is_bytes(&w->row[column]) &&
           !w->row[column].size;
}

/* ---- columns that are computed (generated.c) ----------------------------------------------- */

void sdb__generated_plan(struct writer *w, struct resolver *r, struct select *over);
/*
 * Adds to `changes` what an update of `targets` changes, also through generated columns. It has an
 * element for each column, and then one for the rowid.
 */
void sdb__writer_mark_changes(const struct writer *w, const int *targets, unsigned count,
                              bool *changes);
/* Whether a key, or an index with its WHERE, reads one of those. */
bool sdb__changes_reach_parts(const struct table *table, const bool *changes,
                              const struct part *parts, unsigned count);
bool sdb__changes_reach_index(const bool *changes, const struct index *index);
/* Decides which stored results an update of `targets` keeps, because they may have drifted. */
void sdb__writer_note_targets(struct writer *w, const int *targets, unsigned count);
/* Computes them for the row, whose values are then of their columns' types: triggers see them. */
SDB_MUST_USE sdb_status sdb__writer_generate(struct writer *w);
/*
 * Recomputes them for a stored row, without checking constraints. A value stays if its column
 * `is_kept`, or if its expression fails or reads the clock for this row.
 */
SDB_MUST_USE sdb_status sdb__writer_regenerate(struct writer *w, bool *out_changed);

/* ---- rows in the way (conflict.c) ---------------------------------------------------------- */

/*
 * Has unique keys tried in their order, once the targets of ON CONFLICT are resolved; `p` fails if
 * one of them is no key. w->trials stays NULL when there is no memory.
 */
void sdb__writer_order(struct writer *w, struct parse *p);
/* Is an ON CONFLICT for that key? index NULL: the row's own. */
bool sdb__upsert_is_for(const struct writer *w, const struct upsert *upsert,
                        const struct index *index);

/* ---- numbers of new rows (sequences.c) ---------------------------------------------------- */

/* The new row's number, and whether one is there that has it. */
SDB_MUST_USE sdb_status sdb__number_take(struct writer *w, int64_t *out, bool *out_taken);
/* AUTOINCREMENT: a number is used up by a row that is to be inserted, whether it is or not. */
SDB_MUST_USE sdb_status sdb__number_use(struct writer *w, int64_t number);
/*
 * sdb__change_run for a whole statement, whose list of all changers is `changers`. If it succeeds,
 * the AUTOINCREMENT counters of the tables that they insert into are stored.
 */
struct changer;
struct rowlist;
SDB_MUST_USE sdb_status sdb__sequences_run(struct changer *changer, const struct changer *changers,
                                           struct rowlist *returned);
/* What was given for one is no integer. */
sdb_status sdb__number_mismatch(const struct writer *w);

/* ---- entries of indexes (entries.c) ------------------------------------------------------- */

/*
 * The key of an index entry, without the row's, in w->entry. *out_alone: it stands alone, for it is
 * unique and no part of it is nothing.
 */
SDB_MUST_USE sdb_status sdb__entry_key(struct writer *w, const struct index *index,
                                       const struct value *row, int64_t number, bool *out_alone);
/* Has the row in w->row an entry in an index, whose number is `at`? */
SDB_MUST_USE sdb_status sdb__entry_has(struct writer *w, const struct index *index, unsigned at,
                                       bool *out);
SDB_MUST_USE sdb_status sdb__entry_put(struct writer *w, const struct index *index,
                                       const struct value *row, int64_t number, sdb_slice key);
/*
 * The uniqueness check of an index that is old or not READY: does writing w->row, whose key is
 * `own` if it exists, add a duplicate? Then w->other_key is the key of a row that it collides with.
 */
SDB_MUST_USE sdb_status sdb__entry_collides(struct writer *w, const struct trial *t, int64_t number,
                                            sdb_slice own, bool *out);
/* Whether a row but `own` equals w->row in an index that is old or has duplicates. */
SDB_MUST_USE sdb_status sdb__entry_find_equal(struct writer *w, const struct index *index,
                                              int64_t number, sdb_slice own, bool *out_found);
/* A partial index may have no entry of the row, and another's with the same key. */
SDB_MUST_USE sdb_status sdb__entry_del(struct writer *w, const struct index *index,
                                       const struct value *row, int64_t number, sdb_slice key);
/* Is the entry of the row that was `old` also that of w->row, which has the same key? */
bool sdb__entry_stays(const struct writer *w, const struct index *index, const struct value *old);
SDB_MUST_USE sdb_status sdb__entry_verify(struct writer *w, const struct index *index, unsigned at,
                                          int64_t number);

#endif
