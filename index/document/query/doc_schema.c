/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_schema.c: $jsonSchema.
 *
 * A schema is a list of rules, one for each keyword. Most keywords apply to one type of value, and
 * accept all others. There are no references, so recursion is as deep as the schema at most.
 */
#include "index/document/query/doc_schema.h"

#include "engine/base/c_locale.h"
#include "index/document/query/doc_expr.h"
#include "index/document/query/doc_filter.h"
#include "index/document/value/doc_key.h"
#include "index/document/value/doc_number.h"

struct schema_rule {
    struct schema_rule *next;
    const struct schema_keyword *keyword;
    doc_ref operand;
    struct doc_schema *schemas; /* a list */
    struct doc_tree names;      /* `compiled` is a schema; `operand` lists required names */
    struct regex *regex;
    doc_ref *sorted;
    size_t count;
    uint32_t types;
};

struct doc_schema {
    struct doc_schema *next; /* in a list of a rule */
    struct regex *pattern;   /* in patternProperties */
    doc_ref spec;
    struct schema_rule *rules;
    const struct doc_program *program; /* not NULL: it may meet a shared value */
};

struct schema_check {
    struct doc_env *env;
    struct schema_violation *violation; /* NULL: it is not wanted */
    const struct doc_schema *schema;
};

enum { BOUND_LOWER = 1, BOUND_UPPER = -1 };

struct schema_keyword {
    const char *name;
    sdb_status (*compile)(struct doc_program *p, struct schema_rule *rule);
    bool (*accepts)(const struct schema_rule *rule, doc_ref v, const struct schema_check *c);
    enum doc_rank rank; /* of the values that it applies to; 0: all */
    int variant;
};

static sdb_status fail_operand(const struct schema_rule *rule, const char *what)
{
    return FAIL(SDB_INVALID, "the $jsonSchema keyword %s needs %s", rule->keyword->name, what);
}

static const struct schema_rule *sibling_rule(const struct schema_check *c, const char *name)
{
    const struct schema_rule *rule = c->schema->rules;

    while (rule && strcmp(rule->keyword->name, name) != 0) rule = rule->next;
    return rule;
}

/* Puts a name before the path of the violation. Returns false. */
static bool blame(const struct schema_check *c, sdb_slice name)
{
    char inner[DOC_EXCERPT_SIZE];

    if (!c->violation) return false;
    memcpy(inner, c->violation->path, sizeof inner);
    (void)c_snprintf(c->violation->path, sizeof inner, "%.*s%s%s", SLICE_ARGS(name),
                     *inner ? "." : "", inner);
    return false;
}

static bool accepts_field(const struct doc_schema *schema, const struct doc_iter *field,
                          const struct schema_check *c)
{
    return sdb__doc_schema_accepts(schema, field->value, c->env, c->violation) ||
           blame(c, field->name);
}

/* ---- single values ------------------------------------------------------------------------ */

static sdb_status add_json_type(struct schema_rule *rule, doc_ref name)
{
    const bool is_json = rule->keyword->variant;

    if (!doc_is_string(name)) return fail_operand(rule, "the names of types");
    if (is_json && slice_is(doc_payload(name), "boolean")) {
        rule->types |= filter_type_bit(DOC_BOOL);
        return SDB_OK;
    }
    if (is_json && !sdb__doc_is_listed(doc_payload(name), "object array number string null"))
        return fail_operand(rule, "object, array, number, boolean, string or null; see bsonType");
    return sdb__doc_add_type_bit(&rule->types, name);
}

static sdb_status compile_types(struct doc_program *p, struct schema_rule *rule)
{
    (void)p;
    if (!sdb__doc_element(rule->operand, 0)) return add_json_type(rule, rule->operand);
    for (struct doc_iter it = doc_iterate(rule->operand); doc_next(&it);)
        TRY(add_json_type(rule, it.value));
    return SDB_OK;
}

