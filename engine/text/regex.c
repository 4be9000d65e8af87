/* SPDX-License-Identifier: Apache-2.0 */
/*
 * regex.c: the PCRE2 binding. It uses the interpreter: the JIT ignores two of the limits.
 *
 * pcre2_match cannot be interrupted without callouts, which slow it. Its step limit does not bound
 * its time either: the count restarts at each position, and omits what a possessive repeat scans.
 * So a search has up to three stages, which all find the same match:
 * 1. Plain pcre2_match, on one window of the subject at a time and with few steps. A partial match
 *    shows where the next window must begin. That decides nearly every search.
 * 2. If an attempt is longer than a window, that attempt alone, with steps linear in the subject.
 *    After a failure the search returns to stage 1, a few times.
 * 3. The NFA of regex_nfa.h, in linear time. For other patterns, and for invalid UTF-8, a copy of
 *    the pattern with callouts, which poll for cancellation and count the work at all positions.
 */
#include "engine/text/regex.h"

#include <assert.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "engine/text/utf8.h"

#ifdef HAVE_PCRE2

#include "engine/text/regex_nfa.h"

enum {
    WINDOW_BYTES = 1024,
    WINDOW_STEPS = 4096,    /* from each position */
    ATTEMPT_WORK = 1 << 26, /* steps, times the bytes that one step may scan */
    LONG_ATTEMPTS_MAX = 4,  /* in one search; each may read the rest of the subject */
    WORK_PER_BYTE = 16, WORK_PER_CALLOUT = 16, AUTOMATIC_CALLOUT = 255,
    CALLOUTS_MAX = 4 * REGEX_STEPS_MAX, CALLOUTS_PER_BYTE = 256, /* in one search */
    QUICK_STEPS = 1000, STEPS_PER_BYTE = 16,
    UNDECIDED = PCRE2_ERROR_MATCHLIMIT, /* a stage leaves the search to the next one */
    STOPPED = PCRE2_ERROR_CALLOUT       /* the search ends with regex.status */
};

struct regex {
    const sdb_allocator *allocator;
    pcre2_general_context *general;
    pcre2_match_context *limits;
    pcre2_code *code;
    pcre2_match_data *match;
    uint32_t match_options;
    unsigned set_groups; /* of the last match, the whole match included */
    unsigned flags;
    struct work_meter meter;
    sdb_status status;
    size_t last_callout; /* its position in the subject */
    uint64_t callouts_left;
    /* What only long searches need is built on first use. */
    bool is_studied, is_anchored, begins_line, allows_windows, has_tried_nfa, has_tried_callouts;
    int required_byte;         /* in every match, in either case; -1: none is known */
    struct regex_nfa *nfa;     /* NULL: the pattern is not regular */
    pcre2_code *counted_code;  /* without possessive repeats, so its steps count all the work */
    pcre2_code *callout_code;  /* NULL: the pattern has no room for a callout */
    sdb_slice pattern;
    char text[];               /* CALLOUT, then the pattern */
};

#define CALLOUT "(?C)"

enum { COMPILER_STACK_BYTES = 24 << 10 }; /* pcre2_compile has a frame of 18 KiB */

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
    return PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C |
           (flags & REGEX_VALID_SUBJECT ? 0 : PCRE2_MATCH_INVALID_UTF) |
           (flags & REGEX_STRICT_DOLLAR ? PCRE2_DOLLAR_ENDONLY : 0) |
           (flags & REGEX_IGNORE_CASE ? PCRE2_CASELESS : 0) |
           (flags & REGEX_MULTILINE ? PCRE2_MULTILINE : 0) |
           (flags & REGEX_DOT_ALL ? PCRE2_DOTALL : 0) |
           (flags & REGEX_EXTENDED ? PCRE2_EXTENDED : 0) |
           (flags & REGEX_WHOLE ? PCRE2_ANCHORED | PCRE2_ENDANCHORED : 0);
}

