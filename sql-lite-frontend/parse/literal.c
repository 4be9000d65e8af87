/* SPDX-License-Identifier: Apache-2.0 */
/* literal.c: see literal.h. */
#include "sql-lite-frontend/parse/literal.h"

#include <assert.h>

#include "engine/base/ascii.h"
#include "engine/text/hex.h"
#include "sql-lite-frontend/parse/grammar.h"

enum { INTEGER_SIZE_MAX = 18, DECIMAL_SIZE_MAX = 15 };

static bool classify_number(struct token digits, int code, struct literal *out)
{
    bool has_exponent = false;

    for (uint32_t i = 0; i < digits.size; i++) {
        if (digits.text[i] <= '9') continue;
        if (code == TK_INTEGER || digits.text[i] == '_') return false;
        has_exponent = true;
    }
    if (code == TK_INTEGER)
        out->class = digits.size <= INTEGER_SIZE_MAX ? LITERAL_INTEGER : LITERAL_NUMBER;
    else
        out->class = digits.size <= DECIMAL_SIZE_MAX && !has_exponent ? LITERAL_DECIMAL
                                                                      : LITERAL_NUMBER;
    return true;
}

bool sdb__literal_scan(const char *at, const char *end, struct literal *out)
{
    const bool is_negated = at < end && *at == '-';
    struct token token = {at + is_negated, 0};
    const int code = sdb__token_read(token.text, end, &token.size);

    out->token = (struct token){at, token.size + is_negated};
    out->is_negated = is_negated;
    if (code == TK_INTEGER || code == TK_FLOAT) return classify_number(token, code, out);
    out->class = code == TK_STRING ? LITERAL_TEXT : code == TK_BLOB ? LITERAL_BLOB : LITERAL_NULL;
    return !is_negated && (code == TK_STRING || code == TK_BLOB || code == TK_NULL);
}

static sdb_status decode_blob(struct token token, struct arena *arena, struct value *out)
{
    const size_t digits = token.size - sizeof "x''" + 1;
    char *data = sdb__arena_alloc(arena, digits / 2 + 1);

    if (!data) return SDB_NOMEM;
    if (2 * hex_decode(token.text + 2, digits, data) != digits) return SDB_END;
    data[digits / 2] = '\0';
    *out = value_blob(data, digits / 2);
    return SDB_OK;
}

sdb_status sdb__literal_decode(const struct literal *literal, struct arena *arena,
                               struct value *out)
{
    const struct token token = literal->token;
    char *text;

    switch (literal->class) {
    case LITERAL_NULL: *out = value_null(); return SDB_OK;
    case LITERAL_BLOB: return decode_blob(token, arena, out);
    case LITERAL_TEXT:
        text = sdb__arena_alloc(arena, token.size);
        if (!text) return SDB_NOMEM;
        *out = value_text(text, sdb__token_unquote(token, text));
        return SDB_OK;
    default:
        (void)sdb__numeral_read(token.text, token.size, out);
        assert(literal->class != LITERAL_INTEGER || out->type == VALUE_INT);
        return SDB_OK;
    }
}
