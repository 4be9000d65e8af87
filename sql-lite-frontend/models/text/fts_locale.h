/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_locale.h: texts with a locale, for fts5 tables with locale=1.
 *
 * fts5_locale() returns a *localized value*, which is a blob:
 *
 *     a fixed mark (16 bytes) | the locale | NUL | the text
 *
 * A table passes the locale to its tokenizer, stores it beside the text, and returns only the text.
 */
#ifndef SDB_SQL_MODELS_TEXT_FTS_LOCALE_H
#define SDB_SQL_MODELS_TEXT_FTS_LOCALE_H

#include "sql-lite-frontend/expr/function.h"

/* If *value is localized, replaces it with its text and returns the locale; otherwise NULL. */
const char *sdb__fts_locale_take(struct value *value);

/* Makes *value localized, in the arena. It stays as it is if the locale is NULL or empty. */
SDB_MUST_USE sdb_status sdb__fts_locale_attach(struct arena *arena, const struct value *locale,
                                               struct value *value);

/* The SQL functions fts5_locale(locale, text) and fts5_insttoken(query). */
sdb_status sdb__fts5_locale(const struct call *call, const struct value *const *args,
                            unsigned count, struct value *out);
sdb_status sdb__fts5_insttoken(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out);

#endif
