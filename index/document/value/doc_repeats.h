/* SPDX-License-Identifier: Apache-2.0 */
/* doc_repeats.h: merges the fields of an object that have the same name. */
#ifndef SDB_INDEX_DOCUMENT_VALUE_DOC_REPEATS_H
#define SDB_INDEX_DOCUMENT_VALUE_DOC_REPEATS_H

#include "index/document/value/doc_builder.h"

/*
 * At every level, a repeated name keeps its first position and its last value, as in JavaScript.
 * *value becomes a copy in the arena if it had a repeated name, and is unchanged otherwise.
 */
SDB_MUST_USE sdb_status sdb__doc_merge_repeats(struct arena *arena, doc_ref *value);

/*
 * The same for a stored document or an edited copy of it. Earlier releases stored repeats. A name
 * that `stored` repeats keeps its first value, which queries and indexes read and edits change.
 */
SDB_MUST_USE sdb_status sdb__doc_merge_stored_repeats(struct arena *arena, doc_ref stored,
                                                      doc_ref *value);

#endif
