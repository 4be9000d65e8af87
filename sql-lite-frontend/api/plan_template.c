/* SPDX-License-Identifier: Apache-2.0 */
/* plan_template.c: see plan_template.h. */
#include "sql-lite-frontend/api/plan_template.h"

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

void sdb__template_new(struct sdb_stmt *stmt, struct literal_slot *slots)
{
    struct plan_template *t = NULL;

    assert(!stmt->template);
    if (slots) ASIDE(t = sdb__arena_alloc(&stmt->arena, sizeof *t));
    if (!t) return;
    assert(slots->at >= sizeof t->mark); /* the shortest statements have so much before one */
    *t = (struct plan_template){.mark_at = slots->at - (uint32_t)sizeof t->mark,
                                .size = (uint32_t)stmt->size,
                                .slots = slots,
                                .stmt = stmt,
                                .values = {.allocator = stmt->sql->allocator},
                                .has_semicolon = stmt->parse.last.size != 0};
    memcpy(&t->mark, stmt->text + t->mark_at, sizeof t->mark);
    stmt->template = t;
}

void sdb__template_done(struct plan_template *template)
{
    assert(!template->link);
    sdb__arena_done(&template->values);
}

uint64_t sdb__template_digest(const struct plan_template *template)
{
    const char *text = template->text ? template->text : template->stmt->text;
    uint64_t digest = 0;
    uint32_t from = 0;

    for (const struct literal_slot *slot = template->slots; slot; slot = slot->next) {
        if (!slot->takes_any) digest += 1 + 2U * slot->class + slot->is_negated;
        digest = sdb__digest(text + from, slot->at - from, digest);
        from = slot->at + slot->size;
    }
    return sdb__digest(text + from, template->size - from, digest);
}

/* Whether each slot has a literal, and a number is the one that the parser has read. */
static bool has_parsed_values(struct plan_template *t)
{
    for (const struct literal_slot *slot = t->slots; slot; slot = slot->next) {
        const char *at = t->text + slot->at;
        struct literal literal;
        struct value value;

        if (!sdb__literal_scan(at, at + slot->size, &literal)) return false;
        if (literal.class < LITERAL_TEXT &&
            (sdb__literal_decode(&literal, &t->values, &value) != SDB_OK ||
             sdb__value_compare(&value, &slot->value, ORDERED_BYTES) != 0))
            return false;
    }
    return true;
}

sdb_status sdb__template_seal(struct plan_template *template)
{
    char *text;

    if (template->text) return SDB_OK;
    assert(template->size == template->stmt->size);
    text = sdb__arena_alloc(&template->stmt->arena, template->size);
    if (!text) return SDB_NOMEM;
    template->text = memcpy(text, template->stmt->text, template->size);
    assert(has_parsed_values(template));
    return SDB_OK;
}

/* Advances *at past the bytes [from, to) of the template, if they come next. */
static bool take_bytes(const struct plan_template *t, uint32_t from, uint32_t to, const char **at,
                       const char *end)
{
    const size_t size = to - from;

    if ((size_t)(end - *at) < size || memcmp(*at, t->text + from, size) != 0) return false;
    *at += size;
    return true;
}

static sdb_status take_literal(struct plan_template *t, const struct literal_slot *slot,
                               const char **at, const char *end)
{
    struct literal literal;
    struct value value;

    if (!sdb__literal_scan(*at, end, &literal)) return SDB_END;
    if (!slot->takes_any && !MUTANT(literal_of_other_class_matches) &&
        (literal.class != slot->class || literal.is_negated != slot->is_negated))
        return SDB_END;
    TRY(sdb__literal_decode(&literal, &t->values, &value));
    if (value_is_bytes(&value) && value.size > t->stmt->sql->limits[SDB_LIMIT_VALUE_BYTES])
        return SDB_END;
    for (const struct literal_use *use = slot->uses; use; use = use->next) *use->value = value;
    *at += literal.token.size;
    return SDB_OK;
}

sdb_status sdb__template_match(struct plan_template *template, sdb_slice text, bool is_whole,
                               size_t *out_size)
{
    const char *start = text.data, *at = start, *end = start + text.size;
    uint32_t from = 0;

    assert(template->text && template->stmt->is_cached);
    sdb__arena_reset(&template->values);
    for (const struct literal_slot *slot = template->slots; slot; slot = slot->next) {
        if (!take_bytes(template, from, slot->at, &at, end)) return SDB_END;
        TRY(take_literal(template, slot, &at, end));
        from = slot->at + slot->size;
    }
    if (!take_bytes(template, from, template->size, &at, end) ||
        (!template->has_semicolon && (at != end || !is_whole)))
        return SDB_END;
    *out_size = (size_t)(at - start);
    return *out_size > template->stmt->sql->limits[SDB_LIMIT_SQL_BYTES] ? SDB_END : SDB_OK;
}
