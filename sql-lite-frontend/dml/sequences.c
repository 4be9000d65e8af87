/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sequences.c: which numbers new rows have (writer.h).
 *
 * One more than the highest that is there; of an AUTOINCREMENT table, than the highest that ever
 * was. That stands in a table like others, sqlite_sequence(name, seq), which is made with the first
 * one that needs it: programs read it, and scripts that restore a database write it.
 *
 * As in SQLite, a statement reads the counters of all tables that it, its triggers or those of
 * its foreign key actions may insert into. It stores them when it has succeeded, so OR FAIL leaves
 * them as they were.
 *
 * Where writers may be concurrent, they raise a table's row with a merge, which does not conflict.
 * A writer that has the write lock, or is alone, appends a new row as SQLite does. Others create
 * it in the table's *slot*, a rowid that follows from its id. The later of two merges is redirected
 * to the row of the earlier (sequence_rows.h), so a table never gets two rows.
 */
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/sharing.h"
#include "index/kv/txn/sequence_rows.h"
#include "index/model/model.h"
#include "engine/value/record.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/dml/references.h"

/* The counter of one table while a statement runs, with its triggers and foreign key actions. */
struct sequence_counter {
    struct sequence_counter *next;
    struct sdb_sql *sql;
    struct schema *schema; /* held, for the next two */
    const struct table *table, *sequences;
    int64_t first, highest;
    bool lacks_row;
};

/* ---- sqlite_sequence ---------------------------------------------------------------------- */

static sdb_txn *counter_txn(const struct sequence_counter *c)
{
    return c->sql->txns[c->table->database];
}

static int64_t sequence_slot(const struct sequence_counter *c)
{
    return SEQUENCE_SLOTS + ((int64_t)c->table->id << 8);
}

/* Whether a new row goes to the slot, because another writer may be appending one. */
static bool creates_in_slot(const struct sequence_counter *c)
{
    const struct sdb_sql *sql = c->sql;
    const struct database *d = &sql->databases[c->table->database];

    if (sdb__txn_meets_prepared(counter_txn(c))) return true;
    return !sql->locking.is_used &&
           (sql->is_explicit || database_writers(d) > 1 || sdb__share_has_others(d->db));
}

/* A put is faster. An autocommit statement that meets an unexpected writer is retried. */
static bool expects_other_writers(const struct sequence_counter *c)
{
    return c->table->database != DATABASE_TEMP && (c->sql->is_explicit || creates_in_slot(c));
}

/* A row of it; false: it is damaged, or for another table. */
static bool is_of(const struct sequence_counter *c, sdb_slice record, struct value *out_number)
{
    static const struct value missing[2];
    const uint16_t wanted[] = {0, 1};
    const char *name = c->table->name;
    struct value found;

    return sdb__record_get(record.data, record.size, wanted, 2, missing,
                           (struct value *const[]){&found, out_number}) &&
           found.type == VALUE_TEXT && found.size == strlen(name) &&
           memcmp(found.data, name, found.size) == 0;
}

/* Finds the table's row. SDB_END: it has none. */
static sdb_status find_sequence_row(const struct sequence_counter *c, struct stored_sequence *s)
{
    bool is_slot_taken = false;
    sdb_slice key, record;
    struct value number;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(counter_txn(c), c->sequences->keyspace, NULL, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, &record)) == SDB_OK) {
        int64_t row;

        if (key.size != ROW_NUMBER_SIZE) continue;
        row = get_row_number(key.data);
        if (is_of(c, record, &number)) {
            s->rowid = row;
            s->value = sdb__value_integer(&number);
            s->merges &= number.type == VALUE_INT;
            break;
        }
        is_slot_taken |= row == sequence_slot(c);
        if (row / SEQUENCE_SLOTS != 1 || row - 1 == s->rowid) s->rowid = row;
    }
    sdb_cursor_close(cursor);
    if (status == SDB_END && (is_slot_taken || s->rowid >= SEQUENCE_SLOTS)) s->merges = false;
    return status;
}