static bool accepts_type(const struct schema_rule *rule, doc_ref v, const struct schema_check *c)
{
    (void)c;
    return rule->types & filter_type_bit(doc_type(v));
}

/* Appends `v` with the fields of each object in name order, as JSON Schema's equality needs. */
static void add_canonical(struct doc_builder *b, doc_ref v)
{
    struct doc_builder pairs = {.arena = b->arena, .max_size = DOC_KEY_BYTES_MAX};
    doc_ref *sorted = NULL;
    size_t start, count = 0;

    if (!doc_is_container(v)) {
        sdb__doc_add(b, v);
        return;
    }
    start = sdb__doc_open(b, doc_is_array(v) ? TAG_ARRAY : TAG_OBJECT);
    if (doc_is_object(v)) sdb__doc_open(&pairs, TAG_ARRAY);
    for (struct doc_iter it = doc_iterate(v); doc_next(&it);) {
        const size_t pair = it.has_names ? sdb__doc_open(&pairs, TAG_ARRAY) : 0;

        if (it.has_names) sdb__doc_add_string(&pairs, it.name);
        add_canonical(it.has_names ? &pairs : b, it.value);
        if (it.has_names) sdb__doc_close(&pairs, pair);
    }
    if (doc_is_object(v)) sdb__doc_close(&pairs, 0);
    if (doc_is_object(v) && pairs.status == SDB_OK)
        pairs.status = sdb__doc_list(b->arena, pairs.data, true, &sorted, &count);
    for (size_t i = 0; i < count; i++)
        sdb__doc_add_field(b, doc_payload(sdb__doc_element(sorted[i], 0)),
                           sdb__doc_element(sorted[i], 1));
    sdb__doc_close(b, start);
    if (b->status == SDB_OK) b->status = pairs.status;
}

static sdb_status sort_canonical(struct arena *arena, doc_ref array, doc_ref **out, size_t *count)
{
    struct doc_builder b = {.arena = arena};

    add_canonical(&b, array);
    TRY(sdb__doc_finish(&b, &array));
    return sdb__doc_list(arena, array, true, out, count);
}

static sdb_status compile_enum(struct doc_program *p, struct schema_rule *rule)
{
    if (!sdb__doc_element(rule->operand, 0)) return fail_operand(rule, "a non-empty array");
    return sort_canonical(&p->arena, rule->operand, &rule->sorted, &rule->count);
}

static bool accepts_enum(const struct schema_rule *rule, doc_ref v, const struct schema_check *c)
{
    struct doc_builder b = doc_env_builder(c->env);

    if (c->schema->program && doc_is_object(v)) v = sdb__doc_unshare(c->schema->program, v, c->env);
    add_canonical(&b, v);
    v = doc_env_finish(c->env, &b);
    return v && sdb__doc_search(rule->sorted, rule->count, v) < rule->count;
}

static sdb_status compile_number(struct doc_program *p, struct schema_rule *rule)
{
    (void)p;
    if (!doc_is_number(rule->operand)) return fail_operand(rule, "a number");
    if (rule->keyword->variant || sdb__doc_double(rule->operand) > 0) return SDB_OK;
    return fail_operand(rule, "a positive number");
}

static bool accepts_bound(const struct schema_rule *rule, doc_ref v, const struct schema_check *c)
{
    const int side = rule->keyword->variant, order = sdb__doc_compare(v, rule->operand);

    if (order) return (order > 0) == (side == BOUND_LOWER) && !sdb__number_is_nan(v);
    return !sdb__doc_is_true(
        doc_get(c->schema->spec, side == BOUND_LOWER ? "exclusiveMinimum" : "exclusiveMaximum"));
}

/* In decimal, so that 0.3 is a multiple of 0.1. */
static bool accepts_multiple(const struct schema_rule *rule, doc_ref v,
                             const struct schema_check *c)
{
    const struct dec rest = sdb__dec_arith(ARITH_MODULO, sdb__dec_of(v, 15),
                                           sdb__dec_of(rule->operand, 15));

    (void)c;
    return rest.kind == DEC_FINITE && !rest.coefficient;
}

