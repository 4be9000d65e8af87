/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_edit.h: many changes to one leaf, without a visitor.
 *
 * The leaf is latched by a run (btree.h), whose last change has made it dirty. Only inline values
 * without an expiry are put, replaced and deleted. Keys may come in any order, but consecutive ones
 * need no search, and their deletions move the slots once. A change that is refused has changed
 * nothing; the caller then ends the edit, and makes it in the ordinary way.
 */
#ifndef SDB_INDEX_BTREE_BTREE_EDIT_H
#define SDB_INDEX_BTREE_BTREE_EDIT_H

#include "index/btree/btree.h"

struct btree_editor {
    struct node leaf;
    unsigned slot;    /* after the last key */
    unsigned deleted; /* so many slots before that one are still to be removed */
    unsigned count_before;
    size_t used_before;
    struct bytes last_deleted; /* borrowed from the caller; data NULL: none */
};

void sdb__btree_edit_begin(const struct btree_run *run, struct btree_editor *out_editor);
/* These return false if they refuse. A deleted key is borrowed until the edit ends. */
bool sdb__btree_edit_put(struct btree_editor *e, struct bytes key, struct bytes value);
bool sdb__btree_edit_del(struct btree_editor *e, struct bytes key);
/* The run goes on, unless the leaf has become so empty that it is merged with a neighbor. */
void sdb__btree_edit_end(struct btree_editor *e, struct btree_run *run);

#endif
