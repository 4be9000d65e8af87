/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts5_api_program.c: runs SQL with an auxiliary function that reports all of Fts5ExtensionApi, and
 * a tokenizer that adds synonyms. Usage: PROGRAM FILE SQL... The SQL "backup" continues on a copy.
 */
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef int (*token_fn)(void *, int, const char *, int, int, int);

static int print_token(void *out, int flags, const char *text, int size, int start, int end)
{
    sqlite3_str_appendf(out, " %.*s/%d/%d/%d", size, text, flags, start, end);
    return start > 12 ? SQLITE_DONE : SQLITE_OK;
}

static int print_found(const Fts5ExtensionApi *api, Fts5Context *row, void *out)
{
    int count;
    const int code = api->xInstCount(row, &count);

    sqlite3_str_appendf(out, " row%lld*%d/%d", api->xRowid(row), count, api->xPhraseCount(row));
    return api->xRowid(row) == 3 ? SQLITE_DONE : code;
}

static void print_phrases(const Fts5ExtensionApi *api, Fts5Context *row, sqlite3_str *out)
{
    int phrase, column, offset;
    Fts5PhraseIter it;

    for (int i = 0; api->xInst(row, i, &phrase, &column, &offset) == SQLITE_OK; i++)
        sqlite3_str_appendf(out, " %d@%d.%d", phrase, column, offset);
    for (phrase = 0; phrase < api->xPhraseCount(row); phrase++) {
        sqlite3_str_appendf(out, " phrase of %d", api->xPhraseSize(row, phrase));
        for (api->xPhraseFirst(row, phrase, &it, &column, &offset); column >= 0;
             api->xPhraseNext(row, &it, &column, &offset))
            sqlite3_str_appendf(out, " %d.%d", column, offset);
        for (api->xPhraseFirstColumn(row, phrase, &it, &column); column >= 0;
             api->xPhraseNextColumn(row, &it, &column))
            sqlite3_str_appendf(out, " c%d", column);
        sqlite3_str_appendf(out, " =%d", api->xQueryPhrase(row, phrase, out, print_found));
    }
}

static void report(const Fts5ExtensionApi *api, Fts5Context *row, sqlite3_context *result,
                   int count, sqlite3_value **args)
{
    sqlite3_str *out = sqlite3_str_new(NULL);
    char *seen = api->xGetAuxdata(row, 0);
    sqlite3_int64 total;
    const char *text;
    int size;

    api->xRowCount(row, &total);
    sqlite3_str_appendf(out, "%s %lld of %lld after [%s] %s", (char *)api->xUserData(row),
                        api->xRowid(row), total, seen, count ? sqlite3_value_text(args[0]) : NULL);
    api->xSetAuxdata(row, sqlite3_mprintf("%s%lld", seen, api->xRowid(row)), sqlite3_free);
    for (int column = -1; column <= api->xColumnCount(row); column++) {
        const int code =
            api->xColumnSize(row, column, &size) + api->xColumnTotalSize(row, column, &total);

        sqlite3_str_appendf(out, " (%d %d %lld)", code, size, total);
        if (column >= 0 && !code && api->xColumnText(row, column, &text, &size) == SQLITE_OK)
            api->xTokenize(row, text, size, out, print_token);
    }
    print_phrases(api, row, out);
    sqlite3_result_text(result, sqlite3_str_finish(out), -1, sqlite3_free);
}

static void weigh(const Fts5ExtensionApi *api, Fts5Context *row, sqlite3_context *result, int count,
                  sqlite3_value **args)
{
    if (count)
        sqlite3_result_int64(result, api->xRowid(row) * sqlite3_value_int(args[0]));
    else
        sqlite3_result_error(result, "a weight is missing", -1);
}

struct synonyms {
    fts5_tokenizer methods;
    Fts5Tokenizer *inner;
    void *context;
    token_fn emit;
    int reason;
};

