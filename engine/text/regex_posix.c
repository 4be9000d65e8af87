/* SPDX-License-Identifier: Apache-2.0 */
/*
 * regex_posix.c: runs the shell's REGEXP on PCRE2, at a cost that is linear in the subject.
 *
 * regexec(3) handles what PCRE2 cannot match with the same meaning: patterns that the translator
 * declines, patterns beyond PCRE2's size limit, and invalid UTF-8. It also words the syntax errors,
 * and it does all the work in a build without PCRE2. Its time can be quadratic in the subject.
 */
#include "engine/text/regex_posix.h"

#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "engine/text/regex.h"
#include "engine/text/regex_limits.h"
#include "engine/text/regex_translate.h"

struct regex_posix {
    char *pattern;               /* NULL: there is none yet */
    struct text_writer expanded; /* the pattern without SQLite's escapes */
    regex_t posix;
    bool has_posix, is_bounded;
    bool is_translated; /* `compiled` is up to date, even if it is NULL */
    struct translation translation;
    struct block_set blocks; /* that subjects have used */
    struct regex *compiled;
};

/*
 * regcomp recurses for each group, and along the operators that can match nothing. A pattern that
 * would need more than BYTES_MAX is refused as too complex.
 */
static sdb_status check_stack_for_libc(const char *pattern)
{
    enum { GROUP_BYTES = 1024, OPERATOR_BYTES = 128, BYTES_MAX = 1536 << 10 };
    size_t bytes = 0;

    for (; *pattern; pattern++)
        bytes += *pattern == '(' ? GROUP_BYTES : strchr("|?*", *pattern) ? OPERATOR_BYTES : 0;
    return stack_check(bytes < BYTES_MAX ? bytes : BYTES_MAX, STACK_FOR_STORAGE);
}

static sdb_status search_with_libc(struct regex_posix *r, const char *subject, bool *out_found)
{
    if (!r->has_posix) {
        const char *pattern = (const char *)r->expanded.buffer.data;
        char reason[200];

        TRY(check_stack_for_libc(pattern));
        const char *limit = sdb__regex_exceeded_limit(pattern);

        if (limit) return FAIL(SDB_LIMIT, "the REGEXP pattern is too complex: %s", limit);
        const int error = regcomp(&r->posix, pattern, REG_EXTENDED | REG_NOSUB);

        if (error) {
            (void)regerror(error, &r->posix, reason, sizeof reason);
            return FAIL(SDB_INVALID, "%.150s is not a valid regular expression: %s", r->pattern,
                        reason);
        }
        r->has_posix = true;
    }
    *out_found = regexec(&r->posix, subject, 0, NULL, 0) == 0;
    return SDB_OK;
}

/* Adds the subject's characters to r->blocks. Returns false if it is not UTF-8. */
static bool note_blocks(struct regex_posix *r, const char *subject)
{
    for (uint32_t c; (c = sdb__regex_next_char(&subject));) {
        if (c < BLOCK_SIZE || r->blocks.has[c / BLOCK_SIZE]) continue;
        r->blocks.has[c / BLOCK_SIZE] = 1;
        r->blocks.count++;
        if (r->translation.has_classes) r->is_translated = false;
    }
    return !*subject;
}

/* Leaves r->compiled NULL if PCRE2 is missing or cannot take the pattern. */
static sdb_status compile(struct regex_posix *r)
{
    struct translation *t = &r->translation;
    sdb_status status = SDB_OK;

    sdb__regex_free(r->compiled);
    r->compiled = NULL;
    if (sdb__regex_translate((const char *)r->expanded.buffer.data, &r->blocks, t)) {
        const sdb_slice text = {t->text.buffer.data, t->text.buffer.size};
        const unsigned flags = REGEX_TRANSLATED | (t->has_backrefs ? 0 : REGEX_NO_CAPTURE);

        status = sdb__regex_new(&sdb__mem_default, text, flags, &r->compiled);
    }
    if (t->text.failed) status = SDB_NOMEM;
    r->is_translated = status != SDB_NOMEM && status != SDB_LIMIT; /* of the stack */
    writer_done(&t->text);
    return r->is_translated ? SDB_OK : status;
}

static void forget_pattern(struct regex_posix *r)
{
    if (r->has_posix) regfree(&r->posix);
    r->has_posix = r->is_translated = false;
    sdb__mem_free(&sdb__mem_default, r->pattern);
    r->pattern = NULL;
    writer_done(&r->expanded);
    if (r->blocks.count) memset(&r->blocks, 0, sizeof r->blocks);
}

struct regex_posix *sdb__regex_posix_new(void)
{
    struct regex_posix *r = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *r);

    if (r) r->expanded.allocator = r->translation.text.allocator = &sdb__mem_default;
    return r;
}

void sdb__regex_posix_bound(struct regex_posix *r)
{
    r->is_bounded = true;
}

void sdb__regex_posix_free(struct regex_posix *r)
{
    if (!r) return;
    forget_pattern(r);
    sdb__regex_free(r->compiled);
    sdb__mem_free(&sdb__mem_default, r);
}

sdb_status sdb__regex_posix_search(struct regex_posix *r, const char *pattern, const char *subject,
                                   struct cancel_check cancel, bool *out_found)
{
    if (!r->pattern || strcmp(r->pattern, pattern) != 0) {
        if (r->is_bounded && strlen(pattern) > REGEX_PATTERN_MAX)
            return FAIL(SDB_LIMIT, "on a server, a REGEXP pattern may have at most %d bytes",
                        REGEX_PATTERN_MAX);
        forget_pattern(r);
        sdb__regex_expand_escapes(pattern, &r->expanded);
        if (!r->expanded.failed) r->pattern = sdb__mem_strdup(&sdb__mem_default, pattern);
        if (!r->pattern) return SDB_NOMEM;
    }
    if (MB_CUR_MAX == 1 || !note_blocks(r, subject)) {
        if (!r->is_bounded) return search_with_libc(r, subject, out_found);
        return FAIL(SDB_INVALID, "on a server, REGEXP needs %s",
                    MB_CUR_MAX == 1 ? "the locale C.UTF-8" : "text that is valid UTF-8");
    }
    if (!r->is_translated) TRY(compile(r));
    if (!r->compiled && r->is_bounded)
        return FAIL(SDB_INVALID, "%.150s is not a valid regular expression, or the server cannot "
                                 "run it with the PCRE2 library", r->pattern);
    if (!r->compiled) return search_with_libc(r, subject, out_found);
    return sdb__regex_test(r->compiled, (sdb_slice){subject, strlen(subject)}, r->is_bounded,
                           cancel, out_found);
}
