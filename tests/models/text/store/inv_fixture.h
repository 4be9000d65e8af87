/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_fixture.h: generated documents, and a brute-force model of an inverted index.
 *
 * A document's tokens follow from its seed. The model has a fixed set of rowids, called slots, and
 * keeps the seed of each.
 */
#ifndef SDB_TESTS_MODELS_TEXT_STORE_INV_FIXTURE_H
#define SDB_TESTS_MODELS_TEXT_STORE_INV_FIXTURE_H

#include "engine/base/clock.h"
#include "index/inverted/store/inv_check.h"
#include "index/inverted/store/inv_scan.h"
#include "index/inverted/store/inv_view.h"
#include "index/inverted/store/inv_writer.h"
#include "tests/index/kv/kv_fixture.h"

enum { SLOTS = 600, TEST_COLUMNS = 3 };

struct corpus {
    uint64_t seeds[SLOTS]; /* 0: the slot has no document */
};

/* Rowids ascend with the slot. They have runs, gaps, and both extremes. */
int64_t slot_rowid(unsigned slot);

/* Writes the document of a seed, or deletes the rowid if that is 0. */
SDB_MUST_USE sdb_status write_slot(struct inv_writer *writer, unsigned slot, uint64_t seed);
/* The same in a transaction of its own, for `count` slots with consecutive seeds. */
SDB_MUST_USE sdb_status commit_slots(sdb_db *db, const struct inv_index *index, unsigned first,
                                     unsigned count, uint64_t seed);
/* Records the effect of that call. */
void note_slots(struct corpus *corpus, unsigned first, unsigned count, uint64_t seed);

/* The index in keyspace "text", with sizes so small that every code path is used. */
struct inv_index open_index(sdb_db *db, enum inv_detail detail);
SDB_MUST_USE sdb_status tune_small(const struct inv_index *index);

uint64_t corpus_checksum(const struct corpus *corpus, enum inv_detail detail);
/* Compares everything that a reader returns with the model. */
void expect_reader(const struct inv_reader *reader, const struct corpus *corpus);
/* Runs the deep check in a new transaction. */
struct inv_summary summarize(sdb_db *db, const struct inv_index *index);
/* Both, in a new transaction. */
struct inv_summary expect_index(sdb_db *db, const struct inv_index *index,
                                const struct corpus *corpus);
/* The number of keys with a prefix of inv_format.h. */
uint64_t count_keys(sdb_db *db, const struct inv_index *index, enum inv_prefix prefix);

#endif