static int create(void *context, const char **args, int count, Fts5Tokenizer **out)
{
    struct synonyms *self = calloc(1, sizeof *self);
    fts5_api *api = context;
    int code = self ? api->xFindTokenizer(api, count ? args[0] : NULL, &context, &self->methods)
                    : SQLITE_NOMEM;

    if (code == SQLITE_OK) code = self->methods.xCreate(context, NULL, 0, &self->inner);
    if (code == SQLITE_OK)
        *out = (Fts5Tokenizer *)self;
    else
        free(self);
    return code;
}

static void destroy(Fts5Tokenizer *tokenizer)
{
    struct synonyms *self = (struct synonyms *)tokenizer;

    self->methods.xDelete(self->inner);
    free(self);
}

static int add_synonyms(void *context, int flags, const char *text, int size, int start, int end)
{
    const struct synonyms *self = context;
    const int code = self->emit(self->context, flags, text, size, start, end);

    if (code != SQLITE_OK || size != 3) return code;
    if (self->reason == FTS5_TOKENIZE_DOCUMENT && memcmp(text, "tea", 3) == 0)
        return self->emit(self->context, FTS5_TOKEN_COLOCATED, "tee", 3, start, end);
    if (self->reason == FTS5_TOKENIZE_QUERY && memcmp(text, "h2o", 3) == 0)
        return self->emit(self->context, FTS5_TOKEN_COLOCATED, "water", 5, start, end);
    return memcmp(text, "bad", 3) == 0 ? SQLITE_TOOBIG : SQLITE_OK;
}

static int tokenize(Fts5Tokenizer *tokenizer, void *context, int reason, const char *text, int size,
                    token_fn emit)
{
    struct synonyms *self = (struct synonyms *)tokenizer;

    self->context = context;
    self->emit = emit;
    self->reason = reason;
    return self->methods.xTokenize(self->inner, self, reason, text, size, add_synonyms);
}

static void say_destroyed(void *context)
{
    (void)context;
    puts("destroyed");
}

static void extend(sqlite3 *db)
{
    fts5_tokenizer tokenizer = {create, destroy, tokenize};
    static char user_data[] = "row";
    fts5_api *api = NULL;
    sqlite3_stmt *stmt;

    sqlite3_prepare_v2(db, "SELECT fts5(?1)", -1, &stmt, NULL);
    sqlite3_bind_pointer(stmt, 1, (void *)&api, "fts5_api_ptr", NULL);
    sqlite3_step(stmt);
    if (sqlite3_finalize(stmt) || !api ||
        api->xCreateFunction(api, "Report", user_data, report, say_destroyed) ||
        api->xCreateFunction(api, "weigh", NULL, weigh, NULL) ||
        api->xCreateTokenizer(api, "synonyms", api, &tokenizer, say_destroyed))
        abort();
}

static sqlite3 *back_up(sqlite3 *db)
{
    sqlite3_backup *backup;
    sqlite3 *copy;

    sqlite3_open(":memory:", &copy);
    backup = sqlite3_backup_init(copy, "main", db, "main");
    printf("backup: %d\n", sqlite3_backup_step(backup, -1));
    sqlite3_backup_finish(backup);
    sqlite3_close(db);
    extend(copy);
    return copy;
}

static int print_row(void *context, int count, char **values, char **names)
{
    (void)context, (void)names;
    for (int i = 0; i < count; i++)
        printf("%s%c", values[i] ? values[i] : "", i + 1 < count ? '|' : '\n');
    return 0;
}

int main(int count, char **args)
{
    sqlite3 *db;

    if (count < 2 || sqlite3_open(args[1], &db) != SQLITE_OK) return 2;
    extend(db);
    for (int i = 2; i < count; i++) {
        if (strcmp(args[i], "backup") == 0)
            db = back_up(db);
        else if (sqlite3_exec(db, args[i], print_row, NULL, NULL) != SQLITE_OK)
            printf("error %d: %s\n", sqlite3_errcode(db), sqlite3_errmsg(db));
    }
    return sqlite3_close(db);
}
