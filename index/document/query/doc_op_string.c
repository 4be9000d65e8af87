/* SPDX-License-Identifier: Apache-2.0 */
/* doc_op_string.c: string operators. As in MongoDB, case conversion knows only ASCII. */
#include "engine/base/ascii.h"
#include "index/document/query/doc_expr.h"

enum { IN_BYTES, IN_CHARACTERS };

static bool all_strings(const struct doc_call *call, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (call->expr->args[i] && !doc_is_string(call->args[i])) {
            sdb__doc_wrong_type(call, "a string", call->args[i]);
            return false;
        }
    return true;
}

/* Some operators take null as "", and a number or date as its text. */
static sdb_slice coerce(const struct doc_call *call, unsigned i)
{
    doc_ref v = call->args[i];

    if (doc_is_number(v) || doc_type(v) == DOC_DATE) v = sdb__doc_to_string(call->env, v);
    if (doc_is_string(v) || doc_type(v) == DOC_SYMBOL) return doc_payload(v);
    if (!doc_is_nullish(v)) sdb__doc_wrong_type(call, "a string", v);
    return slice_of("");
}

static sdb_slice between(sdb_slice text, size_t start, size_t end)
{
    return (sdb_slice){(const char *)text.data + start, end - start};
}

static bool is_inside_character(sdb_slice text, size_t offset)
{
    return offset < text.size && (((const uint8_t *)text.data)[offset] & 0xc0) == 0x80;
}

/* The offset `count` bytes or characters after `offset`, or the end. */
static size_t advance(sdb_slice text, size_t offset, size_t count, int unit)
{
    if (unit == IN_BYTES) return count < text.size - offset ? offset + count : text.size;
    for (; count && offset < text.size; count--)
        for (offset++; is_inside_character(text, offset);) offset++;
    return offset;
}

static int64_t length_of(sdb_slice text, int unit)
{
    int64_t length = 0;

    for (size_t i = 0; i < text.size; i++)
        length += unit == IN_BYTES || !is_inside_character(text, i);
    return length;
}

/* The offset of `needle` at or after `start`, or SIZE_MAX. */
static size_t find(sdb_slice text, size_t start, sdb_slice needle)
{
    const char *found = start > text.size ? NULL : memmem((const char *)text.data + start,
                                                          text.size - start, needle.data,
                                                          needle.size);

    return found ? (size_t)(found - (const char *)text.data) : SIZE_MAX;
}

static doc_ref run_concat(const struct doc_call *call)
{
    struct doc_builder b = doc_env_builder(call->env);

    if (!all_strings(call, call->count)) return NULL;
    sdb__doc_open(&b, TAG_STRING);
    for (unsigned i = 0; i < call->count; i++)
        doc_append(&b, doc_payload(call->args[i]).data, doc_payload(call->args[i]).size);
    return doc_env_close(call->env, &b);
}

static doc_ref with_case(const struct doc_call *call, unsigned arg, bool is_upper)
{
    const sdb_slice text = coerce(call, arg);
    const uint8_t *bytes = text.data;
    struct doc_builder b = doc_env_builder(call->env);

    sdb__doc_open(&b, TAG_STRING);
    for (size_t i = 0; i < text.size; i++)
        doc_append_byte(&b, (unsigned)(is_upper ? ascii_to_upper(bytes[i])
                                                : ascii_to_lower(bytes[i])));
    return doc_env_close(call->env, &b);
}

static doc_ref run_case(const struct doc_call *call)
{
    return with_case(call, 0, call->variant);
}

static doc_ref run_compare(const struct doc_call *call)
{
    const int order = sdb__doc_compare(with_case(call, 0, true), with_case(call, 1, true));

    return sdb__doc_return_integer(call, (order > 0) - (order < 0));
}

static doc_ref run_length(const struct doc_call *call)
{
    if (!all_strings(call, 1)) return NULL;
    return sdb__doc_return_integer(call, length_of(doc_payload(call->args[0]), call->variant));
}

static doc_ref run_substring(const struct doc_call *call)
{
    const sdb_slice text = coerce(call, 0);
    int64_t offset = 0, count = 0;
    size_t start, end;

    if (!sdb__doc_integer_arg(call, 1, 0, &offset) ||
        !sdb__doc_integer_arg(call, 2, call->variant == IN_BYTES ? INT32_MIN : 0, &count))
        return NULL;
    if (call->variant == IN_CHARACTERS && doc_is_string(call->args[0]) &&
        sdb__doc_view_is_indexed(call->views[0]) && call->views[0]->value == call->args[0]) {
        const uint8_t *first = sdb__doc_view_element(call->views[0], (size_t)offset, call->env);

        start = first ? (size_t)(first - (const uint8_t *)text.data) : text.size;
    } else {
        start = advance(text, 0, (size_t)offset, call->variant);
    }
    end = advance(text, start, (size_t)count, call->variant); /* a negative count is all */
    if (is_inside_character(text, start) || is_inside_character(text, end))
        return EVAL_FAIL(call->env, "%s would split a UTF-8 character; use $substrCP", call->name);
    return sdb__doc_return_string(call, between(text, start, end));
}

