/* SPDX-License-Identifier: Apache-2.0 */
/*
 * extended_words.c: contextual keywords, which only the second pass knows (extended.h).
 *
 * None of them is reserved. The parser is asked how far it would get with a phrase as a keyword,
 * and how far with its ordinary tokens, over the next few tokens. The better reading wins:
 *
 *     FROM t qualify rank() OVER …      the keyword: an alias cannot be followed by a name
 *     FROM t qualify WHERE …            an alias: the keyword needs an expression
 */
#include "engine/base/ascii.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/parse/grammar.h"
#include "sql-lite-frontend/parse/nested_syntax.h"

enum { PHRASE_TOKENS_MAX = 5, KEYWORD_LOOKAHEAD = 3 };

/* The first phrase that fits is taken. */
static const struct contextual_keyword {
    const char *phrase;
    int code;
} contextual_keywords[] = {
    {"::", TK_DOUBLE_COLON}, {"try_cast", TK_TRY_CAST}, {"at time zone", TK_AT_TIME_ZONE},
    {"timestamp with time zone", TK_TYPE_NAME}, {"timestamp without time zone", TK_TYPE_NAME},
    {"time with time zone", TK_TYPE_NAME}, {"time without time zone", TK_TYPE_NAME},
    {"double precision", TK_TYPE_NAME}, {"character varying", TK_TYPE_NAME},
    {"date", TK_TYPE_NAME}, {"time", TK_TYPE_NAME}, {"timestamp", TK_TYPE_NAME},
    {"timestamptz", TK_TYPE_NAME}, {"datetime", TK_TYPE_NAME}, {"decimal", TK_TYPE_NAME},
    {"numeric", TK_TYPE_NAME}, {"boolean", TK_TYPE_NAME}, {"bool", TK_TYPE_NAME},
    {"uuid", TK_TYPE_NAME}, {"json", TK_TYPE_NAME}, {"interval", TK_INTERVAL},
    {"millennium", TK_UNIT}, {"millennia", TK_UNIT}, {"century", TK_UNIT}, {"centuries", TK_UNIT},
    {"decade", TK_UNIT}, {"decades", TK_UNIT}, {"year", TK_UNIT}, {"years", TK_UNIT},
    {"quarter", TK_UNIT}, {"quarters", TK_UNIT}, {"month", TK_UNIT}, {"months", TK_UNIT},
    {"week", TK_UNIT}, {"weeks", TK_UNIT}, {"day", TK_UNIT}, {"days", TK_UNIT},
    {"hour", TK_UNIT}, {"hours", TK_UNIT}, {"minute", TK_UNIT}, {"minutes", TK_UNIT},
    {"second", TK_UNIT}, {"seconds", TK_UNIT}, {"millisecond", TK_UNIT}, {"milliseconds", TK_UNIT},
    {"microsecond", TK_UNIT}, {"microseconds", TK_UNIT},
    {"from", TK_ARGUMENT_FROM}, {"for", TK_ARGUMENT_FOR}, {"within group", TK_WITHIN_GROUP},
    {"trim ( both", TK_TRIM}, {"trim ( leading", TK_TRIM}, {"trim ( trailing", TK_TRIM},
    {"from", TK_LEADING_FROM}, {"(", TK_QUERY_LP}, {"lateral", TK_LATERAL_CALL},
    {"offset", TK_LEADING_OFFSET}, {"limit all", TK_LIMIT_ALL}, {"fetch first", TK_FETCH},
    {"fetch next", TK_FETCH}, {"row only", TK_ROWS_ONLY}, {"rows only", TK_ROWS_ONLY},
    {"ilike", TK_LIKE_KW}, {"any", TK_ANY}, {"some", TK_ANY}, {"all", TK_ANY},
    {"distinct on", TK_DISTINCT_ON}, {"qualify", TK_QUALIFY}, {"all", TK_ALL_COLUMNS},
    {"exclude", TK_STAR_EXCLUDE}, {"replace", TK_STAR_REPLACE}, {"rename", TK_STAR_RENAME},
    {"grouping sets", TK_GROUPING_SETS}, {"( )", TK_EMPTY_SET}, {"(", TK_ALIASES_LP},
    {"asof", TK_ASOF}, {"semi", TK_SEMI_OR_ANTI}, {"anti", TK_SEMI_OR_ANTI},
    {"describe", TK_DESCRIBE}, {"summarize", TK_SUMMARIZE}, {"show tables", TK_SHOW_TABLES},
    {"& & &", TK_SPATIAL_OPERATOR}, {"~ =", TK_SPATIAL_OPERATOR},
    {"< ->", TK_SPATIAL_OPERATOR}, {"& &", TK_SPATIAL_OPERATOR}, {"st_asmvt (", TK_ROW_CALL},
    {"copy", TK_COPY}, {"create or replace", TK_CREATE},
    {"<= >", TK_SPATIAL_OPERATOR}, {"< # >", TK_SPATIAL_OPERATOR},
    {"gist_geometry_ops_nd )", TK_OPERATOR_CLASS_RP}, {"bit_hamming_ops )", TK_OPERATOR_CLASS_RP},
    {"vector_l2_ops )", TK_OPERATOR_CLASS_RP}, {"halfvec_l2_ops )", TK_OPERATOR_CLASS_RP},
    {"vector_ip_ops )", TK_OPERATOR_CLASS_RP}, {"halfvec_ip_ops )", TK_OPERATOR_CLASS_RP},
    {"vector_cosine_ops )", TK_OPERATOR_CLASS_RP}, {"halfvec_cosine_ops )", TK_OPERATOR_CLASS_RP},
    {"by name", TK_BY_NAME}, {"pivot", TK_PIVOT}, {"pivot", TK_PIVOT_CLAUSE},
    {"unpivot include nulls", TK_UNPIVOT_WITH_NULLS}, {"unpivot exclude nulls", TK_UNPIVOT_CLAUSE},
    {"unpivot", TK_UNPIVOT}, {"unpivot", TK_UNPIVOT_CLAUSE}, {"into name", TK_INTO_NAME},
    {"default", TK_DEFAULT_VALUE}, {"truncate table", TK_TRUNCATE}, {"truncate", TK_TRUNCATE},
    {"merge into", TK_MERGE_INTO}, {"when matched", TK_WHEN_BOTH},
    {"when not matched by source", TK_WHEN_TARGET_ONLY},
    {"when not matched by target", TK_WHEN_SOURCE_ONLY}, {"when not matched", TK_WHEN_SOURCE_ONLY},
    {"type", TK_COLUMN_TYPE}, {"set data type", TK_COLUMN_TYPE},
    {"if not exists", TK_IF_ABSENT}, {"if exists", TK_IF_PRESENT},
    {"refresh materialized view", TK_REFRESH_VIEW}, {"refresh on demand", TK_ON_DEMAND},
    {"set dialect standard", TK_SET_DIALECT}, {"database", TK_ALTERED_DATABASE},
    {"dry run", TK_DRY_RUN}, {"force", TK_FORCE},
};

