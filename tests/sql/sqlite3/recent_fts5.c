/* SPDX-License-Identifier: Apache-2.0 */
/* recent_fts5.c: the part of recent_api about FTS5's tokens, and its tokenizers with a locale. */
#include <stdlib.h>

#include "sql-lite-frontend/models/text/fts5_abi.h"
#include "tests/sql/sqlite3/recent_api.h"

static int append_token(void *out, int flags, const char *text, int size, int start, int end)
{
    sqlite3_str_appendf(out, " %.*s/%d/%d/%d", size, text, flags, start, end);
    return SQLITE_OK;
}

static void report_tokens(const struct fts5_row_api *api, struct fts5_row *row,
                          sqlite3_context *result, int count, sqlite3_value **args)
{
    sqlite3_str *out = sqlite3_str_new(NULL);
    int size = 0, instances, code;
    const char *text = NULL;

    (void)count;
    (void)args;
    sqlite3_str_appendf(out, "version %d, query", api->version);
    for (int phrase = 0; phrase <= api->phrase_count(row); phrase++)
        for (int i = 0; api->query_token(row, phrase, i, &text, &size) == SQLITE_OK; i++)
            sqlite3_str_appendf(out, " %d:%.*s", phrase, size, text);
    sqlite3_str_appendall(out, ", instances");
    (void)api->instance_count(row, &instances);
    for (int number = 0; number <= instances; number++) {
        for (int i = 0; (code = api->instance_token(row, number, i, &text, &size)) == 0; i++)
            sqlite3_str_appendf(out, " %d:%.*s", number, size, text);
        sqlite3_str_appendf(out, " (%d)", code);
    }
    for (int column = -1; column <= api->column_count(row); column++)
        sqlite3_str_appendf(out, " locale %d", api->column_locale(row, column, &text, &size));
    (void)api->tokenize_v2(row, "Waters", 6, "de_CH", 2, out, append_token);
    sqlite3_result_str(result, out, SQLITE_FINISH);
}

static void report_locale(const struct fts5_row_api *api, struct fts5_row *row,
                          sqlite3_context *result, int count, sqlite3_value **args)
{
    const char *locale = NULL;
    int size = 0;

    (void)count;
    if (api->column_locale(row, sqlite3_value_int(args[0]), &locale, &size) == SQLITE_OK)
        sqlite3_result_text(result, locale, size, SQLITE_TRANSIENT);
}

/* The tokenizer `wrapper` gets the locales of documents, queries and highlights, also in a copy. */
static void show_locales(sqlite3 *db)
{
    sqlite3 *copy = open_with(""), *source = open_with(
        "CREATE VIRTUAL TABLE t USING fts5(u UNINDEXED, a, locale = 1);"
        "INSERT INTO t VALUES(1, fts5_locale('de', 'Tee')), (2, 'tea')");
    sqlite3_backup *backup = sqlite3_backup_init(copy, "main", source, "main");

    run_script(db, "CREATE VIRTUAL TABLE l USING fts5(a, b, tokenize = wrapper, locale = 1);"
               "INSERT INTO l VALUES(fts5_locale('de', 'gruener Tee'), 'Tee'), ('Tee', NULL)");
    show_rows(db, "SELECT rowid, locale(l, 0), locale(l, 1) FROM l('de')");
    show_rows(db, "SELECT highlight(l, 0, '[', ']') FROM l('tee')");
    show_rows(db, "SELECT rowid FROM l(fts5_locale('de', 'gruener'))");
    show_rows(db, "SELECT rowid FROM l(fts5_locale('fr', 'gruener'))");
    SHOW(sqlite3_backup_step(backup, -1));
    SHOW(sqlite3_backup_finish(backup));
    show_rows(copy, "SELECT *, fts5_get_locale(t, 1) FROM t('tee OR tea')");
    (void)sqlite3_close(copy);
    (void)sqlite3_close(source);
}

/* Wraps the tokenizer that its argument names, and adds the locale as a token of its own. */
struct wrapper {
    const struct fts5_tokenizer_api_v2 *methods;
    void *inner;
};

