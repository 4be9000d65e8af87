/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts5_tokens.c: FTS5 tokenizers that can decode a token list in place of tokenizing text.
 *
 * SQLite has no command that indexes tokens. But a tokenizer that is registered later hides an
 * earlier one of the same name, for that connection only, so the file still names the real one.
 */
#include "tools/formats/fts5_tokens.h"

#include "engine/text/hex.h"

#if HAVE_SQLITE_FILES
#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>

/* The program must still start where the drop-in library, which lacks this, is libsqlite3. */
#pragma weak sqlite3_bind_pointer

struct wrapper {
    fts5_tokenizer inner;
    void *inner_context;
    const bool *is_decoding;
};

struct wrapped {
    const struct wrapper *wrapper;
    Fts5Tokenizer *inner;
};

typedef int (*token_fn)(void *context, int flags, const char *token, int size, int begin, int end);

struct item {
    const char *token;
    int size;
    long offset;
};

static int compare_items(const void *a, const void *b)
{
    const long left = ((const struct item *)a)->offset, right = ((const struct item *)b)->offset;

    return (left > right) - (left < right);
}

/* Decodes the list in place, and returns the number of items. sdb's hex() has written it. */
static size_t decode_items(char *text, struct item *items)
{
    size_t count = 0;

    for (char *at = text; *at; count++) {
        struct item *item = &items[count];
        char *token = at;
        const size_t digits = strcspn(at, ": ");

        *item = (struct item){token, (int)(digits / 2), (long)count};
        hex_decode(at, digits, token);
        at += digits;
        if (*at == ':') item->offset = strtol(at + 1, &at, 10);
        at += *at == ' ';
    }
    return count;
}

static int emit_items(void *context, const char *list, size_t size, token_fn emit)
{
    char *text = strndup(size ? list : "", size);
    size_t capacity = 1, count = 0;
    struct item *items;
    int code;

    for (size_t i = 0; i < size; i++) capacity += list[i] == ' ' || list[i] == ':';
    items = calloc(capacity, sizeof *items);
    code = text && items ? SQLITE_OK : SQLITE_NOMEM;
    if (code == SQLITE_OK) {
        count = decode_items(text, items);
        qsort(items, count, sizeof *items, compare_items);
    }
    for (size_t i = 0; i < count && code == SQLITE_OK; i++)
        code = emit(context, i && items[i].offset == items[i - 1].offset ? FTS5_TOKEN_COLOCATED : 0,
                    items[i].token, items[i].size, 0, 0);
    free(items);
    free(text);
    return code;
}

static int tokenize(Fts5Tokenizer *self, void *context, int flags, const char *text, int size,
                    token_fn emit)
{
    const struct wrapped *w = (const struct wrapped *)self;

    if (*w->wrapper->is_decoding) return emit_items(context, text, (size_t)size, emit);
    return w->wrapper->inner.xTokenize(w->inner, context, flags, text, size, emit);
}

static int create(void *context, const char **args, int count, Fts5Tokenizer **out)
{
    const struct wrapper *wrapper = context;
    struct wrapped *w = calloc(1, sizeof *w);
    const int code =
        w ? wrapper->inner.xCreate(wrapper->inner_context, args, count, &w->inner) : SQLITE_NOMEM;

    if (code != SQLITE_OK) {
        free(w);
        return code;
    }
    w->wrapper = wrapper;
    *out = (Fts5Tokenizer *)w;
    return SQLITE_OK;
}

static void destroy(Fts5Tokenizer *self)
{
    struct wrapped *w = (struct wrapped *)self;

    w->wrapper->inner.xDelete(w->inner);
    free(w);
}

static int wrap(fts5_api *api, const char *name, const bool *is_decoding)
{
    fts5_tokenizer outer = {create, destroy, tokenize};
    struct wrapper *wrapper = calloc(1, sizeof *wrapper);
    int code;

    if (!wrapper) return SQLITE_NOMEM;
    wrapper->is_decoding = is_decoding;
    if (api->xFindTokenizer(api, name, &wrapper->inner_context, &wrapper->inner) != SQLITE_OK) {
        free(wrapper); /* this SQLite lacks it, and will refuse a table that names it */
        return SQLITE_OK;
    }
    code = api->xCreateTokenizer(api, name, wrapper, &outer, free);
    if (code != SQLITE_OK) free(wrapper);
    return code;
}

int fts5_tokens_install(struct sqlite3 *db, const bool *is_decoding)
{
    static const char *const names[] = {"unicode61", "ascii", "porter", "trigram"};
    fts5_api *api = NULL;
    sqlite3_stmt *stmt;
    int code = sqlite3_prepare_v2(db, "SELECT fts5(?1)", -1, &stmt, NULL);

    if (code != SQLITE_OK) return code;
    if (sqlite3_bind_pointer)
        (void)sqlite3_bind_pointer(stmt, 1, (void *)&api, "fts5_api_ptr", NULL);
    (void)sqlite3_step(stmt);
    code = sqlite3_finalize(stmt);
    if (code == SQLITE_OK && !api) code = SQLITE_ERROR;
    for (size_t i = 0; i < sizeof names / sizeof *names && code == SQLITE_OK; i++)
        code = wrap(api, names[i], is_decoding);
    return code;
}
#endif
