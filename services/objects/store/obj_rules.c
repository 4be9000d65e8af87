/* SPDX-License-Identifier: Apache-2.0 */
/* obj_rules.c: lifecycle rules. Expiry wins over a transition, and a later transition wins. */
#include "services/objects/store/obj_rules.h"

#include "engine/text/json_fields.h"

#define NEVER UINT64_MAX

enum { MAX_RULES = 1000 };

struct obj_rule {
    const char *prefix, *tags;
    uint64_t min_size, max_size, keep_noncurrent;
    struct obj_deadline expiry, noncurrent_expiry, upload_expiry;
    bool is_enabled, expires_markers;
    const struct obj_transition *transitions, *noncurrent_transitions;
    const struct obj_rule *next;
};

static sdb_status parse_transition(struct arena *arena, struct json object,
                                   struct obj_transition *out)
{
    enum { AFTER, AT, STORAGE, LABEL, COUNT };
    struct json_field fields[COUNT] = {{.name = "after_ms"}, {.name = "at_ms"}, {.name = "storage"},
                                       {.name = "label"}};
    const char *storage = NULL;

    *out = (struct obj_transition){{NEVER, NEVER}, .label = ""};
    TRY(sdb__fields_find(object, fields, COUNT));
    if (!fields[AFTER].value.from == !fields[AT].value.from)
        return FAIL(SDB_INVALID, "a transition needs either after_ms or at_ms");
    TRY(sdb__field_number(&fields[AFTER], 0, INT64_MAX, &out->deadline.after_ms));
    TRY(sdb__field_number(&fields[AT], 0, INT64_MAX, &out->deadline.at_ms));
    TRY(sdb__field_text(&fields[STORAGE], arena, &storage));
    TRY(sdb__field_text(&fields[LABEL], arena, &out->label));
    return *out->label && !storage ? SDB_OK : sdb_storage_class_parse(storage, &out->storage);
}

static sdb_status parse_transitions(struct arena *arena, const struct json_field *field,
                                    const struct obj_transition **list)
{
    if (!field->value.from) return SDB_OK;
    if (*field->value.from != '[') return FAIL(SDB_INVALID, "%s must be an array", field->name);
    for (struct json_steps item = {.of = field->value}; sdb__json_next(&item);) {
        struct obj_transition *transition = sdb__arena_alloc(arena, sizeof *transition);

        if (!transition) return SDB_NOMEM;
        TRY(parse_transition(arena, item.value, transition));
        transition->next = *list;
        *list = transition;
    }
    return SDB_OK;
}

static sdb_status parse_rule(struct arena *arena, struct json object, struct obj_rule *rule)
{
    enum { ID, ENABLED, PREFIX, TAGS, MARKERS, TRANSITIONS, NONCURRENT, FIRST_NUMBER };
    struct json_field fields[] = {
        {.name = "id"}, {.name = "enabled"}, {.name = "prefix"}, {.name = "tags"},
        {.name = "expire_delete_markers"}, {.name = "transitions"},
        {.name = "noncurrent_transitions"}, {.name = "min_size"}, {.name = "max_size"},
        {.name = "keep_noncurrent"}, {.name = "expire_after_ms"}, {.name = "expire_at_ms"},
        {.name = "noncurrent_expire_after_ms"}, {.name = "abort_uploads_after_ms"}};
    uint64_t *const numbers[] = {&rule->min_size, &rule->max_size, &rule->keep_noncurrent,
                                 &rule->expiry.after_ms, &rule->expiry.at_ms,
                                 &rule->noncurrent_expiry.after_ms, &rule->upload_expiry.after_ms};
    const char *id;

    *rule = (struct obj_rule){"", "", .max_size = UINT64_MAX, .is_enabled = true};
    rule->expiry = rule->noncurrent_expiry = rule->upload_expiry =
        (struct obj_deadline){NEVER, NEVER};
    TRY(sdb__fields_find(object, fields, sizeof fields / sizeof *fields));
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        TRY(sdb__field_number(&fields[FIRST_NUMBER + i], 0, INT64_MAX, numbers[i]));
    TRY(sdb__field_text(&fields[ID], arena, &id));
    TRY(sdb__field_flag(&fields[ENABLED], &rule->is_enabled));
    TRY(sdb__field_text(&fields[PREFIX], arena, &rule->prefix));
    TRY(sdb__field_text(&fields[TAGS], arena, &rule->tags));
    TRY(sdb__field_flag(&fields[MARKERS], &rule->expires_markers));
    TRY(parse_transitions(arena, &fields[TRANSITIONS], &rule->transitions));
    return parse_transitions(arena, &fields[NONCURRENT], &rule->noncurrent_transitions);
}

