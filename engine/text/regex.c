/* SPDX-License-Identifier: Apache-2.0 */
/* regex.c: the PCRE2 binding. It uses the interpreter: the JIT ignores two of the limits. */
#include "engine/text/regex.h"

#include "engine/base/mem.h"
#include "engine/base/status.h"

#ifdef HAVE_PCRE2

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

struct regex {
    const sdb_allocator *allocator;
    pcre2_general_context *general;
    pcre2_match_context *limits;
    pcre2_code *code;
    pcre2_match_data *match;
    uint32_t match_options;
    unsigned set_groups; /* of the last match, the whole match included */
};

static void *allocate(size_t size, void *regex)
{
    return sdb__mem_alloc(((struct regex *)regex)->allocator, size ? size : 1);
}

static void release(void *memory, void *regex)
{
    if (memory) sdb__mem_free(((struct regex *)regex)->allocator, memory);
}

static uint32_t compile_options(unsigned flags)
{
    /* A possessive repeat would scan the subject without counting steps. */
    const uint32_t translated = PCRE2_ANCHORED | PCRE2_NO_AUTO_POSSESS;

    return PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C |
           (flags & REGEX_TRANSLATED ? translated : 0) |
           (flags & (REGEX_TRANSLATED | REGEX_VALID_SUBJECT) ? 0 : PCRE2_MATCH_INVALID_UTF) |
           (flags & REGEX_STRICT_DOLLAR ? PCRE2_DOLLAR_ENDONLY : 0) |
           (flags & REGEX_NO_CAPTURE ? PCRE2_NO_AUTO_CAPTURE : 0) |
           (flags & REGEX_IGNORE_CASE ? PCRE2_CASELESS : 0) |
           (flags & REGEX_MULTILINE ? PCRE2_MULTILINE : 0) |
           (flags & REGEX_DOT_ALL ? PCRE2_DOTALL : 0) |
           (flags & REGEX_EXTENDED ? PCRE2_EXTENDED : 0) |
           (flags & REGEX_WHOLE ? PCRE2_ANCHORED | PCRE2_ENDANCHORED : 0);
}

static sdb_status compile(struct regex *r, sdb_slice pattern, unsigned flags)
{
    pcre2_compile_context *context;
    PCRE2_UCHAR reason[160];
    size_t offset = 0;
    int error = 0;

    r->general = pcre2_general_context_create(allocate, release, r);
    context = r->general ? pcre2_compile_context_create(r->general) : NULL;
    if (!context) return SDB_NOMEM;
    pcre2_set_parens_nest_limit(
        context, flags & REGEX_TRANSLATED ? 2 * REGEX_POSIX_NESTING_MAX : REGEX_NESTING_MAX);
    r->code = pcre2_compile(pattern.size ? pattern.data : (const void *)"", pattern.size,
                            compile_options(flags), &error, &offset, context);
    pcre2_compile_context_free(context);
    if (!r->code) {
        if (error == PCRE2_ERROR_HEAP_FAILED) return SDB_NOMEM;
        pcre2_get_error_message(error, reason, sizeof reason);
        return FAIL(SDB_INVALID, "invalid regular expression at offset %zu: %s", offset, reason);
    }
    r->match = pcre2_match_data_create_from_pattern(r->code, r->general);
    r->limits = pcre2_match_context_create(r->general);
    if (!r->match || !r->limits) return SDB_NOMEM;
    pcre2_set_match_limit(r->limits, REGEX_STEPS_MAX);
    if (!(flags & REGEX_TRANSLATED)) pcre2_set_depth_limit(r->limits, REGEX_DEPTH_MAX);
    pcre2_set_heap_limit(r->limits, REGEX_HEAP_MAX);
    return SDB_OK;
}

sdb_status sdb__regex_new(const sdb_allocator *a, sdb_slice pattern, unsigned flags,
                          struct regex **out_regex)
{
    struct regex *r;
    sdb_status status;

