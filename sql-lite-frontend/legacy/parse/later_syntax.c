/* SPDX-License-Identifier: Apache-2.0 */
/*
 * later_syntax.c: see later_syntax.h.
 *
 * The newer keywords are contextual, so only the parser knows whether a word is one.
 */
#include "sql-lite-frontend/legacy/parse/later_syntax.h"

#include "engine/base/mem.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/parse/grammar.h"

static bool is_phrase(const struct parse *p, const char *phrase)
{
    return sdb__phrase_match(p->last.text, p->last.text + p->last.size, phrase) != NULL;
}

static bool is_later_token(const struct later_syntax *watch, const struct parse *p, int code)
{
    if (p->in_trigger && watch->previous[0] == TK_USING && code != TK_LP) return true; /* DELETE */
    switch (code) {
    case TK_ALIAS_BEFORE_USING:
    case TK_ARRAY:
    case TK_BY_NAME:
    case TK_DEFAULT_VALUE:
    case TK_FIELD_NAME:
    case TK_LAMBDA:
    case TK_LBRACE:
    case TK_MERGE_INTO:
    case TK_NESTED_TYPE:
    case TK_PIVOT:
    case TK_PIVOT_CLAUSE:
    case TK_TRUNCATE:
    case TK_UNPIVOT:
    case TK_UNPIVOT_CLAUSE:
    case TK_UNPIVOT_WITH_NULLS: return true;
    case TK_DOUBLE_COLON: return watch->previous[1] == TK_DEFAULT && watch->previous[0] != TK_LP;
    case TK_SPATIAL_OPERATOR: return is_phrase(p, "<= >") || is_phrase(p, "< # >");
    case TK_OPERATOR_CLASS_RP: return !is_phrase(p, "gist_geometry_ops_nd");
    default: return false;
    }
}

void sdb__later_syntax_note(struct later_syntax *watch, const struct parse *p, int code)
{
    watch->is_found |= is_later_token(watch, p, code);
    watch->previous[1] = watch->previous[0];
    watch->previous[0] = code;
}

sdb_status sdb__has_later_syntax(const char *text, bool *out_has)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    struct later_syntax watch = {0};
    struct parse p;

    parse_init(&p, &arena, text);
    p.end = text + strlen(text);
    p.most_bytes = UINT32_MAX;
    sdb__grammar_watch(&p, &watch);
    *out_has = p.status == SDB_OK && p.statement && p.statement->definition &&
               (watch.is_found || p.statement->definition->is_unchecked);
    sdb__arena_done(&arena);
    return p.status == SDB_NOMEM ? SDB_NOMEM : SDB_OK;
}
