/* SPDX-License-Identifier: Apache-2.0 */
/* fts5_tokenizers.c: adapters between a program's tokenizers and the index's, both ways. */
#include "index/inverted/analysis/tokenizer_builtin.h"
#include "sql-lite-frontend/models/text/fts5_registry.h"

enum { FTS5_REASONS = TOKENIZE_QUERY | TOKENIZE_PREFIX | TOKENIZE_DOCUMENT | TOKENIZE_AUX };

/* ---- a registered tokenizer of either version --------------------------------------------- */

struct adapted_tokenizer {
    const struct fts5_entry *entry;
    void *self;
};

static int create_adapted(void *context, const char **args, int count, void **out)
{
    const struct fts5_entry *entry = context;
    const sdb_allocator *allocator = entry->registry->arena.allocator;
    struct adapted_tokenizer *t = sdb__mem_zalloc(allocator, 1, sizeof *t);
    int code;

    *out = NULL;
    if (!t) return FTS5_NOMEM;
    t->entry = entry;
    code = (entry->tokenizer.create ? entry->tokenizer.create : entry->tokenizer_v2.create)(
        entry->context, args, count, &t->self);
    if (code == FTS5_OK) *out = t;
    else sdb__mem_free(allocator, t);
    return code;
}

static void destroy_adapted(void *self)
{
    struct adapted_tokenizer *t = self;

    if (!t) return;
    if (t->entry->tokenizer.destroy) t->entry->tokenizer.destroy(t->self);
    if (t->entry->tokenizer_v2.destroy) t->entry->tokenizer_v2.destroy(t->self);
    sdb__mem_free(t->entry->registry->arena.allocator, t);
}

static int run_adapted_v2(void *self, void *context, int flags, const char *text, int size,
                          const char *locale, int locale_size, fts5_token_fn emit)
{
    const struct adapted_tokenizer *t = self;

    if (t->entry->tokenizer.tokenize)
        return t->entry->tokenizer.tokenize(t->self, context, flags, text, size, emit);
    return t->entry->tokenizer_v2.tokenize(t->self, context, flags, text, size, locale, locale_size,
                                           emit);
}

static int run_adapted(void *self, void *context, int flags, const char *text, int size,
                       fts5_token_fn emit)
{
    return run_adapted_v2(self, context, flags, text, size, NULL, 0, emit);
}

const struct fts5_tokenizer_api sdb__fts5_adapter = {create_adapted, destroy_adapted, run_adapted};
const struct fts5_tokenizer_api_v2 sdb__fts5_adapter_v2 = {FTS5_TOKENIZER_VERSION, create_adapted,
                                                           destroy_adapted, run_adapted_v2};

/* ---- a program's tokenizer, called by the index ------------------------------------------- */

struct program_tokenizer {
    struct tokenizer base;
    const struct fts5_entry *entry; /* NULL: a placeholder */
    void *self;                     /* from create_adapted */
};

struct program_tokens {
    text_token_fn emit;
    void *context;
    uint32_t text_size;
    sdb_status status;
};

static uint32_t clamp_offset(int value, uint32_t min, uint32_t max)
{
    return value < (int)min ? min : value > (int)max ? max : (uint32_t)value;
}

/* An empty token takes a position. The index has no empty terms, so it becomes one NUL. */
static int take_program_token(void *context, int flags, const char *text, int size, int start,
                              int end)
{
    struct program_tokens *tokens = context;
    struct text_token token = {.text = (const uint8_t *)(size > 0 ? text : ""),
                               .size = clamp_offset(size, 1, TEXT_TOKEN_MAX),
                               .start = clamp_offset(start, 0, tokens->text_size),
                               .colocated = flags & FTS5_COLOCATED};

    token.end = clamp_offset(end, token.start, tokens->text_size);
    if (tokens->status == SDB_OK) tokens->status = tokens->emit(tokens->context, &token);
    return sdb__fts5_code(tokens->status);
}

static sdb_status run_program_tokenizer(struct tokenizer *base, unsigned flags, const uint8_t *text,
                                        uint32_t size, text_token_fn emit, void *context)
{
    const struct program_tokenizer *t = (struct program_tokenizer *)base;
    struct program_tokens tokens = {emit, context, size, SDB_OK};
    char *copy; /* FTS5's text ends with a NUL, and tokenizers rely on that */
    int code;

    if (!t->entry) return SDB_OK;
    copy = sdb__mem_alloc(base->allocator, (size_t)size + 1);
    if (!copy) return SDB_NOMEM;
    memcpy(copy, text, size);
    copy[size] = '\0';
    code = run_adapted_v2(t->self, &tokens, (int)(flags & FTS5_REASONS), copy, (int)size,
                          base->locale, base->locale ? (int)strlen(base->locale) : 0,
                          take_program_token);
    sdb__mem_free(base->allocator, copy);
    if (tokens.status != SDB_OK || code == FTS5_OK || code == FTS5_DONE) return tokens.status;
    return t->entry->registry->host.fail(code, NULL);
}

static void free_program_tokenizer(struct tokenizer *base)
{
    const struct program_tokenizer *t = (struct program_tokenizer *)base;

    destroy_adapted(t->self);
    sdb__mem_free(base->allocator, base);
}

