/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts5_abi.h: the structures of FTS5's C API, in the layout of SQLite 3.54.
 *
 * The text model implements them, except for what needs an sqlite3_context. The drop-in library
 * supplies that by binding a `struct fts5_host` in SELECT fts5(?). So it links to no symbol of the
 * model, which a build may lack. Callbacks return SQLite's result codes.
 */
#ifndef SDB_SQL_MODELS_TEXT_FTS5_ABI_H
#define SDB_SQL_MODELS_TEXT_FTS5_ABI_H

#include <sdb/function.h>

/* The types of the pointers that fts5() accepts. */
#define FTS5_API_POINTER "fts5_api_ptr"
#define FTS5_HOST_POINTER "sdb_fts5_host"

enum { FTS5_OK = 0, FTS5_ERROR = 1, FTS5_NOMEM = 7, FTS5_INTERRUPT = 9, FTS5_IOERR = 10,
       FTS5_RANGE = 25, FTS5_DONE = 101, FTS5_CORRUPT = 267 };
enum { FTS5_API_VERSION = 3, FTS5_ROW_API_VERSION = 4, FTS5_TOKENIZER_VERSION = 2 };
enum { FTS5_COLOCATED = 1 };

struct sqlite3_context;
struct sqlite3_value;
struct fts5_row; /* Fts5Context */
struct fts5_row_api;

typedef int (*fts5_token_fn)(void *context, int flags, const char *token, int size, int start,
                             int end);
typedef int (*fts5_row_fn)(const struct fts5_row_api *api, struct fts5_row *row, void *context);
typedef void (*fts5_function_fn)(const struct fts5_row_api *api, struct fts5_row *row,
                                 struct sqlite3_context *result, int count,
                                 struct sqlite3_value **args);

/* Fts5PhraseIter: the instances of a phrase that are still to come. */
struct fts5_iterator {
    const struct text_instance *at, *end;
};

/* Fts5ExtensionApi */
struct fts5_row_api {
    int version;
    void *(*user_data)(struct fts5_row *);
    int (*column_count)(struct fts5_row *);
    int (*row_count)(struct fts5_row *, long long *out);
    int (*column_total_size)(struct fts5_row *, int column, long long *out);
    int (*tokenize)(struct fts5_row *, const char *text, int size, void *context, fts5_token_fn);
    int (*phrase_count)(struct fts5_row *);
    int (*phrase_size)(struct fts5_row *, int phrase);
    int (*instance_count)(struct fts5_row *, int *out);
    int (*instance)(struct fts5_row *, int number, int *phrase, int *column, int *offset);
    long long (*rowid)(struct fts5_row *);
    int (*column_text)(struct fts5_row *, int column, const char **text, int *size);
    int (*column_size)(struct fts5_row *, int column, int *out);
    int (*query_phrase)(struct fts5_row *, int phrase, void *context, fts5_row_fn);
    int (*set_auxdata)(struct fts5_row *, void *data, void (*destroy)(void *));
    void *(*get_auxdata)(struct fts5_row *, int clears);
    int (*phrase_first)(struct fts5_row *, int phrase, struct fts5_iterator *, int *column,
                        int *offset);
    void (*phrase_next)(struct fts5_row *, struct fts5_iterator *, int *column, int *offset);
    int (*phrase_first_column)(struct fts5_row *, int phrase, struct fts5_iterator *, int *column);
    void (*phrase_next_column)(struct fts5_row *, struct fts5_iterator *, int *column);
    int (*query_token)(struct fts5_row *, int phrase, int token, const char **text, int *size);
    int (*instance_token)(struct fts5_row *, int number, int token, const char **text, int *size);
    int (*column_locale)(struct fts5_row *, int column, const char **locale, int *size);
    int (*tokenize_v2)(struct fts5_row *, const char *text, int size, const char *locale,
                       int locale_size, void *context, fts5_token_fn);
};

/* fts5_tokenizer */
struct fts5_tokenizer_api {
    int (*create)(void *context, const char **args, int count, void **out);
    void (*destroy)(void *self);
    int (*tokenize)(void *self, void *context, int flags, const char *text, int size,
                    fts5_token_fn);
};

/* fts5_tokenizer_v2 */
struct fts5_tokenizer_api_v2 {
    int version;
    int (*create)(void *context, const char **args, int count, void **out);
    void (*destroy)(void *self);
    int (*tokenize)(void *self, void *context, int flags, const char *text, int size,
                    const char *locale, int locale_size, fts5_token_fn);
};

struct fts5_api {
    int version;
    int (*create_tokenizer)(struct fts5_api *, const char *name, void *context,
                            struct fts5_tokenizer_api *, void (*destroy)(void *));
    int (*find_tokenizer)(struct fts5_api *, const char *name, void **out_context,
                          struct fts5_tokenizer_api *out);
    int (*create_function)(struct fts5_api *, const char *name, void *context, fts5_function_fn,
                           void (*destroy)(void *));
    int (*create_tokenizer_v2)(struct fts5_api *, const char *name, void *context,
                               const struct fts5_tokenizer_api_v2 *, void (*destroy)(void *));
    int (*find_tokenizer_v2)(struct fts5_api *, const char *name, void **out_context,
                             const struct fts5_tokenizer_api_v2 **out);
};

struct fts5_invocation {
    fts5_function_fn function;
    const struct fts5_row_api *api;
    struct fts5_row *row;
};

struct fts5_host {
    void *connection;
    sdb_status (*invoke)(void *connection, sdb_call *call, struct fts5_invocation *invocation);
    /* Makes the statement fail with a result code. `message` may be NULL. */
    sdb_status (*fail)(int code, const char *message);
    struct fts5_api *lenders[2]; /* other connections, whose tokenizers this one may use */
    struct fts5_api *api;        /* set by fts5() */
};

#endif
