/* SPDX-License-Identifier: Apache-2.0 */
/* test_regex.c: every stage of a search finds PCRE2's match, at a cost that its polls show. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/text/regex.h"
#include "tests/lib/suite.h"

#ifdef HAVE_PCRE2
#include "engine/text/regex_nfa.h"
#include "engine/text/utf8.h"

#define PICK(list) ((list)[random_below(&seed, sizeof(list) / sizeof *(list))])

enum { GROUPS_MAX = 512, WINDOW = 1024 };

static uint64_t seed;
static char pattern[1 << 15], subject[1 << 18];
static unsigned compared, compared_with_nfa;

static void append(char *to, const char *text) { memcpy(to + strlen(to), text, strlen(text) + 1); }

static void add_pattern(unsigned depth, bool is_regular)
{
    static const char *const atoms[] = {
        "a", "a", "b", "B", "k", "é", " ", "\\n", ".", ".", "\\w", "\\W", "\\d", "\\s", "\\S",
        "[ab]", "[^a]", "[]a-]", "[[:alpha:]1]", "[\\]\\d]", "\\x61", "\\x{c9}", "\\pL", "\\P{Ll}",
        "\\.", "-", "{", "]"};
    static const char *const anchors[] = {"^", "$", "\\b", "\\B", "\\A", "\\z", "\\Z", "(?i)",
                                          "(?-i)", "(?m)", "(?s-m)", "|", "|"};
    static const char *const irregular[] = {
        "\\1", "\\K", "\\G", "\\R", "\\X", "(*SKIP)", "(*COMMIT)", "(*PRUNE)", "(?<=a)", "(?<!b)",
        "\\Qa|\\E", "a++", "(?#)", "(?x) ", "{,2}", "(?1)", "[", "\\", "(?C1)", "(?U)"};
    static const char *const openers[] = {"(", "(", "(?:", "(?i:", "(?<n>", "(?=", "(?!", "(?>"};
    static const char *const repeats[] = {"", "", "", "", "*", "+", "?", "*?", "+?", "??", "{2}",
                                          "{0,2}", "{1,3}?", "{2,}", "{0}"};

    for (uint64_t items = 1 + random_below(&seed, 4); items; items--) {
        const uint64_t kind = random_below(&seed, 10);

        if (kind < 2 || (kind == 2 && !is_regular)) {
            append(pattern, kind < 2 ? PICK(anchors) : PICK(irregular));
            continue;
        }
        if (kind < 5 && depth) {
            append(pattern, openers[random_below(&seed, is_regular ? 5 : 8)]);
            add_pattern(depth - 1, is_regular);
            append(pattern, ")");
        } else {
            append(pattern, PICK(atoms));
        }
        append(pattern, PICK(repeats));
    }
}

/* Random text, which filler may move to the end of the first window. Returns where to start. */
static size_t make_subject(bool may_be_invalid)
{
    static const char *const pieces[] = {"a", "a", "a", "b", "b", "B", "1", " ", "\n", "\r", "é",
                                         "É", "\xe2\x84\xaa", "-", "]", "{"};
    const size_t filler = random_below(&seed, 4) ? 0 : WINDOW - random_below(&seed, 16);
    size_t start;

    memset(subject, "\x01\x01\x01\x01\x01\x01\x01\n"[random_below(&seed, 8)], filler);
    subject[filler] = '\0';
    for (uint64_t n = random_below(&seed, 24); n; n--)
        append(subject, may_be_invalid && !random_below(&seed, 60) ? "\xff" : PICK(pieces));
    start = *subject && !random_below(&seed, 4);
    while ((subject[start] & 0xc0) == 0x80) start++;
    return start;
}

static void compare_with_nfa(const pcre2_code *code, size_t start, int expected,
                             const size_t *groups)
{
    const sdb_slice text = {subject, strlen(subject)};
    struct work_meter meter = {0};
    size_t slots[2 * GROUPS_MAX];
    struct regex_nfa *nfa;
    bool found;

    ck_assert(sdb__nfa_new(&sdb__mem_default, NULL, (sdb_slice){pattern, strlen(pattern)}, code,
                           &nfa) == SDB_OK);
    if (nfa && utf8_is_valid(text.data, text.size)) {
        ck_assert(sdb__nfa_search(nfa, text, start, &meter, slots, &found) == SDB_OK);
        if (found != (expected > 0) ||
            (found && memcmp(slots, groups, nfa->slot_count * sizeof *slots) != 0))
            ck_abort_msg("the NFA differs: /%s/ on '%s' from %zu", pattern, subject, start);
        compared_with_nfa++;
    }
    sdb__nfa_free(nfa);
}