static sdb_status compile_size(struct doc_program *p, struct schema_rule *rule)
{
    int64_t size;

    (void)p;
    if (!sdb__number_exact(rule->operand, &size) || size < 0)
        return fail_operand(rule, "a non-negative integer");
    rule->count = (size_t)size;
    return SDB_OK;
}

static bool accepts_size(const struct schema_rule *rule, doc_ref v, const struct schema_check *c)
{
    const sdb_slice text = doc_payload(v);
    size_t size = sdb__doc_count(v);

    (void)c;
    for (size_t i = 0; !doc_is_container(v) && i < text.size; i++)
        size += (((const uint8_t *)text.data)[i] & 0xc0) != 0x80;
    return rule->keyword->variant == BOUND_LOWER ? size >= rule->count : size <= rule->count;
}

static sdb_status compile_pattern(struct doc_program *p, struct schema_rule *rule)
{
    if (!doc_is_string(rule->operand)) return fail_operand(rule, "a string");
    return sdb__doc_regex(p, rule->operand, NULL, &rule->regex);
}

static bool accepts_pattern(const struct schema_rule *rule, doc_ref v, const struct schema_check *c)
{
    return sdb__doc_search_regex(c->env, rule->regex, doc_payload(v), 0);
}

static sdb_status compile_flag(struct doc_program *p, struct schema_rule *rule)
{
    (void)p;
    return doc_type(rule->operand) == DOC_BOOL ? SDB_OK : fail_operand(rule, "true or false");
}

static sdb_status compile_remark(struct doc_program *p, struct schema_rule *rule)
{
    (void)p;
    return doc_is_string(rule->operand) ? SDB_OK : fail_operand(rule, "a string");
}

/* ---- combinations ------------------------------------------------------------------------- */

enum { ALL_OF, ANY_OF, ONE_OF, NONE_OF };

static sdb_status compile_one(struct doc_program *p, struct schema_rule *rule)
{
    return sdb__doc_schema(p, rule->operand, &rule->schemas);
}

static sdb_status compile_each(struct doc_program *p, struct schema_rule *rule)
{
    struct doc_schema **end = &rule->schemas;

    for (struct doc_iter it = doc_iterate(rule->operand); doc_next(&it); end = &(*end)->next)
        TRY(sdb__doc_schema(p, it.value, end));
    return SDB_OK;
}

static sdb_status compile_list(struct doc_program *p, struct schema_rule *rule)
{
    return sdb__doc_element(rule->operand, 0) ? compile_each(p, rule)
                                              : fail_operand(rule, "a non-empty array");
}

static bool accepts_combined(const struct schema_rule *rule, doc_ref v,
                             const struct schema_check *c)
{
    const int mode = rule->keyword->variant;
    size_t count = 0;

    for (const struct doc_schema *s = rule->schemas; s; s = s->next) {
        if (sdb__doc_schema_accepts(s, v, c->env, mode == ALL_OF ? c->violation : NULL)) count++;
        else if (mode == ALL_OF) return false;
    }
    return mode == NONE_OF ? !count : mode == ONE_OF ? count == 1 : count > 0;
}

/* ---- arrays ------------------------------------------------------------------------------- */

static sdb_status compile_items(struct doc_program *p, struct schema_rule *rule)
{
    return doc_is_array(rule->operand) ? compile_each(p, rule) : compile_one(p, rule);
}

static sdb_status compile_additional(struct doc_program *p, struct schema_rule *rule)
{
    return doc_type(rule->operand) == DOC_BOOL ? SDB_OK : compile_one(p, rule);
}

static bool accepts_element(const struct doc_schema *schema, doc_ref v, size_t position,
                            const struct schema_check *c)
{
    char name[DOC_NUMBER_TEXT];

    if (schema && sdb__doc_schema_accepts(schema, v, c->env, c->violation)) return true;
    (void)c_snprintf(name, sizeof name, "%zu", position);
    return blame(c, slice_of(name));
}