static struct fts5_entry *find_program_tokenizer(const struct fts5_registry *registry,
                                                 const char *name)
{
    struct fts5_entry *entry = sdb__fts5_entry(registry->tokenizers, name);

    for (size_t i = 0; !entry && i < sizeof registry->host.lenders / sizeof(void *); i++) {
        const struct fts5_registry *lender = (struct fts5_registry *)registry->host.lenders[i];

        if (lender) entry = sdb__fts5_entry(lender->tokenizers, name);
    }
    return entry;
}

/* The context of a tokenizer_registry. */
struct tokenizer_lookup {
    struct fts5_registry *registry;
    const char *const *builtin; /* the word that means a built-in tokenizer, even if it is hidden */
};

static sdb_status create_program_tokenizer(void *context, const sdb_allocator *allocator,
                                           const char *const *words, size_t count,
                                           struct tokenizer **out)
{
    static const struct tokenizer_methods methods = {run_program_tokenizer, free_program_tokenizer};
    const struct tokenizer_lookup *lookup = context;
    struct fts5_registry *registry = lookup->registry;
    struct fts5_entry *entry = find_program_tokenizer(registry, words[0]);
    struct program_tokenizer *t;

    if (words == lookup->builtin ||
        (!entry && (!registry->allows_placeholder || sdb__tokenizer_is_builtin(words[0]))))
        return SDB_NOTFOUND;
    t = sdb__mem_alloc(allocator, sizeof *t);
    if (!t) return SDB_NOMEM;
    *t = (struct program_tokenizer){{.methods = &methods, .allocator = allocator}, entry, NULL};
    registry->has_placeholder |= !entry;
    if (entry &&
        create_adapted(entry, (const char **)words + 1, (int)count - 1, &t->self) != FTS5_OK) {
        sdb__mem_free(allocator, t);
        return FAIL(SDB_INVALID, "error in tokenizer constructor");
    }
    *out = &t->base;
    return SDB_OK;
}

/* As in FTS5, a program cannot replace the tokenizer of a table that names none. */
sdb_status sdb__fts5_tokenizer(struct sdb_sql *sql, const char *spec, bool has_sqlite_unicode,
                               struct tokenizer **out)
{
    struct tokenizer_lookup lookup = {sdb__fts5_registry(sql), NULL};
    const struct tokenizer_registry own = {
        lookup.registry && spec ? create_program_tokenizer : NULL, &lookup, has_sqlite_unicode};

    if (lookup.registry) lookup.registry->uses_utf8proc = !has_sqlite_unicode;
    const sdb_status status = sdb__tokenizer_parse(sql->allocator, &own, spec, out);

    if (lookup.registry) lookup.registry->uses_utf8proc = false;
    return status;
}

/* ---- the index's tokenizers, called by a program ------------------------------------------ */

static int create_for_program(void *context, const char **args, int count, void **out)
{
    const struct fts5_entry *entry = context;
    struct fts5_registry *registry = entry->registry;
    const sdb_allocator *allocator = registry->arena.allocator;
    const size_t word_count = count > 0 ? (size_t)count + 1 : 1;
    const char **words = sdb__mem_zalloc(allocator, word_count, sizeof(char *));
    struct tokenizer_lookup lookup = {registry, words};
    const struct tokenizer_registry own = {create_program_tokenizer, &lookup,
                                           !registry->uses_utf8proc};
    struct tokenizer *tokenizer = NULL;
    sdb_status status = SDB_LIMIT;

    *out = NULL;
    if (!words) return FTS5_NOMEM;
    words[0] = entry->definition.name;
    for (int i = 0; i < count; i++) words[i + 1] = args[i];
    if (++registry->depth <= TOKENIZER_DEPTH_MAX)
        status = sdb__tokenizer_new(allocator, &own, words, word_count, &tokenizer);
    registry->depth--;
    sdb__mem_free(allocator, words);
    *out = tokenizer;
    return sdb__fts5_code(status);
}

static void destroy_for_program(void *self)
{
    sdb__tokenizer_free(self);
}

struct token_relay {
    fts5_token_fn emit;
    void *context;
    int code;
};

static sdb_status relay_token(void *context, const struct text_token *token)
{
    struct token_relay *relay = context;

    relay->code = relay->emit(relay->context, token->colocated ? FTS5_COLOCATED : 0,
                              (const char *)token->text, (int)token->size, (int)token->start,
                              (int)token->end);
    return relay->code == FTS5_OK ? SDB_OK : SDB_END;
}

static int tokenize_for_program(void *self, void *context, int flags, const char *text, int size,
                                const char *locale, int locale_size, fts5_token_fn emit)
{
    struct tokenizer *tokenizer = self;
    struct token_relay relay = {emit, context, FTS5_OK};
    char *copy = NULL;
    sdb_status status;

    if (locale && locale_size > 0) {
        copy = sdb__mem_zalloc(tokenizer->allocator, (size_t)locale_size + 1, 1);
        if (!copy) return FTS5_NOMEM;
        memcpy(copy, locale, (size_t)locale_size);
    }
    tokenizer->locale = copy;
    status = sdb__tokenizer_run(tokenizer, (unsigned)flags & FTS5_REASONS, text,
                                text && size > 0 ? (size_t)size : 0, relay_token, &relay);
    tokenizer->locale = NULL;
    sdb__mem_free(tokenizer->allocator, copy);
    if (status != SDB_END) return sdb__fts5_code(status);
    return relay.code == FTS5_DONE ? FTS5_OK : relay.code;
}

const struct fts5_tokenizer_api_v2 sdb__fts5_builtin_tokenizer = {
    FTS5_TOKENIZER_VERSION, create_for_program, destroy_for_program, tokenize_for_program};
