/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_regexp.c: any bytes as a REGEXP pattern. A translation must be valid syntax for PCRE2. */
#include <locale.h>
#include <stdlib.h>
#include <string.h>

#include "engine/text/regex_translate.h"

#ifdef HAVE_PCRE2
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

static void check_syntax(const struct bytebuf *text)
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
static void check_syntax(const struct bytebuf *text)
{
    if (strlen(text->data) != text->size) abort();
}
#endif

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct block_set ascii, cyrillic = {.has[8] = 1, .count = 1};
    struct translation translation = {0};
    char *pattern = size ? strndup((const char *)data, size) : NULL;

    if (MB_CUR_MAX == 1) (void)setlocale(LC_CTYPE, "C.UTF-8");
    if (pattern && regexp_translate(pattern, size % 2 ? &ascii : &cyrillic, &translation))
        check_syntax(&translation.text);
    bytebuf_done(&translation.text);
    free(pattern);
    return 0;
}