    if (pattern.size > REGEX_PATTERN_MAX && !(flags & REGEX_TRANSLATED))
        return FAIL(SDB_LIMIT, "a regular expression may have at most %d bytes, got %zu",
                    REGEX_PATTERN_MAX, pattern.size);
    r = sdb__mem_zalloc(a, 1, sizeof *r);
    if (!r) return SDB_NOMEM;
    r->allocator = a;
    r->match_options = flags & REGEX_VALID_SUBJECT ? PCRE2_NO_UTF_CHECK : 0;
    status = compile(r, pattern, flags);
    if (status == SDB_OK) *out_regex = r;
    else sdb__regex_free(r);
    return status;
}

void sdb__regex_free(struct regex *regex)
{
    if (!regex) return;
    pcre2_match_data_free(regex->match);
    pcre2_match_context_free(regex->limits);
    pcre2_code_free(regex->code);
    pcre2_general_context_free(regex->general);
    sdb__mem_free(regex->allocator, regex);
}

sdb_status sdb__regex_match(struct regex *regex, sdb_slice subject, size_t start, bool *out_found)
{
    PCRE2_UCHAR reason[160];
    int result = pcre2_match(regex->code, subject.size ? subject.data : (const void *)"",
                             subject.size, start, regex->match_options, regex->match,
                             regex->limits);

    regex->set_groups = result > 0 ? (unsigned)result : 0;
    *out_found = result > 0;
    if (result > 0 || result == PCRE2_ERROR_NOMATCH) return SDB_OK;
    if (result == PCRE2_ERROR_NOMEMORY) return SDB_NOMEM;
    if (result == PCRE2_ERROR_MATCHLIMIT)
        return FAIL(SDB_LIMIT, "a regular expression needs more than %d backtracking steps",
                    REGEX_STEPS_MAX);
    if (result == PCRE2_ERROR_DEPTHLIMIT || result == PCRE2_ERROR_HEAPLIMIT)
        return FAIL(SDB_LIMIT, "a regular expression needs more than %d backtracking points or "
                    "%d MiB for them", REGEX_DEPTH_MAX, REGEX_HEAP_MAX / 1024);
    pcre2_get_error_message(result, reason, sizeof reason);
    return FAIL(SDB_INVALID, "cannot match a regular expression: %s", reason);
}

unsigned sdb__regex_group_count(const struct regex *regex)
{
    return pcre2_get_ovector_count(regex->match) - 1;
}

bool sdb__regex_group(const struct regex *regex, unsigned group, size_t *out_start, size_t *out_end)
{
    const size_t *range = pcre2_get_ovector_pointer(regex->match);

    if (group >= regex->set_groups) return false;
    range += 2 * (size_t)group;
    if (range[0] == PCRE2_UNSET) return false;
    *out_start = range[0];
    *out_end = range[1] < range[0] ? range[0] : range[1]; /* \K can move the start past the end */
    return true;
}

/* ---- matching in linear time --------------------------------------------------------------- */

enum {
    QUICK_STEPS = 1000,
    STEPS_PER_BYTE = 16,
    STEPS_MAX = 50000000,
    HEAP_MAX_KIB = 256 * 1024,  /* for backtracking points */
    QUICK_HEAP_KIB = 4 * 1024,
    DFA_STATES_MAX = 256,
    DFA_STATES_MIN = 16,
    DFA_BOUNDED_WORK = 1 << 27, /* bytes times pairs of states */
    DFA_WORKSPACE = 2 + 6 * DFA_STATES_MAX /* ints: two lists of states */
};

static int backtrack(struct regex *r, PCRE2_SPTR subject, size_t size, uint32_t steps,
                     uint32_t heap_kib)
{
    const uint64_t limit = steps + (uint64_t)size * STEPS_PER_BYTE;

    (void)pcre2_set_match_limit(r->limits, limit < UINT32_MAX ? (uint32_t)limit : UINT32_MAX);
    (void)pcre2_set_heap_limit(r->limits, heap_kib);
    return pcre2_match(r->code, subject, size, 0, PCRE2_NO_UTF_CHECK, r->match, r->limits);
}

