/* SPDX-License-Identifier: Apache-2.0 */
/* json_document.h: the document in an argument of a JSON function, and paths in it. */
#ifndef SDB_SQL_JSON_DOCUMENT_H
#define SDB_SQL_JSON_DOCUMENT_H

#include "sql-lite-frontend/func/jsonb.h"

#define JSON_ARGS                                                                                  \
    const struct call *call, const struct value *const *args, unsigned count, struct value *out

/* Defines the scalar functions text_NAME and binary_NAME, which call NAME with `is_binary`. */
#define JSON_FORMS(name)                                                                           \
    static sdb_status text_##name(JSON_ARGS)                                                       \
    {                                                                                              \
        return json_result(name(call, args, count, out, false));                                   \
    }                                                                                              \
    static sdb_status binary_##name(JSON_ARGS)                                                     \
    {                                                                                              \
        return json_result(name(call, args, count, out, true));                                    \
    }

/* SDB_END, for a NULL argument or a path that leads nowhere, leaves the result NULL. */
static inline sdb_status json_result(sdb_status status)
{
    return status == SDB_END ? SDB_OK : status;
}

/*
 * An argument as JSONB, which is valid until the statement's next call of this function. A text is
 * parsed only if the statement has not recently parsed an equal one. SDB_END: it is NULL.
 */
SDB_MUST_USE sdb_status sdb__json_document(const struct call *call, const struct value *arg,
                                           struct jsonb *out);
/* The same without that cache, so it is valid as long as the argument and the call's arena. */
SDB_MUST_USE sdb_status sdb__json_own_document(const struct call *call, const struct value *arg,
                                               struct jsonb *out);

/* Where a path leads. */
struct jsonb_place {
    struct jsonb value;     /* if it is found */
    const uint8_t *member;  /* where it starts, with its key */
    struct jsonb parent;    /* the element in which the last step was looked for */
    const char *rest, *end; /* if it is missing: the steps that lead nowhere */
    bool can_add;           /* and whether the first of them could be added to `parent` */
    unsigned depth;         /* the number of ancestors, of which `parent` is the last */
};

/*
 * Follows a path such as $.a."b c"[2][#-1]. `ancestors`, unless NULL, gets the offsets of up to
 * DEPTH_JSON + 1 of them. SDB_END: the path is NULL or leads nowhere.
 */
SDB_MUST_USE sdb_status sdb__jsonb_find(const struct call *call, const struct jsonb *document,
                                        const struct value *path, uint32_t *ancestors,
                                        struct jsonb_place *out);

/* The right side of -> and ->>, which is a path, a key or an array index, as a path. */
SDB_MUST_USE sdb_status sdb__json_arrow_path(const struct call *call, const struct value *right,
                                             struct value *out);
/* ->> in the standard dialect, which returns text also for a number or a Boolean. */
SDB_MUST_USE sdb_status sdb__json_extract_string(JSON_ARGS);

/* The result of a function that has changed a document. */
SDB_MUST_USE sdb_status sdb__json_edited(const struct call *call, const struct grown *document,
                                         bool is_binary, struct value *out);

#endif
