/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tokenizer_trigram.c: the trigram tokenizer, for substring search.
 *
 * Every three consecutive characters are a token, so a phrase of overlapping trigrams matches a
 * substring. NULs and removed diacritics are skipped, and count as part of the character before.
 */
#include "engine/base/mem.h"
#include "index/inverted/analysis/tokenizer_builtin.h"

struct trigram_tokenizer {
    struct tokenizer base;
    unsigned case_sensitive;
    struct unicode_cache cache;
};

/* Reads the next character that is not skipped. At the end, *code is 0 and *start is `size`. */
static inline sdb_status read_char(struct trigram_tokenizer *self, const uint8_t *text,
                                   uint32_t size, uint32_t *offset, uint32_t *code, uint32_t *start)
{
    *code = 0;
    while (!*code) {
        struct unicode_char c;

        *start = *offset;
        if (*offset == size) break;
        *code = unicode_next(&self->cache, text, size, offset);
        if (self->case_sensitive) continue;
        if (*code < 0x80) {
            *code = (uint32_t)ascii_to_lower((int)*code);
            continue;
        }
        TRY(unicode_lookup(self->base.allocator, &self->cache, *code, &c));
        *code = c.folded;
    }
    return SDB_OK;
}

static sdb_status run_trigram(struct tokenizer *base, unsigned flags, const uint8_t *text,
                              uint32_t size, text_token_fn emit, void *context)
{
    struct trigram_tokenizer *self = (struct trigram_tokenizer *)base;
    uint32_t codes[4] = {0}, starts[4] = {0}, offset = 0;
    uint8_t bytes[12];

    (void)flags;
    do {
        struct text_token token = {.text = bytes};

        for (int i = 0; i < 3; i++) {
            codes[i] = codes[i + 1];
            starts[i] = starts[i + 1];
        }
        TRY(read_char(self, text, size, &offset, &codes[3], &starts[3]));
        if (!codes[0]) continue;
        for (int i = 0; i < 3; i++) token.size += unicode_encode(bytes + token.size, codes[i]);
        token.start = starts[0];
        token.end = starts[3];
        TRY(emit(context, &token));
    } while (codes[3]);
    return SDB_OK;
}

static void free_trigram(struct tokenizer *base)
{
    struct trigram_tokenizer *self = (struct trigram_tokenizer *)base;

    sdb__mem_free(base->allocator, self->cache.entries);
    sdb__mem_free(base->allocator, self);
}

sdb_status sdb__tokenizer_trigram(const sdb_allocator *allocator, const char *const *options,
                                  size_t count, struct tokenizer **out)
{
    static const struct tokenizer_methods methods = {run_trigram, free_trigram};
    unsigned case_sensitive = 0, remove_diacritics = 0;
    struct trigram_tokenizer *self;

    for (size_t i = 0; i < count; i += 2) {
        if (!ascii_casecmp(options[i], "case_sensitive"))
            TRY(sdb__tokenizer_option_digit(options[i], options[i + 1], 1, &case_sensitive));
        else if (!ascii_casecmp(options[i], "remove_diacritics"))
            TRY(sdb__tokenizer_option_digit(options[i], options[i + 1], 2, &remove_diacritics));
        else
            return TOKENIZER_FAIL("trigram has no option \"%s\"", options[i]);
    }
    if (case_sensitive && remove_diacritics)
        return TOKENIZER_FAIL("remove_diacritics needs case_sensitive 0");
    self = sdb__mem_zalloc(allocator, 1, sizeof *self);
    if (!self) return SDB_NOMEM;
    self->base = (struct tokenizer){.methods = &methods, .allocator = allocator};
    self->base.drift = TOKENIZER_DRIFT_NON_ASCII;
    self->case_sensitive = case_sensitive;
    if (remove_diacritics)
        self->cache.remove_diacritics = 2; /* FTS5 does not distinguish 1 from 2 here */
    else
        self->base.pattern = case_sensitive ? TOKENIZER_PATTERN_GLOB : TOKENIZER_PATTERN_LIKE;
    *out = &self->base;
    return SDB_OK;
}

sdb_status sdb__tokenizer_sqlite_trigram(const sdb_allocator *allocator, const char *const *options,
                                         size_t count, struct tokenizer **out)
{
    TRY(sdb__tokenizer_trigram(allocator, options, count, out));
    ((struct trigram_tokenizer *)*out)->cache.is_sqlite = true;
    (*out)->drift = TOKENIZER_DRIFT_NONE;
    return SDB_OK;
}
