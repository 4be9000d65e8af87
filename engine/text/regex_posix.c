/* SPDX-License-Identifier: Apache-2.0 */
/*
 * regex_posix.c: runs the shell's REGEXP on PCRE2, at a cost that is linear in the subject.
 *
 * A search has up to three stages:
 * 1. Backtracking, with a few steps for each byte. That decides nearly every search.
 * 2. PCRE2's DFA matcher, which reads the subject once. It cannot match back-references, and it
 *    gives up beyond DFA_STATES_MAX simultaneous states, because it compares them in pairs.
 * 3. Backtracking again, with STEPS_MAX more steps. Beyond that the search fails with an error.
 *
 * regexec(3) handles what PCRE2 cannot match with the same meaning: patterns that regexp_translate
 * declines, patterns beyond PCRE2's size limit, and invalid UTF-8. It also words the syntax errors,
 * and it does all the work in a build without PCRE2. Its time can be quadratic in the subject.
 */
#include "engine/text/regex_posix.h"

#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/text/regex_limits.h"
#include "engine/text/regex_translate.h"

#ifdef HAVE_PCRE2
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#endif

enum {
    QUICK_STEPS = 1000,
    STEPS_PER_BYTE = 16,
    STEPS_MAX = 50000000,
    HEAP_MAX_KIB = 256 * 1024,  /* for backtracking points */
    QUICK_HEAP_KIB = 4 * 1024,
    DFA_STATES_MAX = 256,
    DFA_WORKSPACE = 2 + 6 * DFA_STATES_MAX /* ints: two lists of states */
};

struct regexp {
    char *pattern; /* NULL: there is none yet */
    char problem[400];
    regex_t posix;
    bool has_posix;
#ifdef HAVE_PCRE2
    bool is_translated; /* `code` is up to date, even if it is NULL */
    struct translation translation;
    struct block_set blocks; /* that subjects have used */
    pcre2_code *code;
    pcre2_compile_context *compiling;
    pcre2_match_context *limits;
    pcre2_match_data *match;
#endif
};

static sdb_status search_posix(struct regexp *r, const char *subject, bool *out_found)
{
    if (!r->has_posix) {
        const char *limit = regexp_exceeded_limit(r->pattern);
        const int error = limit ? 0 : regcomp(&r->posix, r->pattern, REG_EXTENDED | REG_NOSUB);
        char reason[sizeof r->problem / 2];

        if (limit) {
            (void)snprintf(r->problem, sizeof r->problem, "the REGEXP pattern is too complex: %s",
                           limit);
            return SDB_LIMIT;
        }
        if (error) {
            (void)regerror(error, &r->posix, reason, sizeof reason);
            (void)snprintf(r->problem, sizeof r->problem,
                           "%.150s is not a valid regular expression: %s", r->pattern, reason);
            return SDB_INVALID;
        }
        r->has_posix = true;
    }
    *out_found = regexec(&r->posix, subject, 0, NULL, 0) == 0;
    return SDB_OK;
}

#ifdef HAVE_PCRE2

/* Adds the subject's characters to r->blocks. Returns false if it is not UTF-8. */
static bool note_blocks(struct regexp *r, const char *subject)
{
    for (uint32_t c; (c = regexp_next_char(&subject));) {
        if (c < BLOCK_SIZE || r->blocks.has[c / BLOCK_SIZE]) continue;
        r->blocks.has[c / BLOCK_SIZE] = 1;
        r->blocks.count++;
        if (r->translation.has_classes) r->is_translated = false;
    }
    return !*subject;
}

/* Leaves r->code NULL if PCRE2 cannot take the pattern. */
static sdb_status compile(struct regexp *r)
{
    /* A possessive repeat would scan the subject without counting steps. */
    uint32_t options = PCRE2_UTF | PCRE2_ANCHORED | PCRE2_NO_AUTO_POSSESS;
    PCRE2_SIZE offset;
    int error = 0;

    if (!r->compiling) r->compiling = pcre2_compile_context_create(NULL);
    if (!r->limits) r->limits = pcre2_match_context_create(NULL);
    if (!r->match) r->match = pcre2_match_data_create(1, NULL);
    if (!r->compiling || !r->limits || !r->match) return SDB_NOMEM;
    (void)pcre2_set_parens_nest_limit(r->compiling, 2 * REGEXP_DEPTH_MAX);
    pcre2_code_free(r->code);
    r->code = NULL;
    if (regexp_translate(r->pattern, &r->blocks, &r->translation)) {
        if (!r->translation.has_backrefs) options |= PCRE2_NO_AUTO_CAPTURE;
        r->code = pcre2_compile((PCRE2_SPTR)r->translation.text.data, r->translation.text.size,
                                options, &error, &offset, r->compiling);
    }
    if (error == PCRE2_ERROR_HEAP_FAILED || r->translation.text.failed == BYTEBUF_NOMEM)
        return SDB_NOMEM;
    r->is_translated = true;
    return SDB_OK;
}

