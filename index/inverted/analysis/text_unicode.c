/* SPDX-License-Identifier: Apache-2.0 */
/* text_unicode.c: character properties for tokenizers; see text_unicode.h. */
#include "index/inverted/analysis/text_unicode.h"

#include "engine/base/ascii.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"

#ifdef HAVE_UTF8PROC
#include <utf8proc.h>
#endif

enum unicode_category sdb__unicode_ascii_category(int c)
{
    if (ascii_is_lower(c)) return UNICODE_LL;
    if (ascii_is_upper(c)) return UNICODE_LU;
    if (ascii_is_digit(c)) return UNICODE_ND;
    if (!ascii_is_print(c)) return UNICODE_CC;
    switch (c) {
    case ' ': return UNICODE_ZS;
    case '$': return UNICODE_SC;
    case '_': return UNICODE_PC;
    case '-': return UNICODE_PD;
    case '^':
    case '`': return UNICODE_SK;
    case '(':
    case '[':
    case '{': return UNICODE_PS;
    case ')':
    case ']':
    case '}': return UNICODE_PE;
    case '+':
    case '<':
    case '=':
    case '>':
    case '|':
    case '~': return UNICODE_SM;
    default: return UNICODE_PO;
    }
}

uint32_t sdb__unicode_categories(char major, char minor)
{
    static const char names[] = "CnLuLlLtLmLoMnMcMeNdNlNoPcPdPsPePiPfPoSmScSkSoZsZlZpCcCfCsCo";
    uint32_t set = 0;

    if (major == 'L' && minor == 'C') return 1u << UNICODE_LU | 1u << UNICODE_LL | 1u << UNICODE_LT;
    for (size_t i = 0; i <= UNICODE_CO; i++)
        if (names[2 * i] == major && (minor == '*' || names[2 * i + 1] == minor)) set |= 1u << i;
    return set;
}

/* The combining marks that occur in the canonical decomposition of a Latin letter. */
static bool is_diacritic(uint32_t code)
{
    static const uint16_t ranges[][2] = {{0x300, 0x304}, {0x306, 0x30c}, {0x30f, 0x30f},
                                         {0x311, 0x311}, {0x31b, 0x31b}, {0x323, 0x328},
                                         {0x32d, 0x32e}, {0x330, 0x331}};

    for (size_t i = 0; i < sizeof ranges / sizeof *ranges && code >= ranges[i][0]; i++)
        if (code <= ranges[i][1]) return true;
    return false;
}

#ifdef HAVE_UTF8PROC

_Static_assert((int)UNICODE_CO == (int)UTF8PROC_CATEGORY_CO &&
                   (int)UNICODE_ND == (int)UTF8PROC_CATEGORY_ND,
               "categories are numbered as in utf8proc");

enum { EXPANSION_MAX = 8, CAPITAL_I_WITH_DOT = 0x130 };

static utf8proc_ssize_t expand(uint32_t code, utf8proc_option_t option, utf8proc_int32_t *out)
{
    int boundary_class = 0;

    return utf8proc_decompose_char((utf8proc_int32_t)code, out, EXPANSION_MAX, option,
                                   &boundary_class);
}

/* utf8proc has only full case folding. Where that expands, simple folding is the lower case. */
static uint32_t fold_case(uint32_t code)
{
    utf8proc_int32_t folded[EXPANSION_MAX];

    if (expand(code, UTF8PROC_CASEFOLD, folded) == 1) return (uint32_t)folded[0];
    if (code == CAPITAL_I_WITH_DOT) return code;
    return (uint32_t)utf8proc_tolower((utf8proc_int32_t)code);
}

static uint32_t remove_diacritics(uint32_t code, unsigned mode)
{
    utf8proc_int32_t parts[EXPANSION_MAX];
    utf8proc_ssize_t count;

    if (is_diacritic(code)) return 0;
    count = expand(code, UTF8PROC_DECOMPOSE, parts);
    if (mode == DIACRITICS_ALL_SCRIPTS && count >= 2 && parts[1] >= 0x300 && parts[1] <= 0x36f)
        return fold_case((uint32_t)parts[0]);
    if (count < 2 || (count > 2 && mode == 1) || !ascii_is_alpha(parts[0])) return code;
    return (uint32_t)ascii_to_lower(parts[0]);
}

static sdb_status ask_library(uint32_t code, unsigned mode, uint32_t *out_folded,
                              enum unicode_category *out_category)
{
    *out_folded = mode ? remove_diacritics(fold_case(code), mode) : fold_case(code);
    *out_category = (enum unicode_category)utf8proc_category((utf8proc_int32_t)code);
    return SDB_OK;
}

#else

static sdb_status ask_library(uint32_t code, unsigned mode, uint32_t *out_folded,
                              enum unicode_category *out_category)
{
    (void)mode;
    *out_folded = code;
    *out_category = UNICODE_CN;
    return FAIL(SDB_INVALID,
                "cannot tokenize U+%04X: sdb was built without utf8proc; use the ascii tokenizer",
                code);
}

#endif

sdb_status sdb__unicode_load(const sdb_allocator *allocator, struct unicode_cache *cache,
                             uint32_t code)
{
    const unsigned mode = cache->remove_diacritics;
    enum unicode_category category;
    uint32_t folded;

    if (cache->is_sqlite) {
        folded = mode && is_diacritic(code) ? 0 : sdb__sqlite_fold(code, mode);
        category = sdb__sqlite_category(code);
    } else {
        TRY(ask_library(code, mode, &folded, &category));
    }
    if (!cache->entries) {
        cache->entries = sdb__mem_zalloc(allocator, UNICODE_CACHE_SIZE, sizeof *cache->entries);
        if (!cache->entries) return SDB_NOMEM;
    }
    cache->entries[code % UNICODE_CACHE_SIZE] = (struct unicode_char){
        .code = code,
        .folded = folded & 0x3fffff,
        .category = category & 0x1f,
        .is_diacritic = is_diacritic(code),
    };
    return SDB_OK;
}
