/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sequences.c: which numbers new rows have (writer.h).
 *
 * One more than the highest that is there; of an AUTOINCREMENT table, than the highest that ever
 * was. That stands in a table like others, sqlite_sequence(name, seq), which is made with the first
 * one that needs it: programs read it, and scripts that restore a database write it.
 *
 * Where writers may be concurrent, they raise a table's row with a merge, which does not conflict.
 * A writer that has the write lock, or is alone, appends a new row as SQLite does. Others create
 * it in the table's *slot*, a rowid that follows from its id. The later of two merges is redirected
 * to the row of the earlier (sequence_rows.h), so a table never gets two rows.
 */
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/sharing.h"
#include "index/kv/txn/sequence_rows.h"
#include "index/model/model.h"
#include "engine/value/record.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/dml/writer.h"

/* ---- sqlite_sequence ---------------------------------------------------------------------- */

static int64_t sequence_slot(const struct writer *w)
{
    return SEQUENCE_SLOTS + ((int64_t)w->table->id << 8);
}

/* Whether a new row goes to the slot, because another writer may be appending one. */
static bool creates_in_slot(const struct writer *w)
{
    const struct sdb_sql *sql = w->eval.run->sql;
    const struct database *d = &sql->databases[w->table->database];

    if (sdb__txn_meets_prepared(writer_txn(w))) return true;
    return !sql->locking.is_used &&
           (sql->is_explicit || database_writers(d) > 1 || sdb__share_has_others(d->db));
}

/* A put is faster. An autocommit statement that meets an unexpected writer is retried. */
static bool expects_other_writers(const struct writer *w)
{
    return w->table->database != DATABASE_TEMP &&
           (w->eval.run->sql->is_explicit || creates_in_slot(w));
}

/* A row of it; false: it is damaged, or for another table. */
static bool is_of(const struct writer *w, sdb_slice record, struct value *out_number)
{
    static const struct value missing[2];
    const uint16_t wanted[] = {0, 1};
    const char *name = w->table->name;
    struct value found;

    return sdb__record_get(record.data, record.size, wanted, 2, missing,
                           (struct value *const[]){&found, out_number}) &&
           found.type == VALUE_TEXT && found.size == strlen(name) &&
           memcmp(found.data, name, found.size) == 0;
}

/* Finds the table's row. SDB_END: it has none, and sequence_row is the last that is no slot. */
static sdb_status find_sequence_row(struct writer *w)
{
    bool is_slot_taken = false;
    sdb_slice key, record;
    struct value number;
    sdb_cursor *cursor;
    sdb_status status;

    w->sequence_row = 0;
    w->sequence = -1;
    TRY(sdb_cursor_open(writer_txn(w), w->sequences->keyspace, NULL, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, &record)) == SDB_OK) {
        int64_t row;

        if (key.size != ROW_NUMBER_SIZE) continue;
        row = get_row_number(key.data);
        if (is_of(w, record, &number)) {
            w->sequence_row = row;
            w->sequence = sdb__value_integer(&number);
            w->merges_sequence &= number.type == VALUE_INT;
            break;
        }
        is_slot_taken |= row == sequence_slot(w);
        if (row / SEQUENCE_SLOTS != 1 || row - 1 == w->sequence_row) w->sequence_row = row;
    }
    sdb_cursor_close(cursor);
    if (status == SDB_END && (is_slot_taken || w->sequence_row >= SEQUENCE_SLOTS))
        w->merges_sequence = false;
    return status;
}

static sdb_status place_sequence_row(struct writer *w)
{
    const bool uses_slot = w->merges_sequence && creates_in_slot(w);
    uint8_t slot[ROW_NUMBER_SIZE];

    if (w->sequence_row == INT64_MAX)
        return FAIL(SDB_FULL, "database or disk is full; sqlite_sequence has no rowid left for "
                    "table \"%s\"", w->table->name);
    w->sequence_row = uses_slot ? sequence_slot(w) : w->sequence_row + 1;
    /* Only a merge is redirected. */
    if (w->merges_sequence || MUTANT(sequence_row_unguarded)) return SDB_OK;
    put_row_number(slot, sequence_slot(w));
    return sdb__model_guard(writer_txn(w), w->sequences->keyspace, (sdb_slice){slot, sizeof slot},
                            (sdb_slice){slot, sizeof slot});
}

/* Has last_number be the highest one that the table ever had. */
static sdb_status read_sequence(struct writer *w)
{
    uint8_t key[ROW_NUMBER_SIZE];
    sdb_status status;
    unsigned tracking;

    if (!w->sequences || w->sequences->is_view)
        return FAIL(SDB_CORRUPT,
                    "table sqlite_sequence is missing; AUTOINCREMENT table \"%s\" requires it",
                    w->table->name);
    w->merges_sequence = expects_other_writers(w);
    tracking = sdb__model_untracked_begin(writer_txn(w));
    status = find_sequence_row(w);
    sdb__model_untracked_end(writer_txn(w), tracking);
    if (status == SDB_OK && w->sequence > w->table->last_number)
        w->table->last_number = w->sequence;
    w->creates_sequence = status == SDB_END || w->sequence_row == sequence_slot(w);
    if (status == SDB_END) return place_sequence_row(w);
    if (status != SDB_OK || !w->merges_sequence || w->creates_sequence) return status;
    put_row_number(key, w->sequence_row);
    return sdb__sequence_is_own(writer_txn(w), w->sequences->keyspace, (sdb_slice){key, sizeof key},
                                &w->creates_sequence);
}

/* Remembers a higher one; behind read_sequence. */
static sdb_status write_sequence(struct writer *w, int64_t number)
{
    const char *name = w->table->name;
    const struct value row[] = {value_text(name, strlen(name)), value_int(number)};
    const uint8_t must_exist = !w->creates_sequence;
    uint8_t key[ROW_NUMBER_SIZE];

    put_row_number(key, w->sequence_row);
    w->record.size = 0;
    if (w->merges_sequence)
        TRY(sdb__buffer_append(w->eval.run->allocator, &w->record, &must_exist, 1));
    TRY(sdb__record_put(w->eval.run->allocator, &w->record, row, 2));
    return (w->merges_sequence ? sdb__sequence_raise : sdb_put)(
        writer_txn(w), w->sequences->keyspace, (sdb_slice){key, sizeof key},
        (sdb_slice){w->record.data, w->record.size});
}

/* ---- numbers ------------------------------------------------------------------------------ */

static sdb_status find_last(struct writer *w)
{
    sdb_cursor *cursor;
    sdb_slice key;
    sdb_status status;

    TRY(sdb_cursor_open(writer_txn(w), w->table->keyspace, NULL, &cursor));
    status = sdb_cursor_last(cursor, &key, NULL);
    w->table->last_number =
        status == SDB_OK && key.size == ROW_NUMBER_SIZE ? get_row_number(key.data) : 0;
    sdb_cursor_close(cursor);
    if (status < SDB_OK) return status;
    if (w->table->autoincrement) TRY(read_sequence(w));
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
    if (!w->table->knows_last) TRY(find_last(w));
    if (w->table->last_number == INT64_MAX) return free_number(w, out);
    *out = w->table->last_number < 0 && w->table->autoincrement ? 0 : w->table->last_number;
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
    if (!w->table->knows_last) TRY(find_last(w));
    if (number <= w->sequence) return SDB_OK;
    if (number > w->table->last_number) w->table->last_number = number;
    w->sequence = number;
    return write_sequence(w, number);
}