static int backtrack(struct regexp *r, PCRE2_SPTR subject, size_t size, uint32_t steps,
                     uint32_t heap_kib)
{
    const uint64_t limit = steps + (uint64_t)size * STEPS_PER_BYTE;

    (void)pcre2_set_match_limit(r->limits, limit < UINT32_MAX ? (uint32_t)limit : UINT32_MAX);
    (void)pcre2_set_heap_limit(r->limits, heap_kib);
    return pcre2_match(r->code, subject, size, 0, PCRE2_NO_UTF_CHECK, r->match, r->limits);
}

static int run_dfa(struct regexp *r, PCRE2_SPTR subject, size_t size)
{
    int workspace[DFA_WORKSPACE];

    (void)pcre2_set_match_limit(r->limits, UINT32_MAX); /* here it counts lookarounds */
    return pcre2_dfa_match(r->code, subject, size, 0, PCRE2_NO_UTF_CHECK | PCRE2_DFA_SHORTEST,
                           r->match, r->limits, workspace, DFA_WORKSPACE);
}

static bool is_decided(int result)
{
    return result >= 0 || result == PCRE2_ERROR_NOMATCH;
}

static sdb_status search(struct regexp *r, const char *subject, bool *out_found)
{
    PCRE2_SPTR bytes = (PCRE2_SPTR)subject;
    const size_t size = strlen(subject);
    int result;

    if (MB_CUR_MAX == 1 || !note_blocks(r, subject)) return search_posix(r, subject, out_found);
    if (!r->is_translated && compile(r) != SDB_OK) return SDB_NOMEM;
    if (!r->code) return search_posix(r, subject, out_found);
    result = backtrack(r, bytes, size, QUICK_STEPS, QUICK_HEAP_KIB);
    if (!is_decided(result) && !r->translation.has_backrefs) result = run_dfa(r, bytes, size);
    if (!is_decided(result)) result = backtrack(r, bytes, size, STEPS_MAX, HEAP_MAX_KIB);
    *out_found = result >= 0;
    if (is_decided(result)) return SDB_OK;
    if (result == PCRE2_ERROR_NOMEMORY) return SDB_NOMEM;
    (void)snprintf(r->problem, sizeof r->problem,
                   "the REGEXP match exceeds the limit of %d backtracking steps or %d MiB; "
                   "simplify the pattern", STEPS_MAX, HEAP_MAX_KIB / 1024);
    return SDB_LIMIT;
}

#endif

static void forget_pattern(struct regexp *r)
{
    if (r->has_posix) regfree(&r->posix);
    r->has_posix = false;
    free(r->pattern);
    r->pattern = NULL;
#ifdef HAVE_PCRE2
    r->is_translated = false;
    if (r->blocks.count) memset(&r->blocks, 0, sizeof r->blocks);
#endif
}

struct regexp *regexp_new(void)
{
    return calloc(1, sizeof(struct regexp));
}

void regexp_free(struct regexp *regexp)
{
    if (!regexp) return;
    forget_pattern(regexp);
#ifdef HAVE_PCRE2
    bytebuf_done(&regexp->translation.text);
    pcre2_code_free(regexp->code);
    pcre2_compile_context_free(regexp->compiling);
    pcre2_match_context_free(regexp->limits);
    pcre2_match_data_free(regexp->match);
#endif
    free(regexp);
}

sdb_status regexp_search(struct regexp *regexp, const char *pattern, const char *subject,
                         bool *out_found)
{
    if (!regexp->pattern || strcmp(regexp->pattern, pattern) != 0) {
        forget_pattern(regexp);
        regexp->pattern = strdup(pattern);
        if (!regexp->pattern) return SDB_NOMEM;
    }
#ifdef HAVE_PCRE2
    return search(regexp, subject, out_found);
#else
    return search_posix(regexp, subject, out_found);
#endif
}

const char *regexp_problem(const struct regexp *regexp)
{
    return regexp->problem;
}
