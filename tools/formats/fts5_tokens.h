/* SPDX-License-Identifier: Apache-2.0 */
/* fts5_tokens.h: has SQLite's FTS5 index ready-made tokens, for tables without stored text. */
#ifndef SDB_TOOLS_FTS5_TOKENS_H
#define SDB_TOOLS_FTS5_TOKENS_H

#include <stdbool.h>

struct sqlite3;

/*
 * Wraps the connection's built-in tokenizers. While *is_decoding is true, they read a column as a
 * list of HEX or HEX:offset items, like sdb's 'load-tokens' command. That holds for the tables
 * that are created afterwards and name their tokenizer. Returns an SQLite result code.
 */
int fts5_tokens_install(struct sqlite3 *db, const bool *is_decoding);

#endif
