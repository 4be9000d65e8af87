/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_survey.h: describes the pages of a tree one at a time, for reports of space usage.
 *
 * A page is named by its path: "/" is the root, and "/00a/002/" is the child in slot 2 of the child
 * in slot 10. The children of a leaf are its extents and the roots of its layers. Nothing stays
 * latched between calls, so a survey of a changing tree may repeat or miss pages.
 */
#ifndef SDB_INDEX_BTREE_BTREE_SURVEY_H
#define SDB_INDEX_BTREE_BTREE_SURVEY_H

#include "index/btree/btree.h"

enum survey_type { SURVEY_INTERNAL, SURVEY_LEAF, SURVEY_EXTENT };

struct page_survey {
    size_t size; /* of this struct */
    uint32_t type, slot;
    uint64_t id, cells, payload_bytes, unused_bytes, max_payload_bytes, bytes;
};

/*
 * Describes the first child of the page `parent` whose slot is at least `slot`. The root is the
 * only child of "". SDB_NOTFOUND, without a message: there is none.
 */
SDB_MUST_USE sdb_status sdb__btree_survey(const struct btree *tree, const char *parent,
                                          unsigned slot, struct page_survey *out);

#endif