enum { CONTEXTUAL_COUNT = sizeof contextual_keywords / sizeof *contextual_keywords };

int sdb__token_next(const char **at, const char *end, struct token *out)
{
    int code;

    do {
        out->text = *at;
        code = sdb__token_read(*at, end, &out->size);
        if (out->size > (size_t)(end - *at)) out->size = (uint32_t)(end - *at);
        *at += out->size;
    } while (code == TOKEN_BLANK);
    return code;
}

const char *sdb__phrase_match(const char *at, const char *end, const char *phrase)
{
    while (*phrase) {
        const size_t size = strcspn(phrase, " ");
        struct token token;

        (void)sdb__token_next(&at, end, &token);
        if (token.size != size || ascii_ncasecmp(token.text, phrase, size) != 0) return NULL;
        phrase += size + (phrase[size] == ' ');
    }
    return at;
}

bool sdb__name_is_literal_type(const char *name)
{
    for (unsigned i = 0; i < CONTEXTUAL_COUNT; i++) {
        const struct contextual_keyword *k = &contextual_keywords[i];

        if (sdb__name_compare(name, k->phrase) == 0)
            return k->code == TK_TYPE_NAME || k->code == TK_INTERVAL;
    }
    return false;
}

bool sdb__name_is_pivot(const char *name)
{
    return sdb__name_compare(name, "pivot") == 0 || sdb__name_compare(name, "unpivot") == 0;
}

const char *sdb__operator_function(struct token symbol)
{
    static const char *const functions[][2] = {
        {"< ->", "<->"}, {"~ =", "~="}, {"& & &", "&&&"}, {"<= >", "cosine_distance"},
        {"< # >", "vector_negative_inner_product"}};

    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        if (sdb__phrase_match(symbol.text, symbol.text + symbol.size, functions[i][0]))
            return functions[i][1];
    return "&&";
}

enum join_match sdb__join_match_of(struct token word)
{
    if (word.size != 4) return JOIN_MATCHES_ALL;
    if (ascii_ncasecmp(word.text, "asof", 4) == 0) return JOIN_ASOF;
    if (ascii_ncasecmp(word.text, "semi", 4) == 0) return JOIN_SEMI;
    return ascii_ncasecmp(word.text, "anti", 4) == 0 ? JOIN_ANTI : JOIN_MATCHES_ALL;
}

static bool continues_join(enum join_match match, int code)
{
    return code == TK_JOIN || (match == JOIN_ASOF && (code == TK_LEFT || code == TK_INNER ||
                                                      code == TK_RIGHT || code == TK_FULL));
}

struct join_words sdb__extended_join_words(const struct parse *p)
{
    struct join_words words = {0, 0};
    struct token token, word = {0};
    const char *at = p->text;
    int code, last = 0, before_last = 0;