static sdb_status place_sequence_row(const struct sequence_counter *c, struct stored_sequence *s)
{
    const bool uses_slot = s->merges && creates_in_slot(c);
    uint8_t slot[ROW_NUMBER_SIZE];

    if (s->rowid == INT64_MAX)
        return FAIL(SDB_FULL, "database or disk is full; sqlite_sequence has no rowid left for "
                    "table \"%s\"", c->table->name);
    s->rowid = uses_slot ? sequence_slot(c) : s->rowid + 1;
    /* Only a merge is redirected. */
    if (s->merges || MUTANT(sequence_row_unguarded)) return SDB_OK;
    put_row_number(slot, sequence_slot(c));
    return sdb__model_guard(counter_txn(c), c->sequences->keyspace, (sdb_slice){slot, sizeof slot},
                            (sdb_slice){slot, sizeof slot});
}

static sdb_status read_sequence(const struct sequence_counter *c, struct stored_sequence *s)
{
    uint8_t key[ROW_NUMBER_SIZE];
    sdb_status status;
    unsigned tracking;

    if (!c->sequences || c->sequences->is_view)
        return FAIL(SDB_CORRUPT,
                    "table sqlite_sequence is missing; AUTOINCREMENT table \"%s\" requires it",
                    c->table->name);
    *s = (struct stored_sequence){.merges = expects_other_writers(c)};
    tracking = sdb__model_untracked_begin(counter_txn(c));
    status = find_sequence_row(c, s);
    sdb__model_untracked_end(counter_txn(c), tracking);
    s->exists = status == SDB_OK;
    s->creates = !s->exists || s->rowid == sequence_slot(c);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (!s->merges || s->creates) return SDB_OK;
    put_row_number(key, s->rowid);
    return sdb__sequence_is_own(counter_txn(c), c->sequences->keyspace,
                                (sdb_slice){key, sizeof key}, &s->creates);
}

/* Raises or creates the row that read_sequence has looked for. `record` is scratch space. */
static sdb_status write_sequence(const struct sequence_counter *c, struct stored_sequence *s,
                                 struct buffer *record)
{
    const char *name = c->table->name;
    const struct value row[] = {value_text(name, strlen(name)), value_int(c->highest)};
    const uint8_t must_exist = !s->creates;
    uint8_t key[ROW_NUMBER_SIZE];

    if (s->exists && s->value >= c->highest) return SDB_OK;
    if (!s->exists) TRY(place_sequence_row(c, s));
    s->exists = true;
    s->value = c->highest;
    put_row_number(key, s->rowid);
    record->size = 0;
    if (s->merges) TRY(sdb__buffer_append(c->sql->allocator, record, &must_exist, 1));
    TRY(sdb__record_put(c->sql->allocator, record, row, 2));
    return (s->merges ? sdb__sequence_raise : sdb_put)(
        counter_txn(c), c->sequences->keyspace, (sdb_slice){key, sizeof key},
        (sdb_slice){record->data, record->size});
}

/* ---- the counters of a statement ---------------------------------------------------------- */

/* Finds the counter of the writer's table, or starts it. `is_writing`: it has begun to insert. */
static sdb_status open_counter(struct writer *w, bool is_writing, struct sequence_counter **out)
{
    struct run *run = w->eval.run;
    struct sequence_counter **at = run->sql->counters, *c;

    assert(at && w->table->autoincrement);
    for (; *at; at = &(*at)->next) {
        *out = *at;
        if ((*at)->table->id == w->table->id && (*at)->table->database == w->table->database)
            return SDB_OK;
    }
    *out = *at = c = sdb__mem_alloc(run->sql->allocator, sizeof *c);
    if (!c) return SDB_NOMEM;
    *c = (struct sequence_counter){.sql = run->sql, .table = w->table, .sequences = w->sequences,
                                   .schema = (struct schema *)(uintptr_t)run->schema};
    c->schema->uses++;
    if (!is_writing || !w->knows_sequence) {
        w->knows_sequence = false;
        TRY(read_sequence(c, &w->sequence));
        w->knows_sequence = is_writing;
    }
    c->first = c->highest = w->sequence.value;
    c->lacks_row = !w->sequence.exists;
    return SDB_OK;
}

