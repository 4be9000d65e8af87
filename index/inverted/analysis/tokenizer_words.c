/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tokenizer_words.c: the ascii and unicode61 tokenizers.
 *
 * A token is a maximal run of token characters, case-folded. One table classifies and folds single
 * bytes, so ASCII text costs one lookup per byte. For `ascii` the table covers all 256 bytes. For
 * `unicode61` it stops at non-ASCII bytes, which are then decoded and looked up by category.
 */
#include <stdlib.h>
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "index/inverted/analysis/tokenizer_builtin.h"

struct word_tokenizer {
    struct tokenizer base;
    uint8_t folded[256]; /* 0 for a separator, and for a non-ASCII byte in unicode61 */
    uint32_t categories; /* the bit set of the categories of token characters */
    struct unicode_cache cache;
    uint32_t *exceptions; /* sorted non-ASCII characters whose category gives the wrong answer */
    size_t exception_count, exception_capacity;
    struct token_buffer buffer;
};

static int compare_codes(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

static bool is_token_char(const struct word_tokenizer *self, struct unicode_char c)
{
    bool by_category = self->categories >> c.category & 1;

    if (self->exception_count && bsearch(&c.code, self->exceptions, self->exception_count,
                                         sizeof *self->exceptions, compare_codes))
        return !by_category;
    return by_category;
}

/* Folds the run of single-byte token characters at `offset` into the buffer. Returns its end. */
static inline uint32_t copy_run(struct word_tokenizer *self, const uint8_t *text, uint32_t size,
                                uint32_t offset)
{
    struct token_buffer *buffer = &self->buffer;
    uint32_t room = buffer->limit - buffer->size;
    size_t count = size - offset < room ? size - offset : room, i = 0;
    const uint8_t *from = text + offset;
    uint8_t *to = buffer->bytes + buffer->size;

    for (; i < count; i++) {
        uint8_t c = self->folded[from[i]];

        if (!c) break;
        to[i] = c;
    }
    buffer->size += (uint32_t)i;
    offset += (uint32_t)i;
    if (i == count)
        while (offset < size && self->folded[text[offset]]) offset++;
    return offset;
}

static sdb_status run_ascii(struct tokenizer *base, unsigned flags, const uint8_t *text,
                            uint32_t size, text_token_fn emit, void *context)
{
    struct word_tokenizer *self = (struct word_tokenizer *)base;
    struct text_token token = {.text = self->buffer.bytes};

    (void)flags;
    self->buffer.limit = TEXT_TOKEN_MAX;
    for (uint32_t offset = 0; offset < size; offset++) {
        if (!self->folded[text[offset]]) continue;
        self->buffer.size = 0;
        token.start = offset;
        token.end = offset = copy_run(self, text, size, offset);
        token.size = self->buffer.size;
        TRY(emit(context, &token));
    }
    return SDB_OK;
}

/*
 * Continues the token that began at `start` over the non-ASCII character at *end, and whatever
 * follows. Sets *end to the token's end and *next to the offset at which the next one may start.
 * A diacritic continues a token even if it is not a token character.
 */
static sdb_status continue_token(struct word_tokenizer *self, const uint8_t *text, uint32_t size,
                                 uint32_t start, uint32_t *end, uint32_t *next)
{
    do {
        struct unicode_char c;

        *next = *end;
        TRY(unicode_lookup(self->base.allocator, &self->cache,
                           unicode_next(&self->cache, text, size, next), &c));
        if (!is_token_char(self, c) &&
            (!c.is_diacritic || *end == start || MUTANT(diacritic_splits_token)))
            return SDB_OK;
        if (c.folded) token_buffer_append(&self->buffer, c.folded);
        if (*next < size && self->folded[text[*next]]) *next = copy_run(self, text, size, *next);
        *end = *next;
    } while (*end < size && text[*end] >= 0x80);
    return SDB_OK;
}

static sdb_status run_unicode61(struct tokenizer *base, unsigned flags, const uint8_t *text,
                                uint32_t size, text_token_fn emit, void *context)
{
    struct word_tokenizer *self = (struct word_tokenizer *)base;
    struct text_token token = {.text = self->buffer.bytes};

    (void)flags;
    for (uint32_t offset = 0; offset < size;) {
        if (!self->folded[text[offset]] && text[offset] < 0x80) {
            offset++;
            continue;
        }
        self->buffer.size = 0;
        self->buffer.limit = TEXT_TOKEN_MAX;
        token.start = offset;
        token.end = offset = copy_run(self, text, size, offset);
        if (offset < size && text[offset] >= 0x80) {
            uint32_t next;

            TRY(continue_token(self, text, size, token.start, &token.end, &next));
            offset = next;
        } else {
            offset++;
        }
        token.size = self->buffer.size;
        if (token.size) TRY(emit(context, &token));
    }
    return SDB_OK;
}

static void free_words(struct tokenizer *base)
{
    struct word_tokenizer *self = (struct word_tokenizer *)base;

    sdb__mem_free(base->allocator, self->cache.entries);
    sdb__mem_free(base->allocator, self->exceptions);
    sdb__mem_free(base->allocator, self);
}

static const struct tokenizer_methods ascii_methods = {run_ascii, free_words};
static const struct tokenizer_methods unicode61_methods = {run_unicode61, free_words};

/* Applies `tokenchars` or `separators`. The ascii tokenizer ignores non-ASCII characters here. */
static sdb_status set_characters(struct word_tokenizer *self, const char *list, bool in_token)
{
    const sdb_allocator *allocator = self->base.allocator;
    uint32_t size = (uint32_t)strnlen(list, TEXT_INPUT_MAX);

    for (uint32_t offset = 0; offset < size;) {
        uint32_t code = unicode_next(&self->cache, (const uint8_t *)list, size, &offset);
        struct unicode_char c;

        if (code < 0x80) self->folded[code] = in_token ? (uint8_t)ascii_to_lower((int)code) : 0;
        if (code < 0x80 || self->base.methods == &ascii_methods) continue;
        TRY(unicode_lookup(allocator, &self->cache, code, &c));
        if (c.is_diacritic || (self->categories >> c.category & 1) == in_token) continue;
        TRY(sdb__mem_reserve(allocator, &self->exceptions, &self->exception_capacity,
                             self->exception_count + 1, sizeof *self->exceptions));
        self->exceptions[self->exception_count++] = code;
    }
    return SDB_OK;
}

static sdb_status parse_categories(const char *list, uint32_t *out)
{
    /* Unassigned characters are token characters, as in FTS5: most become letters. */
    *out = 1u << UNICODE_CN;
    for (list += strspn(list, " \t"); *list; list += strspn(list, " \t")) {
        size_t size = strcspn(list, " \t");
        uint32_t set = size == 2 ? sdb__unicode_categories(list[0], list[1]) : 0;

        if (!set) return TOKENIZER_FAIL("unknown Unicode category \"%.*s\"", (int)size, list);
        *out |= set;
        list += size;
    }
    return SDB_OK;
}

static bool is_character_option(const char *name)
{
    return !ascii_casecmp(name, "tokenchars") || !ascii_casecmp(name, "separators");
}

/* Applies all options but tokenchars and separators, which depend on them. */
static sdb_status configure_unicode61(struct word_tokenizer *self, const char *const *options,
                                      size_t count)
{
    const char *categories = "L* N* Co";

    self->cache.remove_diacritics = 1;
    for (size_t i = 0; i < count; i += 2) {
        if (!ascii_casecmp(options[i], "categories"))
            categories = options[i + 1];
        else if (!ascii_casecmp(options[i], "remove_diacritics"))
            TRY(sdb__tokenizer_option_diacritics(options[i], options[i + 1],
                                                 &self->cache.remove_diacritics));
        else if (!is_character_option(options[i]))
            return TOKENIZER_FAIL("unicode61 has no option \"%s\"", options[i]);
    }
    /* SQLite has no such mode, and its tables cannot decompose other scripts. */
    if (self->cache.remove_diacritics == DIACRITICS_ALL_SCRIPTS) self->cache.is_sqlite = false;
    if (!self->cache.is_sqlite) self->base.drift = TOKENIZER_DRIFT_NON_ASCII;
    TRY(parse_categories(categories, &self->categories));
    for (int c = 1; c < 0x80; c++)
        if (self->categories >> sdb__unicode_ascii_category(c) & 1)
            self->folded[c] = (uint8_t)ascii_to_lower(c);
    return SDB_OK;
}

static sdb_status configure_ascii(struct word_tokenizer *self, const char *const *options,
                                  size_t count)
{
    for (size_t i = 0; i < count; i += 2)
        if (!is_character_option(options[i]))
            return TOKENIZER_FAIL("ascii has no option \"%s\"", options[i]);
    for (int c = 1; c < 0x100; c++)
        if (c >= 0x80 || ascii_is_alnum(c)) self->folded[c] = (uint8_t)ascii_to_lower(c);
    return SDB_OK;
}

static sdb_status create_words(const sdb_allocator *allocator, bool is_sqlite,
                               const struct tokenizer_methods *methods, const char *const *options,
                               size_t count, struct tokenizer **out)
{
    struct word_tokenizer *self = sdb__mem_alloc(allocator, sizeof *self);
    sdb_status status;

    if (!self) return SDB_NOMEM;
    memset(self, 0, offsetof(struct word_tokenizer, buffer));
    self->base = (struct tokenizer){.methods = methods, .allocator = allocator};
    self->base.drift = TOKENIZER_DRIFT_NONE;
    self->cache.is_sqlite = is_sqlite;
    status = methods == &ascii_methods ? configure_ascii(self, options, count)
                                       : configure_unicode61(self, options, count);
    for (size_t i = 0; i < count && status == SDB_OK; i += 2)
        if (is_character_option(options[i]))
            status = set_characters(self, options[i + 1], !ascii_casecmp(options[i], "tokenchars"));
    if (status != SDB_OK) {
        free_words(&self->base);
        return status;
    }
    if (self->exception_count)
        qsort(self->exceptions, self->exception_count, sizeof *self->exceptions, compare_codes);
    *out = &self->base;
    return SDB_OK;
}

sdb_status sdb__tokenizer_ascii(const sdb_allocator *allocator, const char *const *options,
                                size_t count, struct tokenizer **out)
{
    return create_words(allocator, false, &ascii_methods, options, count, out);
}

sdb_status sdb__tokenizer_unicode61(const sdb_allocator *allocator, const char *const *options,
                                    size_t count, struct tokenizer **out)
{
    return create_words(allocator, false, &unicode61_methods, options, count, out);
}

sdb_status sdb__tokenizer_sqlite_unicode61(const sdb_allocator *allocator,
                                           const char *const *options, size_t count,
                                           struct tokenizer **out)
{
    return create_words(allocator, true, &unicode61_methods, options, count, out);
}