    while ((code = sdb__token_next(&at, p->end, &token)) != TOKEN_END) {
        const bool has_quotes = word.size > 2 && strchr("\"'`[", *word.text);
        const enum join_match match =
            sdb__join_match_of(has_quotes ? (struct token){word.text + 1, word.size - 2} : word);

        if (p->in_trigger ? code == TK_END && last == TK_SEMI : code == TK_SEMI) break;
        if (code == TOKEN_WRONG && !sdb__phrase_match(token.text, p->end, "::")) break;
        if (match && code == TK_DOT) words.qualifiers |= 1U << match;
        if (match && !has_quotes && before_last != TK_AS && continues_join(match, code))
            words.before_join |= 1U << match;
        word = token;
        before_last = last;
        last = code;
    }
    return words;
}

static int lookahead_code(const struct parse *p, const char **at)
{
    struct token token;
    const int code = sdb__token_next(at, p->end, &token);
    const int bracket = sdb__bracket_code(p, token);

    if (bracket) *at = token.text + 1;
    if (bracket) return bracket;
    return code == TK_SEMI && !p->in_trigger ? TOKEN_END : code;
}

/* Whether a set operator follows the parenthesis that closes the one before `at`. */
static bool encloses_compound_arm(const struct parse *p, const char *at)
{
    int code;

    for (int depth = 1; depth; depth += (code == TK_LP) - (code == TK_RP)) {
        code = lookahead_code(p, &at);
        if (code == TOKEN_END || (code == TOKEN_WRONG && at[-1] != ':')) return false;
    }
    code = lookahead_code(p, &at);
    return code == TK_UNION || code == TK_EXCEPT || code == TK_INTERSECT;
}

/* Whether `wanted` follows `at` within `level` parentheses, before those close. */
static bool token_follows(const struct parse *p, const char *at, int wanted, int level)
{
    for (int depth = 0, code; (code = lookahead_code(p, &at)) != TOKEN_END;) {
        depth += (code == TK_LP) - (code == TK_RP);
        if (depth < level) return false;
        if (code == wanted && depth == level) return true;
    }
    return false;
}

/* Whether the phrase from p->last to `end` reads better as `keyword` than as ordinary tokens. */
static bool reads_as_keyword(const struct parse *p, const void *engine, int keyword,
                             const char *end)
{
    int codes[PHRASE_TOKENS_MAX + KEYWORD_LOOKAHEAD];
    const char *at = p->last.text;
    unsigned length = 0, plain_reach, keyword_reach;

    if (!sdb__grammar_accepts(engine, &keyword, 1)) return false;
    /* Otherwise they are a function, or an alias with a list of columns. */
    if (keyword == TK_PIVOT || keyword == TK_UNPIVOT) {
        if (!token_follows(p, end, TK_ON, 0)) return false;
    } else if (keyword == TK_PIVOT_CLAUSE || keyword == TK_UNPIVOT_CLAUSE) {
        return token_follows(p, end, TK_IN, 1);
    }
    do {
        codes[length++] = lookahead_code(p, &at);
    } while (at < end && length < PHRASE_TOKENS_MAX);
    for (unsigned i = 0; i < KEYWORD_LOOKAHEAD; i++) codes[length + i] = lookahead_code(p, &at);
    plain_reach = sdb__grammar_accepts(engine, codes, length + KEYWORD_LOOKAHEAD);
    codes[length - 1] = keyword;
    keyword_reach =
        length - 1 + sdb__grammar_accepts(engine, &codes[length - 1], 1 + KEYWORD_LOOKAHEAD);
    if (keyword_reach != plain_reach) return keyword_reach > plain_reach;
    if (keyword == TK_QUERY_LP) return encloses_compound_arm(p, end);
    if (keyword == TK_ALIASES_LP || p->join_aliases >> sdb__join_match_of(p->last) & 1)
        return false;
    /* If neither reading accepts the next token, that may be a keyword itself: date::text. */
    return keyword_reach > length;
}

int sdb__extended_keyword(struct parse *p, const void *engine, int code)
{
    const int initial = p->last.size ? *p->last.text | 0x20 : 0;

    for (unsigned i = 0; i < CONTEXTUAL_COUNT; i++) {
        const struct contextual_keyword *k = &contextual_keywords[i];
        const char *end =
            *k->phrase == initial ? sdb__phrase_match(p->last.text, p->end, k->phrase) : NULL;

        if (!end || !reads_as_keyword(p, engine, k->code, end)) continue;
        p->at = end;
        p->last.size = (uint32_t)(end - p->last.text);
        p->replaces |= k->code == TK_CREATE;
        return k->code;
    }
    if (code == TK_ID && sdb__phrase_match(p->at, p->end, "using") &&
        sdb__grammar_accepts(engine, &(const int){TK_ALIAS_BEFORE_USING}, 1))
        return TK_ALIAS_BEFORE_USING;
    return code;
}