static bool accepts_items(const struct schema_rule *rule, doc_ref v, const struct schema_check *c)
{
    const struct doc_schema *schema = rule->schemas;
    size_t i = 0;

    for (struct doc_iter it = doc_iterate(v); schema && doc_next(&it); i++) {
        if (!accepts_element(schema, it.value, i, c)) return false;
        if (doc_is_array(rule->operand)) schema = schema->next;
    }
    return true;
}

static bool accepts_more_items(const struct schema_rule *rule, doc_ref v,
                               const struct schema_check *c)
{
    const doc_ref items = doc_get(c->schema->spec, "items");
    const size_t listed = sdb__doc_count(items);
    size_t i = 0;

    if (!doc_is_array(items) || *rule->operand == TAG_TRUE) return true;
    for (struct doc_iter it = doc_iterate(v); doc_next(&it); i++)
        if (i >= listed && !accepts_element(rule->schemas, it.value, i, c)) return false;
    return true;
}

static bool accepts_unique(const struct schema_rule *rule, doc_ref v, const struct schema_check *c)
{
    doc_ref *sorted = NULL;
    size_t count = 0;

    if (*rule->operand == TAG_TRUE)
        sdb__doc_fail(c->env, sort_canonical(c->env->arena, v, &sorted, &count));
    for (size_t i = 1; i < count; i++)
        if (!sdb__doc_compare(sorted[i - 1], sorted[i])) return false;
    return true;
}

/* ---- objects ------------------------------------------------------------------------------ */

static sdb_status add_property_name(struct doc_program *p, struct schema_rule *rule, sdb_slice name,
                                    struct doc_tree **out)
{
    struct doc_part part = {name, -1};

    if (memchr(name.data, '.', name.size))
        return FAIL(SDB_INVALID, "unsupported dotted name \"%.*s\" in $jsonSchema; nest the "
                    "schemas", SLICE_ARGS(name));
    return sdb__doc_tree_add(p, &rule->names, &(struct doc_path){name, &part, 1, false}, false,
                             out);
}

static sdb_status compile_required_names(struct doc_program *p, struct schema_rule *rule)
{
    struct doc_tree *leaf;

    if (!sdb__doc_element(rule->operand, 0)) return fail_operand(rule, "a non-empty array");
    for (struct doc_iter it = doc_iterate(rule->operand); doc_next(&it);)
        TRY(doc_is_string(it.value) ? add_property_name(p, rule, doc_payload(it.value), &leaf)
                                    : fail_operand(rule, "an array of names"));
    return SDB_OK;
}

static bool accepts_required(const struct schema_rule *rule, doc_ref v,
                             const struct schema_check *c)
{
    for (struct doc_tree *name = rule->names.first; name; name = name->next) name->was_seen = false;
    for (struct doc_iter it = doc_iterate(v); doc_next(&it);) {
        struct doc_tree *name = doc_tree_child(&rule->names, it.name);

        if (name) name->was_seen = true;
    }
    for (const struct doc_tree *name = rule->names.first; name; name = name->next)
        if (!name->was_seen) return blame(c, name->part.name);
    return true;
}

/* For `dependencies`, a list of names becomes a schema that requires them. */
static sdb_status compile_properties(struct doc_program *p, struct schema_rule *rule)
{
    if (!doc_is_object(rule->operand)) return fail_operand(rule, "an object");
    for (struct doc_iter it = doc_iterate(rule->operand); doc_next(&it);) {
        struct doc_builder b = {.arena = &p->arena};
        struct doc_schema *schema;
        struct doc_tree *leaf;
        doc_ref spec = it.value;

        if (rule->keyword->variant && doc_is_array(spec)) {
            sdb__doc_open(&b, TAG_OBJECT);
            sdb__doc_add_field(&b, slice_of("required"), spec);
            sdb__doc_close(&b, 0);
            TRY(sdb__doc_finish(&b, &spec));
        }
        TRY(add_property_name(p, rule, it.name, &leaf));
        TRY(sdb__doc_schema(p, spec, &schema));
        leaf->compiled = schema;
    }
    return SDB_OK;
}

