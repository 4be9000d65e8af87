/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_unicode.h: UTF-8 decoding, general categories and case folding for tokenizers.
 *
 * Character properties come from utf8proc, or from SQLite's fixed version of Unicode. Folding is
 * Unicode's simple case folding, optionally followed by the removal of diacritics, which in FTS5's
 * modes applies to Latin letters only.
 */
#ifndef SDB_INDEX_INVERTED_ANALYSIS_TEXT_UNICODE_H
#define SDB_INDEX_INVERTED_ANALYSIS_TEXT_UNICODE_H

#include <stdbool.h>
#include <stdint.h>
#include <sdb/db.h>

#define UNICODE_REPLACEMENT 0xfffdu
#define UNICODE_CACHE_SIZE  1024u

/* The general categories, in utf8proc's order. */
/* clang-format off */
enum unicode_category {
    UNICODE_CN, UNICODE_LU, UNICODE_LL, UNICODE_LT, UNICODE_LM, UNICODE_LO, UNICODE_MN, UNICODE_MC,
    UNICODE_ME, UNICODE_ND, UNICODE_NL, UNICODE_NO, UNICODE_PC, UNICODE_PD, UNICODE_PS, UNICODE_PE,
    UNICODE_PI, UNICODE_PF, UNICODE_PO, UNICODE_SM, UNICODE_SC, UNICODE_SK, UNICODE_SO, UNICODE_ZS,
    UNICODE_ZL, UNICODE_ZP, UNICODE_CC, UNICODE_CF, UNICODE_CS, UNICODE_CO,
};
/* clang-format on */

struct unicode_char {
    uint32_t code;
    unsigned folded : 22; /* 0 for a diacritic that is removed */
    unsigned category : 5;
    unsigned is_diacritic : 1; /* a combining mark that Latin letters use */
};

/* A value of remove_diacritics: as 2, and also from letters that are not Latin, such as Greek. */
enum { DIACRITICS_ALL_SCRIPTS = 3 };

/* A direct-mapped cache of the properties of non-ASCII characters. Zero-initialize it. */
struct unicode_cache {
    struct unicode_char *entries;
    /* 0: keep diacritics; 1: remove them from letters that have only one; 2: remove all */
    unsigned remove_diacritics;
    bool is_sqlite; /* the properties are those of sqlite_unicode.c, and not utf8proc's */
};

/* The properties that SQLite gives a character above U+007F. Folding keeps a combining mark. */
enum unicode_category sdb__sqlite_category(uint32_t code);
uint32_t sdb__sqlite_fold(uint32_t code, unsigned remove_diacritics);

/* Loads `code` into its slot. SDB_NOMEM; SDB_INVALID if it needs a missing utf8proc. */
sdb_status sdb__unicode_load(const sdb_allocator *allocator, struct unicode_cache *cache,
                             uint32_t code);

/* Looks up a character above U+007F. */
static inline sdb_status unicode_lookup(const sdb_allocator *allocator, struct unicode_cache *cache,
                                        uint32_t code, struct unicode_char *out)
{
    uint32_t slot = code % UNICODE_CACHE_SIZE;

    if (!cache->entries || cache->entries[slot].code != code) {
        sdb_status status = sdb__unicode_load(allocator, cache, code);

        if (status != SDB_OK) return status;
    }
    *out = cache->entries[slot];
    return SDB_OK;
}

enum unicode_category sdb__unicode_ascii_category(int c);

/* Returns the bit set of the categories that a name such as "Lu" or "L*" stands for, or 0. */
uint32_t sdb__unicode_categories(char major, char minor);

/*
 * Decodes the character at text[*offset], which must be before `size`, and advances *offset. A
 * malformed sequence, U+FFFE and U+FFFF are read as U+FFFD.
 */
static inline uint32_t unicode_decode(const uint8_t *text, uint32_t size, uint32_t *offset)
{
    static const uint32_t smallest[] = {0, 0x80, 0x800, 0x10000};
    uint32_t code = text[(*offset)++];
    unsigned following = code >= 0xf0 ? 3 : code >= 0xe0 ? 2 : 1;

    if (code < 0x80) return code;
    if (code < 0xc0 || code > 0xf4) return UNICODE_REPLACEMENT;
    code &= 0x3fu >> following;
    for (unsigned i = 0; i < following; i++) {
        if (*offset == size || (text[*offset] & 0xc0) != 0x80) return UNICODE_REPLACEMENT;
        code = code << 6 | (text[(*offset)++] & 0x3fu);
    }
    if (code < smallest[following] || code > 0x10ffff || (code & ~0x7ffu) == 0xd800 ||
        (code | 1) == 0xffff)
        return UNICODE_REPLACEMENT;
    return code;
}

/*
 * Decodes as SQLite does, which differs only for malformed text: a lead byte takes all continuation
 * bytes that follow it, and one that stands alone is the character with its value. A value
 * that is too large keeps its low 21 bits, and has the next bit set.
 */
static inline uint32_t unicode_decode_leniently(const uint8_t *text, uint32_t size,
                                                uint32_t *offset)
{
    uint32_t code = text[(*offset)++], bit = 0x20;

    if (code < 0xc0) return code;
    while (code & bit) bit >>= 1;
    code &= bit ? bit - 1 : 0;
    while (*offset < size && (text[*offset] & 0xc0) == 0x80)
        code = code << 6 | (text[(*offset)++] & 0x3fu);
    if (code < 0x80 || (code & ~0x7ffu) == 0xd800 || (code | 1) == 0xffff)
        return UNICODE_REPLACEMENT;
    return code < 0x200000 ? code : 0x200000 | (code & 0x1fffff);
}

/* Decodes by the rules that go with the properties of `cache`. */
static inline uint32_t unicode_next(const struct unicode_cache *cache, const uint8_t *text,
                                    uint32_t size, uint32_t *offset)
{
    return cache->is_sqlite ? unicode_decode_leniently(text, size, offset)
                            : unicode_decode(text, size, offset);
}

/* Writes 1 to 4 bytes and returns their number. */
static inline uint32_t unicode_encode(uint8_t *out, uint32_t code)
{
    uint32_t size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;

    for (uint32_t i = size - 1; i > 0; i--, code >>= 6) out[i] = (uint8_t)(0x80 | (code & 0x3f));
    out[0] = (uint8_t)(size == 1 ? code : 0xff00u >> size | (code & 0x7fu >> size));
    return size;
}

#endif