static doc_ref run_index_of(const struct doc_call *call)
{
    const int unit = call->variant;
    int64_t start = 0, end = INT32_MAX;
    sdb_slice text;
    size_t found;

    if (!all_strings(call, 2) || !sdb__doc_integer_arg(call, 2, 0, &start) ||
        !sdb__doc_integer_arg(call, 3, 0, &end))
        return NULL;
    text = doc_payload(call->args[0]);
    text.size = advance(text, 0, (size_t)end, unit);
    found = find(text, advance(text, 0, (size_t)start, unit), doc_payload(call->args[1]));
    if (found == SIZE_MAX || start > length_of(text, unit))
        return sdb__doc_return_integer(call, -1);
    return sdb__doc_return_integer(call, length_of(between(text, 0, found), unit));
}

static doc_ref run_split(const struct doc_call *call)
{
    const sdb_slice text = doc_payload(call->args[0]), separator = doc_payload(call->args[1]);
    struct doc_builder b = doc_env_builder(call->env);
    size_t start = 0;

    if (!all_strings(call, 2)) return NULL;
    if (!separator.size) return EVAL_FAIL(call->env, "the separator of $split must not be empty");
    sdb__doc_open(&b, TAG_ARRAY);
    for (size_t end; (end = find(text, start, separator)) != SIZE_MAX; start = end + separator.size)
        sdb__doc_add_string(&b, between(text, start, end));
    sdb__doc_add_string(&b, between(text, start, text.size));
    return doc_env_close(call->env, &b);
}

enum { TRIM_LEFT = 1, TRIM_RIGHT = 2 };

static doc_ref run_trim(const struct doc_call *call)
{
    static const char spaces[] = "\0 \t\n\v\f\r\u00a0\u1680\u2000\u2001\u2002\u2003\u2004\u2005"
                                 "\u2006\u2007\u2008\u2009\u200a";
    const sdb_slice text = doc_payload(call->args[0]);
    const sdb_slice set = call->args[1] ? doc_payload(call->args[1])
                                        : (sdb_slice){spaces, sizeof spaces - 1};
    size_t start = 0, end = text.size;

    if (!all_strings(call, 2)) return NULL;
    while (call->variant & TRIM_LEFT && start < end && doc_env_step(call->env)) {
        const size_t next = advance(text, start, 1, IN_CHARACTERS);

        if (find(set, 0, between(text, start, next)) == SIZE_MAX) break;
        start = next;
    }
    while (call->variant & TRIM_RIGHT && start < end && doc_env_step(call->env)) {
        size_t last = end - 1;

        while (last > start && is_inside_character(text, last)) last--;
        if (find(set, 0, between(text, last, end)) == SIZE_MAX) break;
        end = last;
    }
    return sdb__doc_return_string(call, between(text, start, end));
}

/* The variant is true to replace all occurrences. */
static doc_ref run_replace(const struct doc_call *call)
{
    const sdb_slice text = doc_payload(call->args[0]), old = doc_payload(call->args[1]);
    const sdb_slice replacement = doc_payload(call->args[2]);
    struct doc_builder b = doc_env_builder(call->env);
    size_t copied = 0, at;

    if (!all_strings(call, 3)) return NULL;
    sdb__doc_open(&b, TAG_STRING);
    for (size_t from = 0; b.status == SDB_OK && (at = find(text, from, old)) != SIZE_MAX;) {
        doc_append(&b, (const char *)text.data + copied, at - copied);
        doc_append(&b, replacement.data, replacement.size);
        copied = at + old.size;
        if (!call->variant || at == text.size) break;
        from = old.size ? copied : advance(text, at, 1, IN_CHARACTERS);
    }
    doc_append(&b, (const char *)text.data + copied, text.size - copied);
    return doc_env_close(call->env, &b);
}

/* ---- regular expressions ------------------------------------------------------------------ */

enum { REGEX_TEST, REGEX_FIND, REGEX_FIND_ALL };

/* A constant pattern is compiled once. */
static sdb_status compile_regex(struct doc_program *p, struct doc_expr *x, doc_ref spec)
{
    struct regex *regex;

    TRY(sdb__doc_expr_args(p, x, spec));
    if (x->args[1]->form != FORM_LITERAL || doc_is_nullish(x->args[1]->literal) ||
        (x->args[2] && (x->args[2]->form != FORM_LITERAL || doc_is_nullish(x->args[2]->literal))))
        return SDB_OK;
    TRY(sdb__doc_regex(p, x->args[1]->literal, x->args[2] ? x->args[2]->literal : NULL, &regex));
    x->compiled = regex;
    return SDB_OK;
}