/* The variant is true for `dependencies`, whose schemas apply to the whole object. */
static bool accepts_properties(const struct schema_rule *rule, doc_ref v,
                               const struct schema_check *c)
{
    for (struct doc_iter it = doc_iterate(v); doc_next(&it);) {
        const struct doc_tree *name = doc_tree_child(&rule->names, it.name);

        if (name && !(rule->keyword->variant
                          ? sdb__doc_schema_accepts(name->compiled, v, c->env, c->violation)
                          : accepts_field(name->compiled, &it, c)))
            return false;
    }
    return true;
}

static sdb_status compile_patterns(struct doc_program *p, struct schema_rule *rule)
{
    struct doc_iter it = doc_iterate(rule->operand);

    if (!doc_is_object(rule->operand)) return fail_operand(rule, "an object");
    TRY(compile_each(p, rule));
    for (struct doc_schema *s = rule->schemas; s && doc_next(&it); s = s->next) {
        struct doc_builder b = {.arena = &p->arena};

        sdb__doc_add_string(&b, it.name);
        TRY(b.status);
        TRY(sdb__doc_regex(p, b.data, NULL, &s->pattern));
    }
    return SDB_OK;
}

static bool accepts_patterns(const struct schema_rule *rule, doc_ref v,
                             const struct schema_check *c)
{
    for (struct doc_iter it = doc_iterate(v); doc_next(&it);)
        for (const struct doc_schema *s = rule->schemas; s; s = s->next)
            if (sdb__doc_search_regex(c->env, s->pattern, it.name, 0) && !accepts_field(s, &it, c))
                return false;
    return true;
}

static bool accepts_more_fields(const struct schema_rule *rule, doc_ref v,
                                const struct schema_check *c)
{
    const struct schema_rule *named = sibling_rule(c, "properties");
    const struct schema_rule *patterns = sibling_rule(c, "patternProperties");

    for (struct doc_iter it = doc_iterate(v); *rule->operand != TAG_TRUE && doc_next(&it);) {
        const struct doc_schema *s = patterns ? patterns->schemas : NULL;

        if (named && doc_tree_child(&named->names, it.name)) continue;
        while (s && !sdb__doc_search_regex(c->env, s->pattern, it.name, 0)) s = s->next;
        if (!s && !(rule->schemas ? accepts_field(rule->schemas, &it, c) : blame(c, it.name)))
            return false;
    }
    return true;
}

/* ---- schemas ------------------------------------------------------------------------------ */

static const struct schema_keyword schema_keywords[] = {
    {"bsonType", compile_types, accepts_type, .variant = false},
    {"type", compile_types, accepts_type, .variant = true},
    {"enum", compile_enum, accepts_enum, .variant = 0},
    {"allOf", compile_list, accepts_combined, .variant = ALL_OF},
    {"anyOf", compile_list, accepts_combined, .variant = ANY_OF},
    {"oneOf", compile_list, accepts_combined, .variant = ONE_OF},
    {"not", compile_one, accepts_combined, .variant = NONE_OF},
    {"minimum", compile_number, accepts_bound, RANK_NUMBER, BOUND_LOWER},
    {"maximum", compile_number, accepts_bound, RANK_NUMBER, BOUND_UPPER},
    {"exclusiveMinimum", compile_flag, .accepts = NULL},
    {"exclusiveMaximum", compile_flag, .accepts = NULL},
    {"multipleOf", compile_number, accepts_multiple, RANK_NUMBER, 0},
    {"minLength", compile_size, accepts_size, RANK_STRING, BOUND_LOWER},
    {"maxLength", compile_size, accepts_size, RANK_STRING, BOUND_UPPER},
    {"pattern", compile_pattern, accepts_pattern, RANK_STRING, 0},
    {"items", compile_items, accepts_items, RANK_ARRAY, 0},
    {"additionalItems", compile_additional, accepts_more_items, RANK_ARRAY, 0},
    {"minItems", compile_size, accepts_size, RANK_ARRAY, BOUND_LOWER},
    {"maxItems", compile_size, accepts_size, RANK_ARRAY, BOUND_UPPER},
    {"uniqueItems", compile_flag, accepts_unique, RANK_ARRAY, 0},
    {"required", compile_required_names, accepts_required, RANK_OBJECT, 0},
    {"properties", compile_properties, accepts_properties, RANK_OBJECT, false},
    {"dependencies", compile_properties, accepts_properties, RANK_OBJECT, true},
    {"patternProperties", compile_patterns, accepts_patterns, RANK_OBJECT, 0},
    {"additionalProperties", compile_additional, accepts_more_fields, RANK_OBJECT, 0},
    {"minProperties", compile_size, accepts_size, RANK_OBJECT, BOUND_LOWER},
    {"maxProperties", compile_size, accepts_size, RANK_OBJECT, BOUND_UPPER},
    {"title", compile_remark, .accepts = NULL},
    {"description", compile_remark, .accepts = NULL},
    {.name = NULL}};

