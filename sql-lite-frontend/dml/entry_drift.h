/* SPDX-License-Identifier: Apache-2.0 */
/* entry_drift.h: removes and checks the entries of B-tree indexes that may drift (drift.h). */
#ifndef SDB_SQL_DML_ENTRY_DRIFT_H
#define SDB_SQL_DML_ENTRY_DRIFT_H

#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/method/drift.h"

/* What a writer knows about one index. */
struct index_drift {
    uint8_t parts;       /* DRIFT_ bits */
    bool seeks_locators; /* this connection or another may have given it locators */
    bool has_mismatch;   /* a check has missed the entry of a row */
    uint64_t checksum;   /* of the entries that it expects, without their results */
    bool is_untouched; /* it is UNIQUE, and the running update leaves its entries alone */
};

/* Sets w->drifts if one of the table's indexes may drift, or have locators. */
void sdb__drift_plan_writer(struct writer *w, unsigned index_count);
/*
 * Deletes the entry of `row`, a row's key, if there is one. w->entry has the computed key. Any
 * other is searched for in up to `steps_max` steps.
 */
enum { SEARCH_NEARBY = 32 };
SDB_MUST_USE sdb_status sdb__drift_delete_entry(struct writer *w, const struct index *index,
                                                sdb_slice row, uint64_t steps_max);
/* These two are for `seeks_locators`. Before w->entry is put for `row`, stores its locator. */
SDB_MUST_USE sdb_status sdb__drift_put_locator(struct writer *w, const struct index *index,
                                               unsigned drift, sdb_slice row);
/* Deletes the entry of `row` by its locator. SDB_END: the index has no locators. */
SDB_MUST_USE sdb_status sdb__drift_delete_located(struct writer *w, const struct index *index,
                                                  unsigned drift, sdb_slice row);
/* For a check: the row w->key should have the entry w->entry. */
void sdb__drift_expect_entry(const struct writer *w, const struct index *index,
                             struct index_drift *drift);
/* SDB_CORRUPT: the index has locators, but not one for each entry. */
SDB_MUST_USE sdb_status sdb__drift_check_locators(struct writer *w, const struct index *index);
/* After a check has found a difference: fails, and says whether that is drift or damage. */
SDB_MUST_USE sdb_status sdb__drift_judge_index(struct writer *w, const struct index *index,
                                               const struct index_drift *drift);

#endif