static void add_match(struct doc_builder *b, const struct regex *regex, sdb_slice text,
                      sdb_slice match, int64_t index)
{
    const size_t object = sdb__doc_open(b, TAG_OBJECT);
    size_t captures, start, end;

    doc_add_key(b, "match");
    sdb__doc_add_string(b, match);
    doc_add_key(b, "idx");
    sdb__doc_add_number(b, index);
    doc_add_key(b, "captures");
    captures = sdb__doc_open(b, TAG_ARRAY);
    for (unsigned group = 1; group <= sdb__regex_group_count(regex); group++) {
        if (sdb__regex_group(regex, group, &start, &end))
            sdb__doc_add_string(b, between(text, start, end));
        else
            sdb__doc_add(b, sdb__doc_null);
    }
    sdb__doc_close(b, captures);
    sdb__doc_close(b, object);
}

static doc_ref search(const struct doc_call *call, struct regex *regex, sdb_slice text)
{
    struct doc_builder b = doc_env_builder(call->env);
    size_t from = 0, counted = 0, start, end;
    int64_t index = 0;
    bool is_found = false;

    if (call->variant == REGEX_FIND_ALL) sdb__doc_open(&b, TAG_ARRAY);
    do {
        is_found = sdb__doc_search_regex(call->env, regex, text, from);
        if (call->env->status != SDB_OK) return NULL;
        if (call->variant == REGEX_TEST) return doc_of_bool(is_found);
        if (!is_found || !sdb__regex_group(regex, 0, &start, &end) || start < counted) break;
        index += length_of(between(text, counted, start), IN_CHARACTERS);
        counted = start;
        add_match(&b, regex, text, between(text, start, end), index);
        from = end > start && end > from ? end : advance(text, end, 1, IN_CHARACTERS);
    } while (call->variant == REGEX_FIND_ALL && from < text.size && b.status == SDB_OK);
    if (call->variant == REGEX_FIND_ALL) return doc_env_close(call->env, &b);
    return is_found ? doc_env_finish(call->env, &b) : sdb__doc_null;
}

static doc_ref run_regex(const struct doc_call *call)
{
    struct doc_program own = {.arena.allocator = call->env->arena->allocator};
    struct regex *regex = call->expr->compiled;
    const doc_ref options = doc_is_nullish(call->args[2]) ? NULL : call->args[2];
    doc_ref result = NULL;

    if (doc_is_nullish(call->args[0]) || doc_is_nullish(call->args[1]))
        return call->variant == REGEX_TEST   ? sdb__doc_false
               : call->variant == REGEX_FIND ? sdb__doc_null : sdb__doc_empty_array;
    if (!all_strings(call, 1)) return NULL;
    if (!regex) sdb__doc_fail(call->env, sdb__doc_regex(&own, call->args[1], options, &regex));
    if (regex) result = search(call, regex, doc_payload(call->args[0]));
    sdb__doc_program_done(&own);
    return result;
}

const struct doc_operator sdb__doc_ops_string[] = {
    {"$concat", run_concat, 0, ANY_COUNT, .flags = NULL_IF_ANY},
    {"$toLower", run_case, 1, 1, .variant = false},
    {"$toUpper", run_case, 1, 1, .variant = true},
    {"$strcasecmp", run_compare, 2, 2, .flags = 0},
    {"$strLenBytes", run_length, 1, 1, .variant = IN_BYTES},
    {"$strLenCP", run_length, 1, 1, .variant = IN_CHARACTERS},
    {"$substr", run_substring, 3, 3, .variant = IN_BYTES},
    {"$substrBytes", run_substring, 3, 3, .variant = IN_BYTES},
    {"$substrCP", run_substring, 3, 3, .variant = IN_CHARACTERS},
    {"$indexOfBytes", run_index_of, 2, 4, NULL_IF_FIRST, .variant = IN_BYTES},
    {"$indexOfCP", run_index_of, 2, 4, NULL_IF_FIRST, .variant = IN_CHARACTERS},
    {"$split", run_split, 2, 2, .flags = NULL_IF_ANY},
    {"$trim", run_trim, 1, 2, NULL_IF_ANY, TRIM_LEFT | TRIM_RIGHT, .names = "input chars"},
    {"$ltrim", run_trim, 1, 2, NULL_IF_ANY, TRIM_LEFT, .names = "input chars"},
    {"$rtrim", run_trim, 1, 2, NULL_IF_ANY, TRIM_RIGHT, .names = "input chars"},
    {"$replaceOne", run_replace, 3, 3, NULL_IF_ANY, false, .names = "input find replacement"},
    {"$replaceAll", run_replace, 3, 3, NULL_IF_ANY, true, .names = "input find replacement"},
    {"$regexMatch", run_regex, 2, 3, 0, REGEX_TEST, "input regex options", compile_regex},
    {"$regexFind", run_regex, 2, 3, 0, REGEX_FIND, "input regex options", compile_regex},
    {"$regexFindAll", run_regex, 2, 3, 0, REGEX_FIND_ALL, "input regex options", compile_regex},
    {.name = NULL}};