/* PCRE2 calls it at each open parenthesis, and stops unless it returns 0. */
static int lacks_stack(uint32_t depth, void *unused)
{
    (void)unused;
    return depth > 4 && !sdb__stack_has(STACK_FOR_VALUES);
}

static pcre2_code *compile_text(struct regex *r, sdb_slice text, uint32_t options, int *out_error,
                                size_t *out_offset)
{
    pcre2_compile_context *context = pcre2_compile_context_create(r->general);
    pcre2_code *code;

    *out_error = PCRE2_ERROR_HEAP_FAILED;
    if (!context) return NULL;
    pcre2_set_parens_nest_limit(context, REGEX_NESTING_MAX);
    pcre2_set_compile_recursion_guard(context, lacks_stack, NULL);
    code = pcre2_compile(text.data, text.size, compile_options(r->flags) | options, out_error,
                         out_offset, context);
    pcre2_compile_context_free(context);
    return code;
}

/* Compiles the pattern again. The result is NULL if this form of it is too large. */
static sdb_status compile_variant(struct regex *r, sdb_slice text, uint32_t options,
                                  pcre2_code **out_code)
{
    size_t offset;
    int error;

    *out_code = compile_text(r, text, options, &error, &offset);
    return !*out_code && error == PCRE2_ERROR_HEAP_FAILED ? SDB_NOMEM : SDB_OK;
}

static sdb_status compile(struct regex *r)
{
    PCRE2_UCHAR reason[160];
    size_t offset = 0;
    int error = 0;

    if (!sdb__stack_has(COMPILER_STACK_BYTES)) return sdb__stack_fail();
    r->general = pcre2_general_context_create(allocate, release, r);
    if (!r->general) return SDB_NOMEM;
    r->code = compile_text(r, r->pattern, 0, &error, &offset);
    if (!r->code) {
        if (error == PCRE2_ERROR_HEAP_FAILED) return SDB_NOMEM;
        if (error == PCRE2_ERROR_PARENTHESES_STACK_CHECK) return sdb__stack_fail();
        pcre2_get_error_message(error, reason, sizeof reason);
        return FAIL(SDB_INVALID, "invalid regular expression at offset %zu: %s", offset, reason);
    }
    r->match = pcre2_match_data_create_from_pattern(r->code, r->general);
    r->limits = pcre2_match_context_create(r->general);
    if (!r->match || !r->limits) return SDB_NOMEM;
    pcre2_set_depth_limit(r->limits, REGEX_DEPTH_MAX);
    pcre2_set_heap_limit(r->limits, REGEX_HEAP_MAX);
    return SDB_OK;
}

sdb_status sdb__regex_new(const sdb_allocator *a, sdb_slice pattern, unsigned flags,
                          struct regex **out_regex)
{
    struct regex *r;
    sdb_status status;

    if (pattern.size > REGEX_PATTERN_MAX)
        return FAIL(SDB_LIMIT, "a regular expression may have at most %d bytes, got %zu",
                    REGEX_PATTERN_MAX, pattern.size);
    r = sdb__mem_zalloc(a, 1, sizeof *r + strlen(CALLOUT) + pattern.size + 1);
    if (!r) return SDB_NOMEM;
    r->allocator = a;
    r->match_options = flags & REGEX_VALID_SUBJECT ? PCRE2_NO_UTF_CHECK : 0;
    r->flags = flags;
    memcpy(r->text, CALLOUT, sizeof CALLOUT);
    if (pattern.size) memcpy(r->text + strlen(CALLOUT), pattern.data, pattern.size);
    r->pattern = (sdb_slice){r->text + strlen(CALLOUT), pattern.size};
    status = compile(r);
    if (status == SDB_OK) *out_regex = r;
    else sdb__regex_free(r);
    return status;
}

void sdb__regex_free(struct regex *regex)
{
    if (!regex) return;
    pcre2_match_data_free(regex->match);
    pcre2_match_context_free(regex->limits);
    sdb__nfa_free(regex->nfa);
    pcre2_code_free(regex->counted_code);
    pcre2_code_free(regex->callout_code);
    pcre2_code_free(regex->code);
    pcre2_general_context_free(regex->general);
    sdb__mem_free(regex->allocator, regex);
}

