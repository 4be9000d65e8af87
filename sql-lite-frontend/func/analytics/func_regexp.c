/* SPDX-License-Identifier: Apache-2.0 */
/* func_regexp.c: regular expressions, with DuckDB's arguments and options, matched by PCRE2. */
#include "sql-lite-frontend/func/analytics/func_regexp.h"

#include "engine/base/ascii.h"
#include "engine/text/utf8.h"
#include "sql-lite-frontend/expr/run_meter.h"
#include "sql-lite-frontend/func/analytics/analytics.h"
#include "sql-lite-frontend/func/analytics/call_cache.h"

struct regexp_search {
    struct value subject;
    struct regex *regex;
    unsigned flags;
    bool allows_global, is_global;
};

static sdb_status read_regexp_options(const struct call *call, const struct value *options,
                                      struct regexp_search *s)
{
    struct value text;

    TRY(sdb__args_texts(call, &options, 1, &text));
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t c = text.data[i];

        if (c == 'i') s->flags |= REGEX_IGNORE_CASE;
        else if (c == 'c') s->flags &= ~(unsigned)REGEX_IGNORE_CASE;
        else if (c == 's') s->flags |= REGEX_DOT_ALL;
        else if (c == 'm' || c == 'n' || c == 'p') s->flags &= ~(unsigned)REGEX_DOT_ALL;
        else if (c == 'g' && s->allows_global) s->is_global = true;
        else if (!ascii_is_space(c))
            return FAIL_CALL(call, "unsupported options '%.*s'; use %sc, i, n or s",
                             TEXT_SHOWN(text), s->allows_global ? "g, " : "");
    }
    return SDB_OK;
}

/* The arguments begin with the subject and the pattern. `options` may be NULL. */
static sdb_status prepare_search(const struct call *call, const struct value *const *args,
                                 const struct value *options, struct regexp_search *s)
{
    struct value texts[2];

    TRY(sdb__args_texts(call, args, 2, texts));
    if (options) TRY(read_regexp_options(call, options, s));
    s->subject = texts[0];
    /* Otherwise PCRE2 validates the rest of the subject again for each match. */
    if (utf8_is_valid(s->subject.data, s->subject.size)) s->flags |= REGEX_VALID_SUBJECT;
    return sdb__cached_regex(call->run, texts[1], s->flags | REGEX_STRICT_DOLLAR, &s->regex);
}

static sdb_status search_from(const struct call *call, const struct regexp_search *s, size_t start,
                              bool *out_found)
{
    return sdb__regex_match(s->regex, (sdb_slice){s->subject.data, s->subject.size}, start,
                            run_cancel(call->run), out_found);
}

/* Empty if the group took no part in the last match. */
static struct value captured_text(const struct regexp_search *s, unsigned group)
{
    size_t start = 0, end = 0;

    (void)sdb__regex_group(s->regex, group, &start, &end);
    return value_text(s->subject.data + start, end - start);
}

static sdb_status regexp_test(SCALAR_PARAMS, unsigned flags)
{
    struct regexp_search s = {.flags = flags};
    bool found;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(prepare_search(call, args, count > 2 ? args[2] : NULL, &s));
    TRY(search_from(call, &s, 0, &found));
    *out = value_int(found);
    return SDB_OK;
}

sdb_status sdb__regexp_matches(SCALAR_PARAMS) { return regexp_test(call, args, count, out, 0); }

static sdb_status regexp_full_match(SCALAR_PARAMS)
{
    return regexp_test(call, args, count, out, REGEX_WHOLE);
}

static sdb_status regexp_extract(SCALAR_PARAMS)
{
    struct regexp_search s = {0};
    int64_t group = 0;
    bool found;

    if (args_have_null(args, count)) return SDB_OK;
    if (count > 2) TRY(sdb__arg_integer(call, args[2], &group));
    if (group < 0 || group > UINT16_MAX)
        return FAIL_CALL(call, "the group must be between 0 and %d", UINT16_MAX);
    TRY(prepare_search(call, args, count > 3 ? args[3] : NULL, &s));
    TRY(search_from(call, &s, 0, &found));
    *out = captured_text(&s, (unsigned)group);
    return SDB_OK;
}

static sdb_status add_replacement(const struct call *call, const struct regexp_search *s,
                                  struct value with, struct grown *to)
{
    for (size_t at = 0; at < with.size; at++) {
        struct value piece = value_text(with.data + at, 1);

        if (with.data[at] == '\\') {
            const int c = ++at < with.size ? with.data[at] : 0;
            const unsigned group = ascii_is_digit(c) ? (unsigned)c - '0' : 0;

            if ((c != '\\' && c != '&' && !ascii_is_digit(c)) ||
                group > sdb__regex_group_count(s->regex))
                return FAIL_CALL(call, "a backslash in '%.*s' must be followed by a backslash or "
                                 "the number of a group of the pattern", TEXT_SHOWN(with));
            if (c != '\\') piece = captured_text(s, group);
        }
        TRY(sdb__grown_add(call, to, piece.data, piece.size));
    }
    return SDB_OK;
}

static sdb_status regexp_replace(SCALAR_PARAMS)
{
    struct regexp_search s = {.allows_global = true};
    struct grown result = {0};
    struct value with;
    size_t copied = 0, start, end;
    bool found, has_replaced = false;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args + 2, 1, &with));
    TRY(prepare_search(call, args, count > 3 ? args[3] : NULL, &s));
    for (size_t at = 0;;) {
        TRY(search_from(call, &s, at, &found));
        if (!sdb__regex_group(s.regex, 0, &start, &end)) break;
        /* An empty match right after another match does not count. */
        if (start >= copied && (!has_replaced || end > copied)) {
            TRY(sdb__grown_add(call, &result, s.subject.data + copied, start - copied));
            TRY(add_replacement(call, &s, with, &result));
            copied = end;
            has_replaced = true;
        }
        if (!s.is_global || end == s.subject.size || at == s.subject.size) break;
        at = end > at ? end : text_next_char(s.subject, at);
    }
    *out = s.subject;
    if (!has_replaced) return SDB_OK;
    TRY(sdb__grown_add(call, &result, s.subject.data + copied, s.subject.size - copied));
    *out = grown_as_text(&result);
    return SDB_OK;
}

const struct function sdb__functions_regexp[] = {
    {PURE_SCALAR("regexp_extract", 2, 4, regexp_extract, STRICT_TEXT), .drifts_from = 1},
    {PURE_SCALAR("regexp_full_match", 2, 3, regexp_full_match, STRICT_BOOLEAN), .drifts_from = 1},
    {PURE_SCALAR("regexp_like", 2, 3, sdb__regexp_matches, STRICT_BOOLEAN), .drifts_from = 1},
    {PURE_SCALAR("regexp_matches", 2, 3, sdb__regexp_matches, STRICT_BOOLEAN), .drifts_from = 1},
    {PURE_SCALAR("regexp_replace", 3, 4, regexp_replace, STRICT_TEXT), .drifts_from = 1},
    {.name = NULL},
};