static int create_wrapper(void *context, const char **args, int count, void **out)
{
    struct wrapper *self = calloc(1, sizeof *self);
    struct fts5_api *api = context;
    int code;

    if (!self) return SQLITE_NOMEM;
    code = api->find_tokenizer_v2(api, count ? args[0] : NULL, &context, &self->methods);
    if (code == SQLITE_OK) code = self->methods->create(context, NULL, 0, &self->inner);
    if (code == SQLITE_OK) *out = self;
    else free(self);
    return code;
}

static void destroy_wrapper(void *tokenizer)
{
    struct wrapper *self = tokenizer;

    self->methods->destroy(self->inner);
    free(self);
}

static int run_wrapper(void *tokenizer, void *context, int flags, const char *text, int size,
                       const char *locale, int locale_size, fts5_token_fn emit)
{
    const struct wrapper *self = tokenizer;
    const int code = locale_size ? emit(context, 0, locale, locale_size, 0, 0) : SQLITE_OK;

    return code ? code : self->methods->tokenize(self->inner, context, flags, text, size, locale,
                                                 locale_size, emit);
}

static int run_wrapper_v1(void *tokenizer, void *context, int flags, const char *text, int size,
                          fts5_token_fn emit)
{
    return run_wrapper(tokenizer, context, flags, text, size, NULL, 0, emit);
}

static void show_found_by_v1(struct fts5_api *api, const char *name)
{
    sqlite3_str *out = sqlite3_str_new(NULL);
    struct fts5_tokenizer_api methods;
    void *context, *tokenizer;

    if (api->find_tokenizer(api, name, &context, &methods) != SQLITE_OK ||
        methods.create(context, NULL, 0, &tokenizer) != SQLITE_OK)
        exit(1);
    SHOW(methods.tokenize(tokenizer, out, 4, "Hot teas", 8, append_token));
    (void)printf("%s:%s\n", name, sqlite3_str_value(out));
    methods.destroy(tokenizer);
    sqlite3_str_free(out);
}

void show_fts5(void)
{
    struct fts5_tokenizer_api_v2 wrapper = {3, create_wrapper, destroy_wrapper, run_wrapper};
    struct fts5_tokenizer_api older = {create_wrapper, destroy_wrapper, run_wrapper_v1};
    sqlite3 *db = open_with("");
    struct fts5_api *api = NULL;
    sqlite3_stmt *stmt;

    (void)sqlite3_prepare_v2(db, "SELECT fts5(?1)", -1, &stmt, NULL);
    (void)sqlite3_bind_pointer(stmt, 1, (void *)&api, FTS5_API_POINTER, NULL);
    (void)sqlite3_step(stmt);
    if (sqlite3_finalize(stmt) != SQLITE_OK || !api) exit(1);
    SHOW(api->version);
    SHOW(api->create_tokenizer_v2(api, "wrapper", api, &wrapper, NULL));
    wrapper.version = 2;
    SHOW(api->create_tokenizer_v2(api, "wrapper", api, &wrapper, NULL));
    SHOW(api->create_tokenizer(api, "older", api, &older, NULL));
    SHOW(api->create_function(api, "tokens", NULL, report_tokens, NULL));
    show_found_by_v1(api, "wrapper");
    show_found_by_v1(api, "porter");
    run_script(db, "CREATE VIRTUAL TABLE t USING fts5(a, b, tokenize = 'porter wrapper older');"
               "INSERT INTO t VALUES('Hot waters and tea', 'teapots with hot water');"
               "CREATE VIRTUAL TABLE bare USING fts5(a, content = '');"
               "INSERT INTO bare VALUES('Hot tea')");
    show_rows(db, "SELECT tokens(t) FROM t('\"hot waters\" OR te* OR absent')");
    show_rows(db, "SELECT tokens(bare) FROM bare('tea')");
    show_rows(db, "CREATE VIRTUAL TABLE n USING fts5(a, tokenize = 'wrapper absent')");
    SHOW(api->create_function(api, "locale", NULL, report_locale, NULL));
    show_locales(db);
    (void)sqlite3_close(db);
}