/* ---- the stages of a search, which return PCRE2's result codes ----------------------------- */

static bool is_decided(int result)
{
    return result >= 0 || result == PCRE2_ERROR_NOMATCH;
}

/* A window may try a position that the last stage skips, so only that stage reports these. */
static bool needs_next_stage(int result)
{
    return result == UNDECIDED || result == PCRE2_ERROR_DEPTHLIMIT ||
           result == PCRE2_ERROR_HEAPLIMIT || result == PCRE2_ERROR_RECURSELOOP;
}

static bool succeeds(struct regex *r, sdb_status status)
{
    r->status = status;
    return status == SDB_OK;
}

static bool may_scan(struct regex *r, size_t bytes)
{
    return succeeds(r, work_spend(&r->meter, bytes * WORK_PER_BYTE));
}

static int backtrack(struct regex *r, const pcre2_code *code, sdb_slice subject, size_t start,
                     uint32_t options, uint64_t steps)
{
    (void)pcre2_set_match_limit(r->limits, steps < UINT32_MAX ? (uint32_t)steps : UINT32_MAX);
    return pcre2_match(code, subject.data, subject.size, start, r->match_options | options,
                       r->match, r->limits);
}

static int poll_in_callout(pcre2_callout_block *block, void *regex)
{
    struct regex *r = regex;
    const size_t at = block->current_position, last = r->last_callout;
    const size_t work = block->callout_number != AUTOMATIC_CALLOUT ? WORK_PER_POLL
                        : WORK_PER_CALLOUT + (at > last ? at - last : last - at);

    if (!r->callouts_left--) return PCRE2_ERROR_MATCHLIMIT;
    r->last_callout = at;
    return succeeds(r, work_spend(&r->meter, work)) ? 0 : STOPPED;
}

/* Puts a callout before each item or, if the code would be too large, before the first. */
static sdb_status add_callouts(struct regex *r)
{
    if (r->has_tried_callouts) return SDB_OK;
    TRY(compile_variant(r, r->pattern, PCRE2_AUTO_CALLOUT, &r->callout_code));
    if (!r->callout_code)
        TRY(compile_variant(r, (sdb_slice){r->text, strlen(CALLOUT) + r->pattern.size}, 0,
                            &r->callout_code));
    r->has_tried_callouts = true;
    return SDB_OK;
}

static int backtrack_polling(struct regex *r, sdb_slice subject, size_t start, uint64_t steps)
{
    int result;

    if (!succeeds(r, add_callouts(r))) return STOPPED;
    r->last_callout = start;
    r->callouts_left = CALLOUTS_MAX + (uint64_t)(subject.size - start) * CALLOUTS_PER_BYTE;
    (void)pcre2_set_callout(r->limits, poll_in_callout, r);
    result = backtrack(r, r->callout_code ? r->callout_code : r->code, subject, start, 0, steps);
    (void)pcre2_set_callout(r->limits, NULL, NULL);
    return result;
}

static bool pattern_contains(const struct regex *r, const char *text)
{
    return memmem(r->pattern.data, r->pattern.size, text, strlen(text)) != NULL;
}

