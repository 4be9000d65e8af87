/* SPDX-License-Identifier: Apache-2.0 */
/* inv_exercise.c: see inv_exercise.h. */
#include "tests/models/text/store/inv_exercise.h"

#include <stdio.h>
#include <stdlib.h>

#include "index/inverted/store/inv_check.h"
#include "index/inverted/store/inv_scan.h"
#include "index/inverted/store/inv_view.h"
#include "index/inverted/store/inv_writer.h"

enum { IMAGE_HEADER = 3, STEPS_MAX = 200 };

static void must(bool condition, const char *what)
{
    if (condition) return;
    (void)fprintf(stderr, "%s (%s)\n", what, sdb_errmsg());
    abort();
}

/* Damaged data may give SDB_CORRUPT, or look like a newer format. Returns true for SDB_OK. */
static bool tolerate(sdb_status status)
{
    must(status == SDB_OK || status == SDB_END || status == SDB_CORRUPT ||
             (status == SDB_INVALID && strstr(sdb_errmsg(), "format version")),
         "unexpected status");
    return status == SDB_OK;
}

sdb_status image_load(sdb_db *db, sdb_keyspace *keyspace, const uint8_t *data, size_t size)
{
    sdb_status status = SDB_OK;
    sdb_txn *txn;

    TRY(sdb_txn_begin(db, SDB_TXN_BATCH, &txn));
    while (size >= IMAGE_HEADER && status == SDB_OK) {
        const sdb_slice key = {data + IMAGE_HEADER, data[0]};
        const size_t total = IMAGE_HEADER + key.size + get_u16(data + 1);

        if (total > size) break;
        status = sdb_put(txn, keyspace, key,
                         (sdb_slice){data + IMAGE_HEADER + key.size, get_u16(data + 1)});
        data += total;
        size -= total;
    }
    if (status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

sdb_status image_append(struct buffer *image, sdb_slice key, sdb_slice value)
{
    uint8_t header[IMAGE_HEADER] = {(uint8_t)key.size};

    put_u16(header + 1, (uint16_t)value.size);
    TRY(sdb__buffer_append(&sdb__mem_default, image, header, sizeof header));
    TRY(sdb__buffer_append(&sdb__mem_default, image, key.data, key.size));
    return sdb__buffer_append(&sdb__mem_default, image, value.data, value.size);
}

static void read_term(struct inv_scan *scan, sdb_slice term)
{
    const uint64_t *positions;
    uint32_t count;
    int64_t rowid;

    if (!tolerate(sdb__inv_scan_start(scan, term))) return;
    if (term.size % 2 && !tolerate(sdb__inv_scan_seek(scan, 50))) return;
    while (tolerate(sdb__inv_scan_next(scan, &rowid, &count)))
        if (rowid % 3) (void)tolerate(sdb__inv_scan_positions(scan, &positions, &count));
}

static void read_all(sdb_db *db, const struct inv_index *index)
{
    struct inv_reader *reader = NULL;
    struct inv_vocab *vocab = NULL;
    struct inv_scan *scan = NULL;
    uint64_t doc_count;
    sdb_slice term;
    sdb_txn *txn;

    must(sdb_txn_begin(db, SDB_TXN_READ, &txn) == SDB_OK, "begin");
    if (tolerate(sdb__inv_reader_open(txn, index, &reader)) &&
        tolerate(sdb__inv_scan_open(reader, reader->doc_count % 2, &scan)) &&
        tolerate(sdb__inv_vocab_open(reader, (sdb_slice){NULL, 0}, &vocab)))
        while (tolerate(sdb__inv_vocab_next(vocab, &term, &doc_count))) read_term(scan, term);
    sdb__inv_vocab_close(vocab);
    sdb__inv_scan_close(scan);
    sdb__inv_reader_close(reader);
    sdb_txn_abort(txn);
}

/* A sound index must keep its content. Any index can be cleared. */
static void rewrite(sdb_db *db, const struct inv_index *index, const struct inv_summary *sound)
{
    struct inv_writer *writer = NULL;
    struct inv_summary summary;
    int64_t rowid;
    sdb_txn *txn;

    must(sdb_txn_begin(db, SDB_TXN_WRITE, &txn) == SDB_OK, "begin");
    if (tolerate(sdb__inv_writer_open(txn, index, &writer))) {
        const bool optimized = tolerate(sdb__inv_writer_optimize(writer, NULL, NULL));

        if (sound)
            must(optimized && sdb__inv_check(txn, index, NULL, NULL, &summary) == SDB_OK &&
                     summary.checksum == sound->checksum,
                 "optimizing changed a sound index");
        if (tolerate(sdb__inv_writer_last_rowid(writer, &rowid)) &&
            tolerate(sdb__inv_writer_delete(writer, rowid)))
            (void)tolerate(sdb__inv_writer_flush(writer));
        must(sdb__inv_writer_clear(writer) == SDB_OK, "clear");
        must(sdb__inv_check(txn, index, NULL, NULL, &summary) == SDB_OK && summary.doc_count == 0,
             "a cleared index is not empty");
    }
    sdb__inv_writer_close(writer);
    sdb_txn_abort(txn);
}

bool image_exercise(sdb_db *db, struct inv_index index, const uint8_t *data, size_t size,
                    uint64_t *out_checksum)
{
    struct inv_summary summary = {0};
    struct model *model;
    bool is_sound;
    sdb_txn *txn;

    must(sdb_keyspace_open(db, "image", SDB_KEYSPACE_MUST_MAKE, &index.keyspace) == SDB_OK &&
             image_load(db, index.keyspace, data, size) == SDB_OK,
         "load");
    if (tolerate(sdb__inv_model_open(&index, &model)))
        ((struct inv_shared *)model->state)->tuning = (struct inv_tuning){4000, 400, 100, 3000};
    must(sdb_txn_begin(db, SDB_TXN_READ, &txn) == SDB_OK, "begin");
    is_sound = tolerate(sdb__inv_check(txn, &index, NULL, NULL, &summary));
    sdb_txn_abort(txn);
    read_all(db, &index);
    rewrite(db, &index, is_sound ? &summary : NULL);
    (void)tolerate(sdb__model_maintain(index.keyspace, STEPS_MAX));
    must(sdb_keyspace_drop(index.keyspace) == SDB_OK, "drop");
    *out_checksum = summary.checksum;
    return is_sound;
}
