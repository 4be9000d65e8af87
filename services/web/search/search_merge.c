/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_merge.c: the gather half of scatter-gather.
 *
 * A node corrects the spelling only if it has no match, but another node may know the word. So
 * corrected replies count only if no node matches the query as typed. The correction with the most
 * matches then wins.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/text/json_fields.h"
#include "services/web/search/search_query.h"

struct merger {
    const struct query_parameters *parameters;
    struct arena arena;
    struct json *replies; /* `from` is NULL for one that does not count */
    size_t count;
    struct ranked_hit *hits;
    size_t hit_count, hit_capacity;
    struct tally tally;
};

static bool starts_with(struct json value, uint8_t c) { return value.from && *value.from == c; }

static uint64_t count_of(struct json value)
{
    int64_t count = 0;

    if (!value.from || !sdb__fields_decode_integer(value.from, json_size(value), &count)) return 0;
    return count > 0 ? (uint64_t)count : 0;
}

static sdb_status string_of(struct merger *m, struct json value, sdb_slice *out_text)
{
    *out_text = text_slice("");
    return starts_with(value, '"') ? sdb__fields_decode_string(value, &m->arena, out_text) : SDB_OK;
}

/* Sums the suggestions, or the values of a facet. */
static sdb_status merge_counts(struct merger *m, const sdb_slice *facet, struct text_writer *out)
{
    sdb__tally_done(&m->tally);
    for (size_t i = 0; i < m->count; i++) {
        const char *list = facet ? "facets" : "suggestions";
        struct json_steps steps = {.of = json_member(m->replies[i], list)};
        sdb_slice value;

        if (facet) steps.of = sdb__json_member(steps.of, *facet);
        while (starts_with(steps.of, '[') && sdb__json_next(&steps)) {
            TRY(string_of(m, json_member(steps.value, "value"), &value));
            TRY(sdb__tally_add(&m->tally, value, count_of(json_member(steps.value, "count")), 0));
        }
    }
    sdb__tally_write(&m->tally, facet ? m->parameters->facet_limit : m->parameters->limit, out);
    return SDB_OK;
}

/* Writes the total, and sets aside the replies to another spelling. */
static sdb_status choose_spelling(struct merger *m, struct text_writer *out)
{
    const struct tally_item *best = &(struct tally_item){.text = {"", 0}};
    sdb_slice spelling;

    for (size_t i = 0; i < m->count; i++) {
        const uint64_t total = count_of(json_member(m->replies[i], "total"));

        TRY(string_of(m, json_member(m->replies[i], "corrected"), &spelling));
        if (total) TRY(sdb__tally_add(&m->tally, spelling, total, 0));
    }
    sdb__tally_sort(&m->tally);
    for (size_t i = 0; i < m->tally.count; i++)
        if (!i || !m->tally.items[i]->text.size) best = m->tally.items[i];
    for (size_t i = 0; i < m->count; i++) {
        TRY(string_of(m, json_member(m->replies[i], "corrected"), &spelling));
        if (!slices_equal(spelling, best->text)) m->replies[i].from = NULL;
    }
    sdb__write_format(out, "\"total\":%" PRIu64, best->count);
    if (!best->text.size) return SDB_OK;
    write_text(out, ",\"corrected\":");
    sdb__write_string(out, best->text.data, best->text.size);
    return SDB_OK;
}

static sdb_status add_hit(struct merger *m, struct json json)
{
    struct ranked_hit hit = {.json = json};
    sdb_slice id;

    TRY(string_of(m, json_member(json, "id"), &id));
    hit.rowid = rowid_of(id);
    TRY(sdb__site_read_order(m->parameters, json, &m->arena, &hit));
    TRY(sdb__mem_reserve(m->arena.allocator, &m->hits, &m->hit_capacity, m->hit_count + 1,
                         sizeof hit));
    m->hits[m->hit_count++] = hit;
    return SDB_OK;
}

