/* SPDX-License-Identifier: Apache-2.0 */
/* regex_translate.h: rewrites a POSIX extended regular expression for PCRE2. */
#ifndef SDB_ENGINE_TEXT_REGEX_TRANSLATE_H
#define SDB_ENGINE_TEXT_REGEX_TRANSLATE_H

#include <stdbool.h>
#include <stdint.h>

#include "engine/text/text_writer.h"

enum {
    BLOCK_SIZE = 128,
    BLOCK_COUNT = 0x110000 / BLOCK_SIZE
};

/* A set of blocks of code points. ASCII, block 0, is always in it and is not stored. */
struct block_set {
    uint8_t has[BLOCK_COUNT];
    unsigned count;
};

struct translation {
    struct text_writer text; /* the caller provides it empty, and frees it */
    bool has_backrefs;
    bool has_classes; /* `text` is only valid for subjects within the given blocks */
};

/*
 * Copies a pattern and its NUL, and replaces the escapes that SQLite's REGEXP defines and POSIX
 * leaves undefined: \d \D \a \f \n \r \t \v \xHH and \uHHHH. In brackets POSIX defines a backslash
 * as itself, so nothing changes there.
 */
void sdb__regex_expand_escapes(const char *pattern, struct text_writer *out);

/*
 * Writes a PCRE2 pattern that, anchored at the start, matches the subjects in which `pattern` finds
 * a match. Returns false if the pattern is invalid, too large, or uses a construct whose meaning
 * POSIX leaves to the C library. The locale must be UTF-8.
 */
bool sdb__regex_translate(const char *pattern, const struct block_set *blocks,
                          struct translation *out);

/* Decodes the character at *at and moves past it. Returns 0 at the end and for invalid UTF-8. */
uint32_t sdb__regex_next_char(const char **at);

#endif