sdb_status sdb__obj_parse_rules(struct arena *arena, sdb_slice json,
                                const struct obj_rule **out_rules)
{
    struct json_steps item = {0};

    *out_rules = NULL;
    if (!json.size) return SDB_OK;
    TRY(sdb__fields_parse(json.data, json.size, &item.of));
    if (*item.of.from != '[') return FAIL(SDB_INVALID, "lifecycle must be an array of rules");
    for (int number = 1; sdb__json_next(&item); number++) {
        struct obj_rule *rule = sdb__arena_alloc(arena, sizeof *rule);
        sdb_status status;

        if (!rule) return SDB_NOMEM;
        if (number > MAX_RULES) return FAIL(SDB_LIMIT, "lifecycle has at most %d rules", MAX_RULES);
        status = parse_rule(arena, item.value, rule);
        if (status != SDB_OK) return sdb__status_add(status, "lifecycle rule %d", number);
        rule->next = *out_rules;
        if (rule->is_enabled) *out_rules = rule;
    }
    return SDB_OK;
}

sdb_status sdb__obj_check_lifecycle(struct arena *arena, sdb_slice json)
{
    const struct obj_rule *rules;

    return sdb__obj_parse_rules(arena, json, &rules);
}

/* ---- evaluation --------------------------------------------------------------------------- */

static const char *next_tag(const char *tags)
{
    tags += strcspn(tags, "&");
    return *tags ? tags + 1 : tags;
}

static bool has_tag(const char *tags, const char *wanted)
{
    for (; *tags; tags = next_tag(tags))
        if (!compare_bytes(tags, strcspn(tags, "&"), wanted, strcspn(wanted, "&"))) return true;
    return false;
}

static bool selects(const struct obj_rule *rule, const struct obj_candidate *candidate)
{
    const sdb_object *entry = candidate->entry;

    if (strncmp(entry->key, rule->prefix, strlen(rule->prefix)) != 0) return false;
    for (const char *tag = rule->tags; *tag; tag = next_tag(tag))
        if (!has_tag(entry->attributes.tags, tag)) return false;
    return candidate->is_upload ||
           (entry->size >= rule->min_size && entry->size <= rule->max_size &&
            (entry->is_latest || candidate->newer_noncurrent >= rule->keep_noncurrent));
}

static uint64_t due_ms(struct obj_deadline deadline, const struct obj_candidate *candidate)
{
    const uint64_t by_age =
        deadline.after_ms == NEVER ? NEVER : candidate->since_ms + deadline.after_ms;

    return by_age < deadline.at_ms ? by_age : deadline.at_ms;
}

struct obj_verdict sdb__obj_evaluate(const struct obj_rule *rules,
                                     const struct obj_candidate *candidate, uint64_t now_ms)
{
    const sdb_object *entry = candidate->entry;
    const struct obj_transition *chosen = NULL;

    for (const struct obj_rule *rule = rules; rule; rule = rule->next) {
        const struct obj_transition *each =
            entry->is_latest ? rule->transitions : rule->noncurrent_transitions;
        const struct obj_deadline expiry =
            entry->is_latest ? rule->expiry : rule->noncurrent_expiry;

        if (!selects(rule, candidate)) continue;
        if (due_ms(candidate->is_upload ? rule->upload_expiry : expiry, candidate) <= now_ms ||
            (entry->is_latest && entry->is_delete_marker && rule->expires_markers))
            return (struct obj_verdict){.is_expired = true};
        for (; each && !candidate->is_upload && !entry->is_delete_marker; each = each->next) {
            const uint64_t due = due_ms(each->deadline, candidate);

            if (due <= now_ms && (!chosen || due > due_ms(chosen->deadline, candidate)))
                chosen = each;
        }
    }
    if (chosen && (!chosen->storage || chosen->storage == entry->storage) &&
        strcmp(chosen->label, entry->attributes.label) == 0)
        chosen = NULL;
    return (struct obj_verdict){.transition = chosen};
}