/* The statement's own INSERT opens its counter itself, from what it knows of its last run. */
static sdb_status open_planned_counters(const struct changer *top, const struct changer *changers,
                                        struct buffer *actions)
{
    struct sequence_counter *ignored;

    for (const struct changer *c = changers; c; c = c->earlier) {
        if (c->kind == STATEMENT_INSERT && c->writer->table->autoincrement &&
            (top->kind != STATEMENT_INSERT || c->writer->table != top->writer->table))
            TRY(open_counter(c->writer, false, &ignored));
        if (c->writer->references) TRY(sdb__references_list_actions(c, actions));
    }
    return SDB_OK;
}

static APART sdb_status open_counters(const struct changer *top, const struct changer *changers)
{
    struct buffer actions = {0};
    sdb_status status = open_planned_counters(top, changers, &actions);

    for (size_t i = 0; status == SDB_OK && i < actions.size / sizeof(struct planned_action); i++) {
        const struct planned_action *listed = (const void *)actions.data;

        status = open_planned_counters(top, listed[i].changers, &actions);
    }
    if (actions.data) sdb__buffer_done(top->writer->eval.run->sql->allocator, &actions);
    return status;
}

static APART sdb_status store_counter(const struct sequence_counter *c, const struct changer *top)
{
    struct writer *w = top->writer;
    struct stored_sequence stored;

    if (!c->lacks_row && c->highest == c->first) return SDB_OK;
    if (c->table == w->table && c->sql->last_changer == top && w->table->knows_last &&
        w->knows_sequence)
        return write_sequence(c, &w->sequence, &w->record);
    c->sql->last_changer = NULL; /* what writers know of sqlite_sequence is out of date */
    TRY(read_sequence(c, &stored));
    return write_sequence(c, &stored, &w->record);
}

sdb_status sdb__sequences_run(struct changer *changer, const struct changer *changers,
                              struct rowlist *returned)
{
    struct sdb_sql *sql = changer->writer->eval.run->sql;
    struct sequence_counter *counters = NULL, **const outer = sql->counters;
    sdb_status status;

    if (outer && sql->depth) return sdb__change_run(changer, returned); /* a foreign key action */
    sql->counters = &counters;
    status = changer->writer->planner->uses_counters ? open_counters(changer, changers) : SDB_OK;
    if (status == SDB_OK) status = sdb__change_run(changer, returned);
    sql->counters = outer;
    while (counters) {
        struct sequence_counter *c = counters;

        if (status == SDB_OK) status = store_counter(c, changer);
        counters = c->next;
        sdb__schema_free(c->schema, sql->allocator);
        sdb__mem_free(sql->allocator, c);
    }
    return status;
}

/* ---- numbers ------------------------------------------------------------------------------ */

static sdb_status read_last(struct writer *w)
{
    sdb_cursor *cursor;
    sdb_slice key;
    sdb_status status;

    TRY(sdb_cursor_open(writer_txn(w), w->table->keyspace, NULL, &cursor));
    status = sdb_cursor_last(cursor, &key, NULL);
    w->table->last_number =
        status == SDB_OK && key.size == ROW_NUMBER_SIZE ? get_row_number(key.data) : 0;
    sdb_cursor_close(cursor);
    return status;
}

/* Whether serializable isolation was asked for, and does not just follow from foreign keys. */
static bool needs_serial_rowids(const struct writer *w)
{
    const struct sdb_sql *sql = w->eval.run->sql;

    return sql->serializable ||
           sdb__db_options(sql->databases[w->table->database].db)->flags & SDB_OPEN_SERIALIZABLE;
}

