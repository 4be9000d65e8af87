/* SPDX-License-Identifier: Apache-2.0 */
/* inv_fixture.c: see inv_fixture.h. */
#include "tests/models/text/store/inv_fixture.h"

enum { TERMS = 150, TERM_ROOM = 64, TOKENS_MAX = 512 };

struct token {
    unsigned term;
    uint32_t column, offset;
};

struct document {
    struct token tokens[TOKENS_MAX];
    unsigned count;
    uint32_t lengths[TEST_COLUMNS];
};

int64_t slot_rowid(unsigned slot)
{
    if (slot == 0) return INT64_MIN;
    if (slot == SLOTS - 1) return INT64_MAX;
    return slot < SLOTS / 2 ? (int64_t)slot - 100 : (int64_t)slot * slot * slot * slot;
}

/* Terms ascend with their number. One is empty, and some have long prefixes or zero bytes. */
static sdb_slice term_text(unsigned term, uint8_t room[TERM_ROOM])
{
    const size_t padding = term / 10 * 7 % 45;

    room[0] = (uint8_t)(term / 10 * 18);
    memset(room + 1, term / 10 % 2 ? 'x' : 0, padding);
    memset(room + 1 + padding, (int)(term % 10), 1 + term % 3);
    return (sdb_slice){room, term ? 2 + padding + term % 3 : 0};
}

static void generate(uint64_t seed, struct document *d)
{
    const unsigned longest = seed % 53 == 0 ? TOKENS_MAX / 4 : 7;

    d->count = 0;
    for (uint32_t column = 0; column < TEST_COLUMNS; column++) {
        uint32_t offset = 0;

        d->lengths[column] = (uint32_t)random_below(&seed, longest);
        for (uint32_t i = 0; i < d->lengths[column]; i++, offset++) {
            const uint64_t r = random_next(&seed);
            const unsigned term = (unsigned)(r % 3 ? (r >> 8) % 4 * 31 : (r >> 8) % TERMS);

            if ((r >> 32) % 29 == 0) offset += 1u << (r >> 40) % 20;
            d->tokens[d->count++] = (struct token){term, column, offset};
            if ((r >> 48) % 31 == 0 && longest < 10)
                d->tokens[d->count++] = (struct token){(unsigned)(r >> 56) % 40, column, offset};
        }
    }
}

sdb_status write_slot(struct inv_writer *writer, unsigned slot, uint64_t seed)
{
    uint8_t room[TERM_ROOM];
    struct document d;

    if (seed == 0) return sdb__inv_writer_delete(writer, slot_rowid(slot));
    generate(seed, &d);
    TRY(sdb__inv_writer_begin(writer, slot_rowid(slot)));
    for (unsigned i = 0; i < d.count; i++) {
        const sdb_slice text = term_text(d.tokens[i].term, room);

        TRY(sdb__inv_writer_token(writer, text.data, text.size, d.tokens[i].column,
                                  d.tokens[i].offset));
    }
    return sdb__inv_writer_end(writer);
}