sdb_status sdb__doc_schema(struct doc_program *p, doc_ref spec, struct doc_schema **out)
{
    struct schema_rule **end;

    *out = sdb__doc_alloc(p, sizeof **out);
    if (!*out) return SDB_NOMEM;
    if (!doc_is_object(spec))
        return FAIL(SDB_INVALID, "a schema must be an object, got %s",
                    sdb__doc_type_name(doc_type(spec)));
    (*out)->spec = spec;
    if (p->notes_reads) (*out)->program = p;
    end = &(*out)->rules;
    for (struct doc_iter it = doc_iterate(spec); doc_next(&it); end = &(*end)->next) {
        const struct schema_keyword *keyword = schema_keywords;

        while (keyword->name && !slice_is(it.name, keyword->name)) keyword++;
        if (!keyword->name)
            return FAIL(SDB_INVALID, "unsupported $jsonSchema keyword: %.*s", SLICE_ARGS(it.name));
        if (sdb__doc_field(spec, it.name) != it.value)
            return FAIL(SDB_INVALID, "a schema has the keyword %s twice", keyword->name);
        *end = sdb__doc_alloc(p, sizeof **end);
        if (!*end) return SDB_NOMEM;
        **end = (struct schema_rule){.keyword = keyword, .operand = it.value};
        TRY(keyword->compile(p, *end));
    }
    return SDB_OK;
}

/* The result is the same for all documents that share the value. */
static bool accepts_shared(const struct doc_schema *schema, struct doc_view *shared,
                           struct doc_env *env)
{
    const struct doc_view *known = sdb__doc_find_derived(shared, schema);
    bool accepts;

    if (known) return sdb__doc_is_true(known->value);
    accepts = sdb__doc_schema_accepts(schema, shared->value, env, NULL);
    sdb__doc_keep_derived(shared, schema, doc_of_bool(accepts), env);
    return accepts;
}

bool sdb__doc_schema_accepts(const struct doc_schema *schema, doc_ref v, struct doc_env *env,
                             struct schema_violation *out_violation)
{
    const struct schema_check c = {env, out_violation, schema};
    struct doc_view *shared = schema->program ? sdb__doc_find_shared(schema->program, v) : NULL;

    if (shared) return accepts_shared(schema, shared, env);
    for (const struct schema_rule *rule = schema->rules; rule; rule = rule->next) {
        const struct schema_keyword *k = rule->keyword;

        if (!k->accepts || (k->rank && k->rank != sdb__doc_rank(v)) ||
            (doc_env_step(env) && k->accepts(rule, v, &c)))
            continue;
        if (out_violation && !out_violation->keyword) out_violation->keyword = k->name;
        return false;
    }
    return true;
}