static void study(struct regex *r)
{
    uint32_t options = 0, newline = 0, first = 0, has_required = 0, required = 0;
    /* If the subject may be invalid, how far PCRE2 looks back depends on the starting position. */
    const bool may_look_back = !(r->flags & REGEX_VALID_SUBJECT) &&
                               (pattern_contains(r, "(?<=") || pattern_contains(r, "(?<!") ||
                                pattern_contains(r, "(?<*"));

    (void)pcre2_pattern_info(r->code, PCRE2_INFO_ALLOPTIONS, &options);
    (void)pcre2_pattern_info(r->code, PCRE2_INFO_NEWLINE, &newline);
    (void)pcre2_pattern_info(r->code, PCRE2_INFO_FIRSTCODETYPE, &first);
    (void)pcre2_pattern_info(r->code, PCRE2_INFO_LASTCODETYPE, &has_required);
    (void)pcre2_pattern_info(r->code, PCRE2_INFO_LASTCODEUNIT, &required);
    r->is_anchored = options & PCRE2_ANCHORED;
    r->begins_line = first == 2;
    /* Verbs and \G make an attempt depend on where the search began. */
    r->allows_windows = newline == PCRE2_NEWLINE_LF && !may_look_back &&
                        !pattern_contains(r, "(*") && !pattern_contains(r, "\\G");
    r->required_byte = has_required ? (int)required : -1;
    r->is_studied = true;
}

/* PCRE2 makes this test too, but not for a partial match. */
static bool lacks_required_byte(const struct regex *r, const uint8_t *text, size_t size)
{
    const int c = r->required_byte;

    /* By windows, because one of the two cases may not occur in the whole subject. */
    for (size_t at = 0; c >= 0 && at < size; at += WINDOW_BYTES) {
        const size_t part = size - at < WINDOW_BYTES ? size - at : WINDOW_BYTES;

        if (memchr(text + at, c, part) || (ascii_is_alpha(c) && memchr(text + at, c ^ 0x20, part)))
            return false;
    }
    return c >= 0;
}

/* Stage 1 for a long subject. No match begins before *start, which it advances. */
static int search_windows(struct regex *r, sdb_slice subject, size_t *start)
{
    const uint8_t *text = subject.data;

    if (lacks_required_byte(r, text + *start, subject.size - *start)) return PCRE2_ERROR_NOMATCH;
    while (subject.size - *start > WINDOW_BYTES) {
        size_t end = *start + WINDOW_BYTES;
        int result;

        /* ^ and $ treat a final line break specially, so a window must not end with one. */
        while (end > *start && ((text[end] & 0xc0) == 0x80 || text[end - 1] == '\n')) end--;
        if (end == *start) return UNDECIDED;
        result = backtrack(r, r->code, (sdb_slice){text, end}, *start, PCRE2_PARTIAL_HARD,
                           WINDOW_STEPS);
        if (result > 0 && pcre2_get_ovector_pointer(r->match)[1] < end) return result;
        if (result > 0 || result == PCRE2_ERROR_PARTIAL) end = pcre2_get_startchar(r->match);
        else if (result != PCRE2_ERROR_NOMATCH) return result;
        if (end == *start) return UNDECIDED;
        *start = end;
        if (!may_scan(r, WINDOW_BYTES)) return STOPPED;
    }
    return backtrack(r, r->code, subject, *start, 0, WINDOW_STEPS);
}

static sdb_status add_nfa(struct regex *r)
{
    if (r->has_tried_nfa) return SDB_OK;
    if (!r->nfa) TRY(sdb__nfa_new(r->allocator, r->general, r->pattern, r->code, &r->nfa));
    if (r->nfa) TRY(compile_variant(r, r->pattern, PCRE2_NO_AUTO_POSSESS, &r->counted_code));
    r->has_tried_nfa = true;
    return SDB_OK;
}

/* Stage 2: tries the position `start` alone. */
static int attempt_once(struct regex *r, sdb_slice subject, size_t start)
{
    const uint64_t bytes = subject.size - start + 1, linear = QUICK_STEPS + bytes * STEPS_PER_BYTE;
    uint64_t steps = ATTEMPT_WORK / bytes;
    int result = backtrack(r, r->code, subject, start, PCRE2_ANCHORED,
                           steps < linear ? steps : linear);

    if (result == UNDECIDED && !succeeds(r, add_nfa(r))) return STOPPED;
    if (result == UNDECIDED && r->counted_code) {
        steps = ATTEMPT_WORK / r->nfa->state_count;
        result = backtrack(r, r->counted_code, subject, start, PCRE2_ANCHORED,
                           steps < linear ? steps : linear);
    }
    return may_scan(r, bytes) ? result : STOPPED;
}