/*
 * Foreign keys do not depend on which rowid is the highest. Two transactions that take the same one
 * still conflict, because both write its row.
 */
static sdb_status find_last(struct writer *w)
{
    const bool is_tracked = needs_serial_rowids(w) || MUTANT(highest_rowid_tracked);
    const unsigned tracking = is_tracked ? 0 : sdb__model_untracked_begin(writer_txn(w));
    const sdb_status status = read_last(w);

    if (!is_tracked) sdb__model_untracked_end(writer_txn(w), tracking);
    if (status < SDB_OK) return status;
    w->knows_sequence = false;
    w->table->knows_last = true;
    return SDB_OK;
}

sdb_status sdb__writer_begin(struct writer *w, bool again)
{
    w->has_replaced = w->goes_on = false;
    /* who goes on has numbers that rise, as a rule: then nobody need look whether one is taken */
    return again && !w->table->knows_last && !w->table->without_rowid ? find_last(w) : SDB_OK;
}

/* Has a row that number? */
static sdb_status is_taken(struct writer *w, int64_t number, bool *out)
{
    sdb_slice value;
    sdb_status status;

    TRY(sdb__writer_key(w, w->row, number, &w->key));
    status = sdb_get(writer_txn(w), w->table->keyspace, (sdb_slice){w->key.data, w->key.size},
                     &value);
    *out = status == SDB_OK;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* Where the highest number is taken others are tried, by chance. */
static sdb_status free_number(struct writer *w, int64_t *out)
{
    bool taken;

    for (int i = 0; i < 100 && !w->table->autoincrement; i++) {
        *out = (int64_t)(random_next(w->eval.run->random) >> 2) + 1;
        TRY(is_taken(w, *out, &taken));
        if (!taken) return SDB_OK;
    }
    return FAIL(SDB_FULL, "database or disk is full; table \"%s\" has no rowid left",
                w->table->name);
}

/* A number that no row has. */
static sdb_status next_number(struct writer *w, int64_t *out)
{
    struct sequence_counter *counter;

    if (!w->table->knows_last) TRY(find_last(w));
    *out = w->table->last_number;
    if (w->table->autoincrement) {
        TRY(open_counter(w, true, &counter));
        if (counter->highest > *out) *out = counter->highest;
    }
    if (*out == INT64_MAX) return free_number(w, out);
    if (w->table->first_number && *out < w->table->first_number) *out = w->table->first_number - 1;
    *out = sdb__number_next(writer_txn(w), w->table->keyspace, *out);
    return SDB_OK;
}

sdb_status sdb__number_mismatch(const struct writer *w)
{
    w->eval.run->broken = CONFLICT_ABORT;
    return FAIL(SDB_CONSTRAINT, "datatype mismatch; the rowid of table \"%s\" must be an integer",
                w->table->name);
}

sdb_status sdb__number_take(struct writer *w, int64_t *out, bool *out_taken)
{
    struct value *given = w->table->rowid >= 0 ? &w->row[w->table->rowid] : &w->number;

    *out_taken = false;
    if (w->number.type != VALUE_NULL) given = &w->number;
    if (given->type == VALUE_NULL) return next_number(w, out);
    TRY(sdb__value_apply(&w->eval.texts, AFFINITY_INTEGER, given));
    if (given->type != VALUE_INT) return sdb__number_mismatch(w);
    *out = given->i;
    if (w->goes_on && !w->table->knows_last) TRY(find_last(w));
    w->goes_on = true;
    if (*out < 0 && !w->table->last_number) w->table->knows_last = false; /* it may be empty */
    if (w->table->knows_last && *out > w->table->last_number) return SDB_OK;
    return is_taken(w, *out, out_taken);
}

sdb_status sdb__number_use(struct writer *w, int64_t number)
{
    struct sequence_counter *counter;

    if (!w->table->knows_last) TRY(find_last(w));
    TRY(open_counter(w, true, &counter));
    if (number > counter->highest) counter->highest = number;
    return SDB_OK;
}