static int run_dfa(struct regex *r, PCRE2_SPTR subject, size_t size, bool is_bounded)
{
    int workspace[DFA_WORKSPACE];
    size_t states = DFA_STATES_MAX;

    while (is_bounded && states > DFA_STATES_MIN && size > DFA_BOUNDED_WORK / (states * states))
        states /= 2;
    (void)pcre2_set_match_limit(r->limits, UINT32_MAX); /* here it counts lookarounds */
    return pcre2_dfa_match(r->code, subject, size, 0, PCRE2_NO_UTF_CHECK | PCRE2_DFA_SHORTEST,
                           r->match, r->limits, workspace, 2 + 6 * states);
}

static bool is_decided(int result)
{
    return result >= 0 || result == PCRE2_ERROR_NOMATCH;
}

/*
 * A search has up to three stages:
 * 1. Backtracking, with a few steps for each byte. That decides nearly every search.
 * 2. PCRE2's DFA matcher, which reads the subject once. It cannot match back-references, and it
 *    gives up beyond DFA_STATES_MAX simultaneous states, because it compares them in pairs.
 * 3. Backtracking again, with STEPS_MAX more steps. Beyond that the search fails with an error.
 */
sdb_status sdb__regex_test(struct regex *regex, sdb_slice subject, bool is_bounded, bool *out_found)
{
    const uint32_t steps = is_bounded ? (uint32_t)REGEX_STEPS_MAX : (uint32_t)STEPS_MAX;
    const uint32_t heap_kib = is_bounded ? (uint32_t)REGEX_HEAP_MAX : (uint32_t)HEAP_MAX_KIB;
    int result = backtrack(regex, subject.data, subject.size, QUICK_STEPS, QUICK_HEAP_KIB);

    if (!is_decided(result)) {
        uint32_t backrefs = 0;

        (void)pcre2_pattern_info(regex->code, PCRE2_INFO_BACKREFMAX, &backrefs);
        if (!backrefs) result = run_dfa(regex, subject.data, subject.size, is_bounded);
    }
    if (!is_decided(result))
        result = backtrack(regex, subject.data, subject.size, steps, heap_kib);
    *out_found = result >= 0;
    if (is_decided(result)) return SDB_OK;
    if (result == PCRE2_ERROR_NOMEMORY) return SDB_NOMEM;
    return FAIL(SDB_LIMIT, "the REGEXP match exceeds the limit of %u backtracking steps or %u MiB; "
                "simplify the pattern", steps, heap_kib / 1024);
}

#else

sdb_status sdb__regex_new(const sdb_allocator *a, sdb_slice pattern, unsigned flags,
                          struct regex **out_regex)
{
    (void)a, (void)pattern, (void)flags, (void)out_regex;
    return FAIL(SDB_INVALID, "regular expressions are not available: sdb was built without PCRE2");
}

/* No regex can exist in this build, so only sdb__regex_free(NULL) is ever called. */
void sdb__regex_free(struct regex *regex) { (void)regex; }

sdb_status sdb__regex_match(struct regex *regex, sdb_slice subject, size_t start, bool *out_found)
{
    (void)start, (void)out_found;
    return sdb__regex_new(NULL, subject, 0, &regex);
}

sdb_status sdb__regex_test(struct regex *regex, sdb_slice subject, bool is_bounded, bool *out_found)
{
    (void)is_bounded;
    return sdb__regex_match(regex, subject, 0, out_found);
}

unsigned sdb__regex_group_count(const struct regex *regex)
{
    (void)regex;
    return 0;
}

bool sdb__regex_group(const struct regex *regex, unsigned group, size_t *out_start, size_t *out_end)
{
    (void)regex, (void)group, (void)out_start, (void)out_end;
    return false;
}

#endif
