/* SPDX-License-Identifier: Apache-2.0 */
/* tokenizer_builtin.h: the constructors of the built-in tokenizers, and what they share. */
#ifndef SDB_INDEX_INVERTED_ANALYSIS_TOKENIZER_BUILTIN_H
#define SDB_INDEX_INVERTED_ANALYSIS_TOKENIZER_BUILTIN_H

#include "engine/base/status.h"
#include "index/inverted/analysis/text_unicode.h"
#include "index/inverted/analysis/tokenizer.h"

#define TOKENIZER_FAIL(...) FAIL(SDB_INVALID, "error in tokenizer constructor: " __VA_ARGS__)

/* Base tokenizers. `options` holds `count` words: pairs of a name and a value. */
sdb_status sdb__tokenizer_ascii(const sdb_allocator *allocator, const char *const *options,
                                size_t count, struct tokenizer **out);
sdb_status sdb__tokenizer_unicode61(const sdb_allocator *allocator, const char *const *options,
                                    size_t count, struct tokenizer **out);
sdb_status sdb__tokenizer_trigram(const sdb_allocator *allocator, const char *const *options,
                                  size_t count, struct tokenizer **out);
sdb_status sdb__tokenizer_english(const sdb_allocator *allocator, const char *const *options,
                                  size_t count, struct tokenizer **out);
/* The same with SQLite's character properties. */
sdb_status sdb__tokenizer_sqlite_unicode61(const sdb_allocator *allocator,
                                           const char *const *options, size_t count,
                                           struct tokenizer **out);
sdb_status sdb__tokenizer_sqlite_trigram(const sdb_allocator *allocator, const char *const *options,
                                         size_t count, struct tokenizer **out);

/* Wrappers. Each replaces *inner with a tokenizer that owns it; an error leaves it unchanged. */
sdb_status sdb__tokenizer_wrap_porter(struct tokenizer **inner);
sdb_status sdb__tokenizer_wrap_snowball(struct tokenizer **inner, const char *language);
sdb_status sdb__tokenizer_wrap_stopwords(struct tokenizer **inner, const char *list);
sdb_status sdb__tokenizer_wrap_unspaced(struct tokenizer **inner);

/* Parses the value of an option that is one digit from 0 to `max`. */
sdb_status sdb__tokenizer_option_digit(const char *name, const char *value, unsigned max,
                                       unsigned *out);
/* Parses the value of remove_diacritics: 0, 1, 2 or "all". */
sdb_status sdb__tokenizer_option_diacritics(const char *name, const char *value, unsigned *out);

#define PORTER_WORD_MAX 64u

/* Stems a lower-case word of 3 to PORTER_WORD_MAX bytes in place. Returns its new size. */
uint32_t sdb__porter_stem(uint8_t *word, uint32_t size);
uint32_t sdb__porter_stem_fts3(uint8_t *word, uint32_t size);

/* A token under construction. Characters beyond TEXT_TOKEN_MAX bytes are dropped. */
struct token_buffer {
    uint32_t size;
    uint32_t limit; /* TEXT_TOKEN_MAX, or `size` once a character has not fitted */
    uint8_t bytes[TEXT_TOKEN_MAX + 4];
};

static inline void token_buffer_append(struct token_buffer *buffer, uint32_t code)
{
    uint32_t size = buffer->size + unicode_encode(buffer->bytes + buffer->size, code);

    if (size <= buffer->limit)
        buffer->size = size;
    else
        buffer->limit = buffer->size;
}

#endif
