/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_filter.h: MongoDB's query filters.
 *
 * A filter compiles to a tree. A leaf tests the values that its path reaches, and matches if any
 * of them passes; most tests also try the elements of an array. $ne, $nin and $not are a FILTER_NOR
 * over such a leaf, and $all is a FILTER_AND.
 */
#ifndef SDB_INDEX_DOCUMENT_DOC_FILTER_H
#define SDB_INDEX_DOCUMENT_DOC_FILTER_H

#include "index/document/query/doc_query.h"

enum filter_kind {
    FILTER_AND, FILTER_OR, FILTER_NOR, FILTER_EXPR,
    FILTER_TEXT, /* always true here; the scan of the text index applies it */
    FILTER_NEAR, /* always true here; the scan of the 2dsphere index applies it */
    FILTER_SCHEMA, FILTER_GEO,
    FILTER_ALL, /* a long $all, whose values are in `in` */
    /* Leaves that try the elements of an array. */
    FILTER_EQ, FILTER_LT, FILTER_LTE, FILTER_GT, FILTER_GTE, FILTER_IN, FILTER_REGEX, FILTER_TYPE,
    FILTER_MOD, FILTER_BITS,
    /* Leaves that do not. */
    FILTER_EXISTS, FILTER_SIZE,
    FILTER_ELEMENT_VALUE, /* $elemMatch with operators; its children have no path */
    FILTER_ELEMENT_OBJECT /* $elemMatch with a filter */
};

struct doc_filter {
    enum filter_kind kind;
    struct doc_filter *first, *next; /* of FILTER_IN: its regular expressions */
    struct doc_path path;
    doc_ref operand;
    const struct doc_program *program; /* of a leaf whose path may meet a shared value, or NULL */
    union {
        struct {
            doc_ref *values; /* sorted */
            size_t count;
        } in;
        struct {
            struct regex *compiled;
            bool has_options;
        } regex;
        struct {
            int64_t divisor, remainder;
        } mod;
        struct {
            bool wants_set, wants_all;
        } bits;
        uint32_t types; /* a bit for each */
        size_t size;
        const struct doc_expr *expr;
        struct doc_schema *schema;
        struct doc_geo *geo;
    };
};

/* A missing specification matches everything. The root is a FILTER_AND. */
SDB_MUST_USE sdb_status sdb__doc_filter(struct doc_program *p, doc_ref spec,
                                        struct doc_filter **out);
/* Compiles the condition of $pull, which applies to a single value. */
SDB_MUST_USE sdb_status sdb__doc_value_filter(struct doc_program *p, doc_ref spec,
                                              struct doc_filter **out);

/* Sets env->root, and may set env->status. `document` need not be validated. */
bool sdb__doc_matches(const struct doc_filter *filter, doc_ref document, struct doc_env *env);
/* The same for a filter from sdb__doc_value_filter. */
bool sdb__doc_value_matches(const struct doc_filter *filter, doc_ref v, struct doc_env *env);
/* Applies a leaf to a value as if its path had led there. */
bool sdb__doc_leaf_matches(const struct doc_filter *leaf, doc_ref v, struct doc_env *env);

/* The first node of that kind, at any depth; NULL if there is none. */
const struct doc_filter *sdb__doc_filter_find(const struct doc_filter *filter,
                                              enum filter_kind kind);

/* SDB_INVALID if the filter has $text or $near, which only a scan can apply. */
SDB_MUST_USE sdb_status sdb__doc_refuse_searches(const struct doc_filter *filter,
                                                 const char *where);
/* Adds the bits of a type's name or number, as $type takes it. */
SDB_MUST_USE sdb_status sdb__doc_add_type_bit(uint32_t *types, doc_ref v);

static inline uint32_t filter_type_bit(enum doc_type type)
{
    return 1u << (type <= DOC_DECIMAL ? (unsigned)type : 20u + (type == DOC_MAX_KEY));
}

#endif
