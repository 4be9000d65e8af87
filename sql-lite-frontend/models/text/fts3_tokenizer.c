/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts3_tokenizer.c: FTS3's tokenizers, as a filter over those of the index.
 *
 *   simple [IGNORED DELIMITERS]   `ascii`
 *   porter                        `ascii` with "_". It stems words of 3 to 20 letters, and keeps
 *                                 only both ends of other long words.
 *   unicode61 [NAME=VALUE...]     `unicode61`
 */
#include "engine/base/bytes.h"
#include "index/inverted/analysis/tokenizer_builtin.h"
#include "sql-lite-frontend/models/text/fts3.h"

enum { STEMMED_MIN = 3, STEMMED_MAX = 20, WORD_END_KEPT = 10, NUMBER_END_KEPT = 3 };

struct fts3_tokenizer {
    struct tokenizer base;
    struct tokenizer *inner;
    const int32_t *language;
    bool stems;
    text_token_fn emit;
    void *context;
    uint8_t term[FTS3_LANGUAGE_PREFIX_MAX + TEXT_TOKEN_MAX];
};

size_t sdb__fts3_language_prefix(int32_t language, uint8_t out[FTS3_LANGUAGE_PREFIX_MAX])
{
    out[0] = 0;
    put_u32(out + 1, (uint32_t)language);
    return language ? FTS3_LANGUAGE_PREFIX_MAX : 0;
}

static uint32_t stem_as_fts3(uint8_t *word, uint32_t size)
{
    uint32_t letters = 0, kept = WORD_END_KEPT;

    for (uint32_t i = 0; i < size; i++) {
        letters += word[i] >= 'a' && word[i] <= 'z';
        if (ascii_is_digit(word[i])) kept = NUMBER_END_KEPT;
    }
    if (letters == size && size >= STEMMED_MIN && size <= STEMMED_MAX)
        return sdb__porter_stem_fts3(word, size);
    if (size <= 2 * kept) return size;
    memmove(word + kept, word + size - kept, kept);
    return 2 * kept;
}

static sdb_status filter_fts3_token(void *context, const struct text_token *token)
{
    struct fts3_tokenizer *self = context;
    const uint32_t prefix = (uint32_t)sdb__fts3_language_prefix(*self->language, self->term);
    struct text_token term = *token;

    memcpy(self->term + prefix, token->text, token->size);
    if (self->stems) term.size = stem_as_fts3(self->term + prefix, term.size);
    term.size = term.size + prefix < TEXT_TOKEN_MAX ? term.size + prefix : TEXT_TOKEN_MAX;
    term.text = self->term;
    return self->emit(self->context, &term);
}

static sdb_status run_fts3_tokenizer(struct tokenizer *base, unsigned flags, const uint8_t *text,
                                     uint32_t size, text_token_fn emit, void *context)
{
    struct fts3_tokenizer *self = (struct fts3_tokenizer *)base;

    /* FTS3 indexes a value up to its first NUL. */
    if (flags & TOKENIZE_DOCUMENT) size = (uint32_t)strnlen((const char *)text, size);
    if (!self->stems && !*self->language)
        return sdb__tokenizer_run(self->inner, flags, text, size, emit, context);
    self->emit = emit;
    self->context = context;
    return sdb__tokenizer_run(self->inner, flags, text, size, filter_fts3_token, self);
}

static void free_fts3_tokenizer(struct tokenizer *base)
{
    sdb__tokenizer_free(((struct fts3_tokenizer *)base)->inner);
    sdb__mem_free(base->allocator, base);
}

static sdb_status create_delimited(const sdb_allocator *allocator, const char *delimiters,
                                   struct tokenizer **out)
{
    char all[0x80] = {0};
    const char *const options[] = {"tokenchars", all, "separators", delimiters};

    for (size_t c = 1; c < sizeof all; c++) all[c - 1] = (char)c;
    if (delimiters[strspn(delimiters, all)]) return TOKENIZER_FAIL("delimiters must be ASCII");
    return sdb__tokenizer_ascii(allocator, options, 4, out);
}

static sdb_status create_fts3_unicode(struct arena *arena, const char *const *args, size_t count,
                                      bool has_sqlite_unicode, struct tokenizer **out)
{
    const char **options = sdb__arena_alloc(arena, (2 * count + 1) * sizeof(char *));

    if (!options) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) {
        const size_t size = strcspn(args[i], "=");

        if (!args[i][size]) return TOKENIZER_FAIL("expected \"name=value\", got \"%s\"", args[i]);
        options[2 * i] = sdb__string_keep(arena, args[i], size);
        options[2 * i + 1] = args[i] + size + 1;
        if (!options[2 * i]) return SDB_NOMEM;
    }
    return (has_sqlite_unicode ? sdb__tokenizer_sqlite_unicode61 : sdb__tokenizer_unicode61)(
        arena->allocator, options, 2 * count, out);
}

static sdb_status create_fts3_inner(struct fts3_tokenizer *self, const char *const *words,
                                    unsigned count, bool has_sqlite_unicode)
{
    static const char *const underscore[] = {"tokenchars", "_"};
    struct arena arena = {.allocator = self->base.allocator};
    sdb_status status;

    if (!count || !ascii_casecmp(words[0], "simple"))
        return count > 2 ? create_delimited(arena.allocator, words[2], &self->inner)
                         : sdb__tokenizer_ascii(arena.allocator, NULL, 0, &self->inner);
    self->stems = !ascii_casecmp(words[0], "porter");
    if (self->stems) return sdb__tokenizer_ascii(arena.allocator, underscore, 2, &self->inner);
    if (ascii_casecmp(words[0], "unicode61") != 0)
        return FAIL(SDB_INVALID, "unknown tokenizer: %s", words[0]);
    status = create_fts3_unicode(&arena, words + 1, count - 1, has_sqlite_unicode, &self->inner);
    sdb__arena_done(&arena);
    return status;
}

sdb_status sdb__fts3_tokenizer(const sdb_allocator *allocator, const char *const *words,
                               unsigned count, const int32_t *language, bool has_sqlite_unicode,
                               struct tokenizer **out)
{
    static const struct tokenizer_methods methods = {run_fts3_tokenizer, free_fts3_tokenizer};
    struct fts3_tokenizer *self = sdb__mem_zalloc(allocator, 1, sizeof *self);
    sdb_status status;

    if (!self) return SDB_NOMEM;
    self->base = (struct tokenizer){.methods = &methods, .allocator = allocator};
    self->language = language;
    status = create_fts3_inner(self, words, count, has_sqlite_unicode);
    if (status != SDB_OK) {
        free_fts3_tokenizer(&self->base);
        return status;
    }
    self->base.drift = self->inner->drift;
    *out = &self->base;
    return SDB_OK;
}