/* Moves *start to the next position that PCRE2 would try. Returns false if there is none. */
static bool skip_attempt(const struct regex *r, sdb_slice subject, size_t *start)
{
    const uint8_t *at = (const uint8_t *)subject.data + *start, *newline;
    const size_t rest = subject.size - *start;

    if (r->is_anchored || !rest) return false;
    if (!r->begins_line) {
        *start += utf8_decode(at, rest, NULL);
        return true;
    }
    newline = memchr(at, '\n', rest);
    if (newline) *start += (size_t)(newline - at) + 1;
    return newline != NULL;
}

/* Stage 3 for valid UTF-8. */
static int search_to_end(struct regex *r, sdb_slice subject, size_t start)
{
    bool found;

    if (!succeeds(r, add_nfa(r))) return STOPPED;
    if (!r->nfa) return backtrack_polling(r, subject, start, REGEX_STEPS_MAX);
    if (!succeeds(r, sdb__nfa_search(r->nfa, subject, start, &r->meter,
                                     pcre2_get_ovector_pointer(r->match), &found)))
        return STOPPED;
    return found ? (int)r->nfa->slot_count / 2 : PCRE2_ERROR_NOMATCH;
}

static bool is_valid_subject(const struct regex *r, sdb_slice subject, size_t start)
{
    const uint8_t *text = subject.data;

    return r->flags & REGEX_VALID_SUBJECT ||
           (utf8_is_valid(text, subject.size) &&
            (start == subject.size || (text[start] & 0xc0) != 0x80));
}

static int search(struct regex *r, sdb_slice subject, size_t start)
{
    const bool is_short = subject.size - start <= WINDOW_BYTES;
    int result;

    if (!may_scan(r, is_short ? subject.size - start : WINDOW_BYTES)) return STOPPED;
    if (is_short) {
        result = backtrack(r, r->code, subject, start, 0, WINDOW_STEPS);
        if (!needs_next_stage(result)) return result;
    }
    if (!r->is_studied) study(r);
    if (!r->allows_windows || !is_valid_subject(r, subject, start))
        return backtrack_polling(r, subject, start, REGEX_STEPS_MAX);
    for (int i = 0; !is_short && i < LONG_ATTEMPTS_MAX; i++) {
        result = r->is_anchored ? UNDECIDED : search_windows(r, subject, &start);
        if (!needs_next_stage(result)) return result;
        result = attempt_once(r, subject, start);
        if (needs_next_stage(result)) break;
        if (result != PCRE2_ERROR_NOMATCH || !skip_attempt(r, subject, &start)) return result;
    }
    return search_to_end(r, subject, start);
}

sdb_status sdb__regex_match(struct regex *regex, sdb_slice subject, size_t start,
                            struct cancel_check cancel, bool *out_found)
{
    PCRE2_UCHAR reason[160];
    int result;

    assert(start <= subject.size);
    if (!subject.size) subject.data = "";
    regex->meter.cancel = cancel;
    result = search(regex, subject, start);
    regex->set_groups = result > 0 ? (unsigned)result : 0;
    *out_found = result > 0;
    if (is_decided(result)) return SDB_OK;
    if (result == STOPPED) return regex->status;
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

#else

sdb_status sdb__regex_new(const sdb_allocator *a, sdb_slice pattern, unsigned flags,
                          struct regex **out_regex)
{
    (void)a, (void)pattern, (void)flags, (void)out_regex;
    return FAIL(SDB_INVALID, "regular expressions are not available: sdb was built without PCRE2");
}

/* No regex can exist in this build, so only sdb__regex_free(NULL) is ever called. */
void sdb__regex_free(struct regex *regex) { (void)regex; }

sdb_status sdb__regex_match(struct regex *regex, sdb_slice subject, size_t start,
                            struct cancel_check cancel, bool *out_found)
{
    (void)start, (void)cancel, (void)out_found;
    return sdb__regex_new(NULL, subject, 0, &regex);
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