static void compare_search(struct regex *regex, const pcre2_code *code, size_t start)
{
    pcre2_match_data *match = pcre2_match_data_create_from_pattern(code, NULL);
    pcre2_match_context *limits = pcre2_match_context_create(NULL);
    const size_t *groups = pcre2_get_ovector_pointer(match);
    int expected;
    bool found, agrees;

    (void)pcre2_set_match_limit(limits, 500);
    expected = pcre2_match(code, (PCRE2_SPTR)subject, strlen(subject), start, 0, match, limits);
    if (expected > 0 || expected == PCRE2_ERROR_NOMATCH) {
        agrees = sdb__regex_match(regex, (sdb_slice){subject, strlen(subject)}, start,
                                  (struct cancel_check){0}, &found) == SDB_OK &&
                 found == (expected > 0);
        for (unsigned g = 0; found && g <= sdb__regex_group_count(regex); g++) {
            const size_t *range = groups + 2 * (size_t)g;
            size_t from = PCRE2_UNSET, to = PCRE2_UNSET;

            (void)sdb__regex_group(regex, g, &from, &to);
            agrees &= from == range[0] && to == (range[1] < from ? from : range[1]);
        }
        if (!agrees) ck_abort_msg("/%s/ differs on '%s' from %zu", pattern, subject, start);
        compare_with_nfa(code, start, expected, groups);
        compared++;
    }
    pcre2_match_context_free(limits);
    pcre2_match_data_free(match);
}

static void compare_random_pattern(void)
{
    static const uint32_t options[][2] = {
        {REGEX_IGNORE_CASE, PCRE2_CASELESS}, {REGEX_MULTILINE, PCRE2_MULTILINE},
        {REGEX_DOT_ALL, PCRE2_DOTALL}, {REGEX_STRICT_DOLLAR, PCRE2_DOLLAR_ENDONLY},
        {REGEX_WHOLE, PCRE2_ANCHORED | PCRE2_ENDANCHORED}};
    const bool may_be_invalid = random_below(&seed, 2);
    uint32_t flags = may_be_invalid ? 0 : REGEX_VALID_SUBJECT;
    uint32_t own = PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C;
    struct regex *regex;
    pcre2_code *code;
    size_t offset;
    int error;

    if (may_be_invalid) own |= PCRE2_MATCH_INVALID_UTF;
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        if (random_below(&seed, 5)) continue;
        flags |= options[i][0];
        own |= options[i][1];
    }
    *pattern = '\0';
    add_pattern(2, random_below(&seed, 3));
    code = pcre2_compile((PCRE2_SPTR)pattern, strlen(pattern), own, &error, &offset, NULL);
    ck_assert(sdb__regex_new(&sdb__mem_default, (sdb_slice){pattern, strlen(pattern)}, flags,
                             &regex) == (code ? SDB_OK : SDB_INVALID));
    if (!code) return;
    for (int i = 0; i < 4; i++) compare_search(regex, code, make_subject(may_be_invalid));
    sdb__regex_free(regex);
    pcre2_code_free(code);
}

START_TEST(random_searches_agree_with_pcre2)
{
    const size_t patterns = getenv("SDB_TEST_FULL") ? 30000 : 600;

    seed = suite_seed("random_searches_agree_with_pcre2", 1);
    for (size_t i = 0; i < patterns; i++) compare_random_pattern();
    ck_assert_uint_gt(compared, 2 * patterns);
    ck_assert_uint_gt(compared_with_nfa, patterns);
}
END_TEST

struct polls {
    unsigned count, allowed;
};

static sdb_status count_poll(void *context)
{
    struct polls *polls = context;

    return ++polls->count > polls->allowed ? SDB_CANCELLED : SDB_OK;
}

