/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_template.h: the texts that one plan serves.
 *
 * A template is a statement's text with a slot for each literal that varies
 * (varying_literals.h). Another text matches if it has the same bytes between the slots, and
 * an acceptable literal in each. It is then the same sequence of tokens but for those literals, so
 * matching needs no parser, and also finds where a statement of a script ends.
 */
#ifndef SDB_SQL_API_PLAN_TEMPLATE_H
#define SDB_SQL_API_PLAN_TEMPLATE_H

#include <string.h>

#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/expr/literal_slot.h"

/* Lives in the arena of its statement. */
struct plan_template {
    struct plan_template *next, **link; /* in plans.templates; `link` is NULL if it is not */
    uint64_t mark;                      /* the last bytes before the first slot, */
    uint32_t mark_at;                   /* which tell most templates apart */
    uint32_t size;
    const char *text;                   /* that was planned; NULL until sdb__template_seal */
    struct literal_slot *slots;
    struct sdb_stmt *stmt;
    struct arena values;                /* the texts and blobs of the last match */
    bool has_semicolon;
};

/* Sets stmt->template, unless `slots` is NULL or there is no memory. */
void sdb__template_new(struct sdb_stmt *stmt, struct literal_slot *slots);
void sdb__template_done(struct plan_template *template);
/* The same for all texts that match. */
uint64_t sdb__template_digest(const struct plan_template *template);
/* Prepares it for matching, before its statement gets another text. */
SDB_MUST_USE sdb_status sdb__template_seal(struct plan_template *template);

static inline bool template_may_match(const struct plan_template *template, sdb_slice text)
{
    return text.size > template->mark_at + sizeof template->mark &&
           memcmp((const char *)text.data + template->mark_at, &template->mark,
                  sizeof template->mark) == 0;
}

/*
 * Puts the literals of the first statement of `text` into the plan. `is_whole` is false if the text
 * goes on. SDB_END: it does not match. Only after SDB_OK may the plan run.
 */
SDB_MUST_USE sdb_status sdb__template_match(struct plan_template *template, sdb_slice text,
                                            bool is_whole, size_t *out_size);

#endif
