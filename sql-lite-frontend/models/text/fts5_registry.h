/* SPDX-License-Identifier: Apache-2.0 */
/* fts5_registry.h: the tokenizers and auxiliary functions that a program adds to a connection. */
#ifndef SDB_SQL_MODELS_TEXT_FTS5_REGISTRY_H
#define SDB_SQL_MODELS_TEXT_FTS5_REGISTRY_H

#include "sql-lite-frontend/models/text/fts5_abi.h"
#include "sql-lite-frontend/models/text/fts_query.h"

/* A function or a tokenizer. It lasts until the connection closes, even if a later one hides it. */
struct fts5_entry {
    struct fts_definition definition;
    struct fts5_entry *next;
    struct fts5_registry *registry;
    void *context;
    void (*destroy)(void *context);
    fts5_function_fn function;
    struct fts5_tokenizer_api tokenizer;       /* zeroed if it was registered with locales, */
    struct fts5_tokenizer_api_v2 tokenizer_v2; /* and the other way round */
};

struct fts5_registry {
    struct fts5_api api;
    struct fts5_host host;
    struct sdb_sql *sql;
    struct arena arena;
    struct fts5_entry *functions, *tokenizers; /* newest first */
    struct fts5_entry *builtins;               /* tokenizers that the program has asked for */
    unsigned depth;                            /* of tokenizers that are creating each other */
    /* While an SQLite file is converted, an unknown tokenizer is replaced by one without tokens. */
    bool allows_placeholder, has_placeholder;
    bool uses_utf8proc; /* for the table whose tokenizer is being created (fts_unicode.c) */
};

/* ---- fts5_registry.c ---------------------------------------------------------------------- */

/* NULL if the connection has none. */
struct fts5_registry *sdb__fts5_registry(const struct sdb_sql *sql);
/* Creates it if need be. NULL: out of memory. */
struct fts5_registry *sdb__fts5_registry_open(struct sdb_sql *sql);
/* NULL if the list has none of that name. */
struct fts5_entry *sdb__fts5_entry(struct fts5_entry *list, const char *name);
/* The result code for a status. */
int sdb__fts5_code(sdb_status status);

/* The SQL function fts5(). */
extern const struct function sdb__fts5_functions[];

/* ---- fts5_tokenizers.c -------------------------------------------------------------------- */

/* A built-in tokenizer as a program calls it. Its context is its entry. */
extern const struct fts5_tokenizer_api_v2 sdb__fts5_builtin_tokenizer;
/* A tokenizer of either version, called through one of them. Their context is its entry. */
extern const struct fts5_tokenizer_api sdb__fts5_adapter;
extern const struct fts5_tokenizer_api_v2 sdb__fts5_adapter_v2;

/* sdb__tokenizer_parse with the connection's tokenizers. */
SDB_MUST_USE sdb_status sdb__fts5_tokenizer(struct sdb_sql *sql, const char *spec,
                                            bool has_sqlite_unicode, struct tokenizer **out);

/* ---- fts5_row_api.c ----------------------------------------------------------------------- */

/* Calls a program's auxiliary function for one row. */
SDB_MUST_USE sdb_status sdb__fts5_evaluate(struct fts_match *match, const struct fts_call *call,
                                           int64_t rowid, struct arena *arena, struct value *out);

#endif