/* Returns a bit for each name that all replies have in their member `list`. */
static uint64_t listed_by_all(const struct merger *m, const char *list)
{
    const struct query_parameters *p = m->parameters;
    uint64_t by_some = 0, not_by_all = 0;

    for (size_t i = 0; i < m->count; i++) {
        struct json_steps names = {.of = json_member(m->replies[i], list)};
        uint64_t listed = 0;

        while (starts_with(names.of, '[') && sdb__json_next(&names))
            for (size_t k = 0; starts_with(names.value, '"') && k < p->name_count; k++)
                if (sdb__json_is_key(names.value, p->names[k].data, p->names[k].size))
                    listed |= UINT64_C(1) << k;
        by_some |= listed;
        if (m->replies[i].from) not_by_all |= ~listed;
    }
    return by_some & ~not_by_all;
}

/* A node that did not answer may have any member. */
static uint64_t unknown_to_all(const struct merger *m)
{
    for (size_t i = 0; i < m->count; i++)
        if (!m->replies[i].from) return 0;
    return listed_by_all(m, "unknown");
}

static sdb_status merge_results(struct merger *m, struct text_writer *out)
{
    const struct query_parameters *p = m->parameters;
    const uint64_t unknown = unknown_to_all(m);

    if (p->unknown_members == UNKNOWN_REFUSED) TRY(sdb__site_refuse_unknown(p, unknown));
    TRY(choose_spelling(m, out));
    for (size_t i = 0; i < m->count; i++) {
        struct json_steps steps = {.of = json_member(m->replies[i], "hits")};

        while (steps.of.from && sdb__json_next(&steps)) TRY(add_hit(m, steps.value));
    }
    sdb__site_sort_hits(m->hits, m->hit_count);
    write_text(out, ",\"hits\":[");
    for (size_t i = p->offset; i < m->hit_count && i < p->offset + p->limit; i++) {
        if (i > p->offset) write_text(out, ",");
        sdb__write_bytes(out, m->hits[i].json.from, json_size(m->hits[i].json));
    }
    write_text(out, "]");
    sdb__site_write_names(p, "absent", listed_by_all(m, "absent"), out);
    sdb__site_write_names(p, "unknown", unknown, out);
    for (size_t i = 0; i < p->facet_count; i++) {
        write_text(out, i ? "," : ",\"facets\":{");
        sdb__write_string(out, p->facets[i].data, p->facets[i].size);
        write_text(out, ":");
        TRY(merge_counts(m, &p->facets[i], out));
    }
    if (p->facet_count) write_text(out, "}");
    return SDB_OK;
}

static struct json parse_reply(struct merger *m, struct node_reply *reply, const char *list)
{
    const sdb_slice body = written(&reply->body);
    struct json json = {0};
    sdb_slice error;

    if (*reply->error) return json;
    if (sdb__fields_parse(body.data, body.size, &json) != SDB_OK) json.from = NULL;
    if (starts_with(json_member(json, list), '[')) return json;
    if (string_of(m, json_member(json, "error"), &error) != SDB_OK || !*(const char *)error.data)
        error = text_slice("the reply is not a search result");
    (void)snprintf(reply->error, sizeof reply->error, "%s", (const char *)error.data);
    return (struct json){0};
}

sdb_status sdb__site_merge(const struct query_parameters *parameters, bool is_suggestion,
                           struct node_reply *replies, size_t count, struct text_writer *out)
{
    struct merger m = {parameters, .arena.allocator = out->allocator, .count = count,
                       .tally.arena.allocator = out->allocator};
    size_t missing = 0;
    sdb_status status;

    m.replies = sdb__arena_alloc(&m.arena, count * sizeof *m.replies);
    if (!m.replies) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++)
        m.replies[i] = parse_reply(&m, &replies[i], is_suggestion ? "suggestions" : "hits");
    write_text(out, is_suggestion ? "{\"suggestions\":" : "{");
    status = is_suggestion ? merge_counts(&m, NULL, out) : merge_results(&m, out);
    sdb__write_format(out, ",\"nodes\":%zu,\"missing\":[", count);
    for (size_t i = 0; i < count; i++) {
        if (!*replies[i].error) continue;
        write_text(out, missing++ ? ",{\"node\":" : "{\"node\":");
        write_cstring(out, replies[i].node);
        write_text(out, ",\"error\":");
        write_cstring(out, replies[i].error);
        write_text(out, "}");
    }
    write_text(out, "]}");
    sdb__tally_done(&m.tally);
    sdb__mem_free(out->allocator, m.hits);
    sdb__arena_done(&m.arena);
    return status;
}