/* Searches `size` letters and then `tail`. A match sets *out_start. */
static sdb_status search_run(const char *text, size_t size, const char *tail, struct polls *polls,
                             size_t *out_start)
{
    struct regex *regex;
    sdb_status status;
    size_t end;
    bool found;

    memset(subject, 'a', size);
    memcpy(subject + size, tail, strlen(tail) + 1);
    ck_assert(sdb__regex_new(&sdb__mem_default, (sdb_slice){text, strlen(text)}, 0, &regex) ==
              SDB_OK);
    status = sdb__regex_match(regex, (sdb_slice){subject, strlen(subject)}, 0,
                              (struct cancel_check){count_poll, polls}, &found);
    *out_start = SIZE_MAX;
    ck_assert(sdb__regex_group(regex, 0, out_start, &end) == found);
    sdb__regex_free(regex);
    return status;
}

START_TEST(regular_patterns_take_linear_work)
{
    static const char *const patterns[] = {"(\\w+)@(\\w+)", "\\w*\\w*\\w*@", "(\\w+\\.?)+@",
                                           "(a|aa|x)+@", "[a-z]+?@", "(?i)(?:A{1,3}|X)+@"};
    enum { SIZE = 20000, WORK_PER_BYTE = 200 };

    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        struct polls polls = {.allowed = SIZE * WORK_PER_BYTE / WORK_PER_POLL};
        size_t start;

        ck_assert_int_eq(search_run(patterns[i], SIZE, " x@y", &polls, &start), SDB_OK);
        ck_assert_uint_eq(start, SIZE + 1);
    }
}
END_TEST

START_TEST(every_kind_of_search_can_be_cancelled)
{
    static const char *const cases[][2] = {
        {"(\\w+)@", " @"}, {"(\\w+)@", " @\xff"}, {"(\\w+)\\1@", " @"}, {"\\w++@", " @"},
        {"(?=\\w*@)", " @"}, {"^(?:(?=\\w*+ )a)*@", " @"}, {"(*UCP)\\w+@", " @"}, {"a\\d", ""},
        {pattern, " @"}};

    /* The last pattern is too large for a callout before each item. */
    memcpy(pattern, "\\w++@|", sizeof "\\w++@|");
    for (int i = 0; i < 20; i++) append(pattern, "(?:0123456789){30}");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct polls polls = {.allowed = 8};
        size_t start;

        ck_assert_msg(search_run(cases[i][0], 200000, cases[i][1], &polls, &start) ==
                      SDB_CANCELLED, "/%.40s/ was not cancelled", cases[i][0]);
        ck_assert_uint_eq(polls.count, polls.allowed + 1);
    }
}
END_TEST

/* Otherwise, finding all matches takes quadratic time. The subject's second half is unreadable. */
START_TEST(a_search_does_not_read_far_beyond_its_match)
{
    const size_t half = 1 << 16;
    char *text = mmap(NULL, 2 * half, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    struct regex *regex;
    bool found;

    ck_assert(text != MAP_FAILED && mprotect(text, half, PROT_READ | PROT_WRITE) == 0);
    memset(text, 'A', half);
    text[half / 2] = 'B';
    ck_assert(sdb__regex_new(&sdb__mem_default, (sdb_slice){"ab", 2},
                             REGEX_IGNORE_CASE | REGEX_VALID_SUBJECT, &regex) == SDB_OK);
    ck_assert(sdb__regex_match(regex, (sdb_slice){text, 2 * half}, 0, (struct cancel_check){0},
                               &found) == SDB_OK && found);
    sdb__regex_free(regex);
    ck_assert_int_eq(munmap(text, 2 * half), 0);
}
END_TEST
#else
START_TEST(patterns_are_refused_without_pcre2)
{
    struct regex *regex;

    ck_assert_int_eq(sdb__regex_new(&sdb__mem_default, (sdb_slice){"a", 1}, 0, &regex),
                     SDB_INVALID);
}
END_TEST
#endif

int main(void)
{
    Suite *suite = suite_create("regex");
    TCase *cases = tcase_create("regex");

    tcase_set_timeout(cases, 600);
#ifdef HAVE_PCRE2
    tcase_add_test(cases, random_searches_agree_with_pcre2);
    tcase_add_test(cases, regular_patterns_take_linear_work);
    tcase_add_test(cases, every_kind_of_search_can_be_cancelled);
    tcase_add_test(cases, a_search_does_not_read_far_beyond_its_match);
#else
    tcase_add_test(cases, patterns_are_refused_without_pcre2);
#endif
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
