/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_view.h: a large value with indexes, for code that reads or extends it many times.
 *
 * An encoded array or object can only be scanned. A view indexes it once it has been read a few
 * times. Loop invariants, the fields that $unwind shares and the $$value of $reduce have views.
 * All memory comes from the view's arena. Errors go to `env`.
 */
#ifndef SDB_INDEX_DOCUMENT_DOC_VIEW_H
#define SDB_INDEX_DOCUMENT_DOC_VIEW_H

#include "index/document/query/doc_query.h"

struct doc_view {
    struct arena *arena;
    doc_ref value; /* if it is stale, only its type is right */
    bool is_stale;
    bool is_set;    /* an array whose value is sorted and has no duplicates */
    bool is_shared; /* it does not change, and lives as long as the program */
    unsigned reads;
    struct doc_sequence *sequence; /* of an array or string; may be NULL */
    struct doc_fields *fields;     /* of an object; may be NULL */
    struct doc_mapped *mapped;     /* paths through an array that grows at its end (doc_expr.c) */
    struct doc_derived *derived;   /* what expressions have computed from a shared view */
};

struct doc_field_view {
    struct doc_view view;
    sdb_slice name;
    bool is_present;
    uint64_t changed_in; /* the step of $reduce */
    struct doc_field_view *next_present, *next_known;
    struct doc_field_view **link; /* what points to it while it is present */
};

/* Zeroed memory, or NULL. */
void *sdb__doc_view_alloc(struct arena *arena, size_t size, struct doc_env *env);
/* The view borrows `value`. Returns NULL after an error. */
struct doc_view *sdb__doc_view_new(struct arena *arena, doc_ref value, struct doc_env *env);
/* The encoded value, which is valid until the view changes. */
doc_ref sdb__doc_view_value(struct doc_view *view, struct doc_env *env);
/* Counts a read. False: an index would not pay yet, and the caller should scan view->value. */
bool sdb__doc_view_is_indexed(struct doc_view *view);

/* ---- arrays and strings. Positions in a stale set are not those of its value. -------------- */

size_t sdb__doc_view_count(struct doc_view *view, struct doc_env *env);
/* NULL if the position is out of range. */
doc_ref sdb__doc_view_element(struct doc_view *view, size_t position, struct doc_env *env);
/* The position of the first element that equals `v`, or -1. */
int64_t sdb__doc_view_find(struct doc_view *view, doc_ref v, struct doc_env *env);
/* Concatenates a value of the same type, and borrows it. The view has more than 255 bytes. */
void sdb__doc_view_extend(struct doc_view *view, doc_ref more, bool at_front, struct doc_env *env);
/* Adds the elements of an array to a set, and borrows them. */
void sdb__doc_view_unite(struct doc_view *view, doc_ref more, struct doc_env *env);

/* ---- objects ------------------------------------------------------------------------------ */

/* NULL if the field is missing. */
struct doc_view *sdb__doc_view_field(struct doc_view *view, sdb_slice name, struct doc_env *env);
/* The place of a field, present or not. It borrows `name`. Returns NULL after an error. */
struct doc_field_view *sdb__doc_view_slot(struct doc_view *view, sdb_slice name,
                                          struct doc_env *env);
/* Notes that a slot has changed, and makes it the last field unless it is present. */
void sdb__doc_view_put(struct doc_view *view, struct doc_field_view *field);
/* Makes a slot the first field. Unless it is present, it gets the value `v`, and borrows it. */
void sdb__doc_view_put_first(struct doc_view *view, struct doc_field_view *field, doc_ref v);
/* Removes all fields. Their slots keep their values. */
void sdb__doc_view_clear(struct doc_view *view, struct doc_env *env);

#endif
