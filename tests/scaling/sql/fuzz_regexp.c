/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_regexp.c: any bytes as a REGEXP pattern. A translation must be valid syntax for PCRE2. */
#include <locale.h>
#include <stdlib.h>
#include <string.h>

#include "engine/text/regex_translate.h"

#ifdef HAVE_PCRE2
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

static void check_syntax(const struct buffer *text)
{
    PCRE2_SIZE offset;
    int error = 0;
    pcre2_code *code =
        pcre2_compile((PCRE2_SPTR)text->data, text->size, PCRE2_UTF, &error, &offset, NULL);

    if (!code && error != PCRE2_ERROR_PATTERN_TOO_LARGE &&
        error != PCRE2_ERROR_PARENTHESES_NEST_TOO_DEEP &&
        error != PCRE2_ERROR_LOOKBEHIND_TOO_COMPLICATED)
        abort();
    pcre2_code_free(code);
}
#else
static void check_syntax(const struct buffer *text)
{
    if (memchr(text->data, 0, text->size)) abort();
}
#endif

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct block_set ascii, cyrillic = {.has[8] = 1, .count = 1};
    struct translation translation = {.text.allocator = &sdb__mem_default};
    struct text_writer expanded = {.allocator = &sdb__mem_default};
    char *pattern = size ? strndup((const char *)data, size) : NULL;

    if (MB_CUR_MAX == 1) (void)setlocale(LC_CTYPE, "C.UTF-8");
    sdb__regex_expand_escapes(pattern ? pattern : "", &expanded);
    if (!expanded.failed && sdb__regex_translate((const char *)expanded.buffer.data,
                                                 size % 2 ? &ascii : &cyrillic, &translation))
        check_syntax(&translation.text.buffer);
    writer_done(&translation.text);
    writer_done(&expanded);
    free(pattern);
    return 0;
}
