/* SPDX-License-Identifier: Apache-2.0 */
/* later_syntax.h: finds the stored definitions that release 0.3.0 cannot parse. */
#ifndef SDB_SQL_LEGACY_PARSE_LATER_SYNTAX_H
#define SDB_SQL_LEGACY_PARSE_LATER_SYNTAX_H

#include "sql-lite-frontend/parse/parse.h"

/* Watches the tokens of a pass. It starts zeroed. */
struct later_syntax {
    int previous[2]; /* the codes of the last two tokens, the latest first */
    bool is_found;
};

/* For a definition in SQLite's dialect. Fails only with SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__has_later_syntax(const char *text, bool *out_has);

/* For the grammar: p->last is about to be parsed with this code. */
void sdb__later_syntax_note(struct later_syntax *watch, const struct parse *p, int code);
/* sdb__grammar_run with a watch, which may be NULL. In grammar.y. */
void sdb__grammar_watch(struct parse *p, struct later_syntax *watch);

#endif