sdb_status commit_slots(sdb_db *db, const struct inv_index *index, unsigned first, unsigned count,
                        uint64_t seed)
{
    struct inv_writer *writer = NULL;
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb_txn_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, &txn));
    status = sdb__inv_writer_open(txn, index, &writer);
    for (unsigned i = 0; i < count && status == SDB_OK; i++)
        status = write_slot(writer, first + i, seed ? seed + i : 0);
    if (status == SDB_OK) status = sdb__inv_writer_flush(writer);
    sdb__inv_writer_close(writer);
    if (status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

void note_slots(struct corpus *corpus, unsigned first, unsigned count, uint64_t seed)
{
    for (unsigned i = 0; i < count; i++) corpus->seeds[first + i] = seed ? seed + i : 0;
}

sdb_status tune_small(const struct inv_index *index)
{
    struct model *model;

    TRY(sdb__inv_model_open(index, &model));
    ((struct inv_shared *)model->state)->tuning = (struct inv_tuning){
        .buffer_bytes = 40000, .inline_bytes = 400, .chunk_bytes = 100, .step_bytes = 1500};
    return SDB_OK;
}

struct inv_index open_index(sdb_db *db, enum inv_detail detail)
{
    const struct inv_index index = {kv_keyspace(db, "text"), TEST_COLUMNS, detail};

    OK(tune_small(&index));
    return index;
}

uint64_t corpus_checksum(const struct corpus *corpus, enum inv_detail detail)
{
    struct inv_checksum checksum;
    uint8_t room[TERM_ROOM];
    struct document d;

    sdb__inv_checksum_init(&checksum, detail);
    for (unsigned slot = SLOTS; slot-- > 0;) {
        if (!corpus->seeds[slot]) continue;
        generate(corpus->seeds[slot], &d);
        sdb__inv_checksum_document(&checksum, slot_rowid(slot));
        for (unsigned i = 0; i < d.count; i++) {
            const sdb_slice text = term_text(d.tokens[i].term, room);

            sdb__inv_checksum_token(&checksum, text.data, text.size, d.tokens[i].column,
                                    d.tokens[i].offset);
        }
    }
    return checksum.sum;
}

/* ---- comparing a reader ------------------------------------------------------------------- */

struct expected {
    struct document documents[SLOTS];
    bool has[TERMS][SLOTS];
};

static void expect_documents(const struct inv_reader *reader, const struct corpus *corpus,
                             struct expected *e)
{
    uint64_t docs = 0, tokens[TEST_COLUMNS] = {0};

    memset(e->has, 0, sizeof e->has);
    for (unsigned slot = 0; slot < SLOTS; slot++) {
        struct document *d = &e->documents[slot];
        uint32_t ordinal;
        const struct inv_segment *segment =
            sdb__inv_reader_find(reader, slot_rowid(slot), &ordinal);

        ck_assert_msg(!segment == !corpus->seeds[slot], "slot %u", slot);
        if (!segment) continue;
        generate(corpus->seeds[slot], d);
        docs++;
        for (unsigned i = 0; i < d->count; i++) e->has[d->tokens[i].term][slot] = true;
        for (uint32_t c = 0; c < TEST_COLUMNS; c++) {
            ck_assert_uint_eq(sdb__inv_segment_column_length(segment, ordinal, c), d->lengths[c]);
            tokens[c] += d->lengths[c];
        }
        ck_assert_uint_eq(segment->lengths[ordinal], d->lengths[0] + d->lengths[1] + d->lengths[2]);
    }
    ck_assert_uint_eq(reader->doc_count, docs);
    ck_assert_mem_eq(reader->column_tokens, tokens, sizeof tokens);
    ck_assert_uint_eq(reader->token_count, tokens[0] + tokens[1] + tokens[2]);
}

static void expect_posting(struct inv_scan *scan, enum inv_detail detail, const struct document *d,
                           unsigned slot, unsigned term)
{
    uint32_t freq, count, found = 0;
    const uint64_t *positions;
    int64_t rowid;

    OK(sdb__inv_scan_next(scan, &rowid, &freq));
    ck_assert_int_eq(rowid, slot_rowid(slot));
    OK(sdb__inv_scan_positions(scan, &positions, &count));
    ck_assert_uint_eq(count, detail == INV_DETAIL_NONE ? 0 : freq);
    for (unsigned i = 0; i < d->count; i++) {
        const struct token *t = &d->tokens[i];

        if (t->term != term) continue;
        if (found < count)
            ck_assert_uint_eq(positions[found],
                              inv_position(t->column, detail == INV_DETAIL_FULL ? t->offset : 0));
        found++;
    }
    ck_assert_uint_eq(freq, found);
}

/* Scans each term to the middle, seeks to a random slot, and goes on to the end. */
static void expect_postings(const struct inv_reader *reader, const struct expected *e,
                            bool descending)
{
    uint64_t random = reader->token_count;
    uint8_t room[TERM_ROOM];
    struct inv_scan *scan;
    int64_t rowid;
    uint32_t freq;

    OK(sdb__inv_scan_open(reader, descending, &scan));
    for (unsigned term = 0; term < TERMS; term++) {
        bool has_sought = false;

        OK(sdb__inv_scan_start(scan, term_text(term, room)));
        for (unsigned i = 0; i < SLOTS; i++) {
            const bool seeks = i == SLOTS / 2 && !has_sought;
            unsigned slot;

            if (seeks) i = (unsigned)random_below(&random, SLOTS);
            slot = descending ? SLOTS - 1 - i : i;
            if (seeks) OK(sdb__inv_scan_seek(scan, slot_rowid(slot)));
            has_sought |= seeks;
            if (e->has[term][slot])
                expect_posting(scan, reader->index.detail, &e->documents[slot], slot, term);
        }
        IS(sdb__inv_scan_next(scan, &rowid, &freq), SDB_END);
    }
    sdb__inv_scan_close(scan);
}

static void expect_vocabulary(const struct inv_reader *reader, const struct expected *e,
                              unsigned first)
{
    uint8_t room[TERM_ROOM];
    struct inv_vocab *vocab;
    uint64_t doc_count;
    sdb_slice text;

    OK(sdb__inv_vocab_open(reader, term_text(first, room), &vocab));
    for (unsigned term = first; term < TERMS; term++) {
        uint64_t count = 0;

        for (unsigned slot = 0; slot < SLOTS; slot++) count += e->has[term][slot];
        if (count == 0) continue;
        OK(sdb__inv_vocab_next(vocab, &text, &doc_count));
        ck_assert_int_eq(inv_term_compare(text, term_text(term, room)), 0);
        ck_assert_uint_eq(doc_count, count);
    }
    IS(sdb__inv_vocab_next(vocab, &text, &doc_count), SDB_END);
    sdb__inv_vocab_close(vocab);
}

void expect_reader(const struct inv_reader *reader, const struct corpus *corpus)
{
    static struct expected expected;

    expect_documents(reader, corpus, &expected);
    expect_postings(reader, &expected, reader->token_count % 2);
    expect_vocabulary(reader, &expected,
                      reader->doc_count % 2 ? 0 : (unsigned)(reader->token_count % TERMS));
}

struct inv_summary summarize(sdb_db *db, const struct inv_index *index)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    struct inv_summary summary;

    OK(sdb__inv_check(txn, index, NULL, NULL, &summary));
    sdb_txn_abort(txn);
    return summary;
}

struct inv_summary expect_index(sdb_db *db, const struct inv_index *index,
                                const struct corpus *corpus)
{
    const struct inv_summary summary = summarize(db, index);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    struct inv_reader *reader;

    OK(sdb__inv_reader_open(txn, index, &reader));
    expect_reader(reader, corpus);
    ck_assert_uint_eq(summary.doc_count, reader->doc_count);
    ck_assert_uint_eq(summary.checksum, corpus_checksum(corpus, index->detail));
    sdb__inv_reader_close(reader);
    sdb_txn_abort(txn);
    return summary;
}

uint64_t count_keys(sdb_db *db, const struct inv_index *index, enum inv_prefix prefix)
{
    const uint8_t byte = (uint8_t)prefix;
    const sdb_range range = {.prefix = {&byte, 1}};
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    uint64_t count;

    OK(sdb_count(txn, index->keyspace, &range, &count));
    sdb_txn_abort(txn);
    return count;
}
