/* SPDX-License-Identifier: Apache-2.0 */
/* doc_random.c: indexes must not change any result, and keys must sort as their values do. */
#include "engine/base/clock.h"
#include "index/document/query/doc_query.h"
#include "index/document/value/doc_key.h"
#include "tests/models/document/doc_fixture.h"

struct writer {
    uint64_t random;
    char text[8192], *at;
};

static unsigned below(struct writer *w, unsigned n)
{
    return (unsigned)random_below(&w->random, n);
}

/* Appends one of the choices, which are separated by |, and returns it. */
static const char *put(struct writer *w, const char *choices)
{
    const char *start = w->at;
    unsigned count = 1;

    for (const char *at = choices; (at = strchr(at, '|')); at++) count++;
    for (count = below(w, count); count--;) choices = strchr(choices, '|') + 1;
    while (*choices && *choices != '|') *w->at++ = *choices++;
    *w->at = '\0';
    return start;
}

static void put_value(struct writer *w, int depth)
{
    const unsigned kind = depth ? below(w, 4) : 2, count = below(w, 4);

    if (kind > 1) {
        put(w, below(w, 6) ? "0|1|1|2|2|3|1.0|2.5|null|'a'|'ab'|'b'|''|true"
                           : "{'$numberDecimal':'2.50'}|{'$numberDecimal':'0.1'}|0.1|-0.1|"
                             "{'$numberDecimal':'-0.1'}|9007199254740993|9007199254740992.0|"
                             "{'$numberDecimal':'9007199254740992.5'}|{'$numberDecimal':'1E+400'}|"
                             "{'$numberDouble':'NaN'}|{'$numberDouble':'Infinity'}|{'$date':-5}|"
                             "{'$date':5}|'a\\u0000'|{'$minKey':1}|{'$maxKey':1}");
        return;
    }
    put(w, kind ? "{" : "[");
    for (unsigned i = 0; i < count; i++) {
        if (i) put(w, ",");
        if (kind) put(w, i == 0 ? "'a':" : i == 1 ? "'b':" : "'c':");
        put_value(w, depth - 1);
    }
    put(w, kind ? "}" : "]");
}

static void put_filter(struct writer *w, int depth);

static void put_operators(struct writer *w, int depth)
{
    put(w, "{");
    for (unsigned i = 1 + below(w, 2); i--; put(w, i ? "," : "}")) {
        if (depth && !below(w, 5)) {
            if (put(w, "'$elemMatch':|'$elemMatch':|'$not':")[2] == 'e' && below(w, 2))
                put_filter(w, depth - 1);
            else
                put_operators(w, depth - 1);
        } else if (below(w, 4)) {
            put(w, "'$eq':|'$gt':|'$gte':|'$lt':|'$lte':|'$gt':|'$lt':|'$ne':");
            put_value(w, !below(w, 5));
        } else {
            put(w, "'$in':[|'$in':[|'$all':[");
            put_value(w, 0);
            put(w, ",");
            put_value(w, 1);
            put(w, "]");
        }
    }
}

static void put_filter(struct writer *w, int depth)
{
    if (depth && !below(w, 6)) {
        put(w, "{'$or':[|{'$and':[");
        put_filter(w, depth - 1);
        put(w, ",");
        put_filter(w, depth - 1);
        put(w, "]}");
        return;
    }
    put(w, "{");
    for (unsigned i = 1 + below(w, 2); i--; put(w, i ? "," : "}")) {
        put(w, "'a':|'a':|'b':|'c':|'a.a':|'a.b':|'b.0':|'b.a':|'n':|'n':|'h':|'_id':");
        if (below(w, 3)) put_operators(w, depth);
        else put_value(w, !below(w, 4));
    }
}

static const char *start(struct writer *w) { return w->at = w->text; }

static void put_document(struct writer *w, unsigned id)
{
    static const char *const names[] = {",'a':", ",'b':", ",'c':", ",'n':", ",'h':"};

    w->at += snprintf(w->at, 32, "{'_id':%u", id);
    for (int i = 0; i < 5; i++) {
        if (!below(w, 6)) continue;
        put(w, names[i]);
        put_value(w, i < 3 ? 2 : 0);
    }
    put(w, "}");
}

/* Returns whether an index was used. */
static bool compare_query(struct writer *w, sdb_collection *plain)
{
    static const char *const sorts[] = {"{'_id':1}", "{'_id':-1}", "{'n':1,'_id':-1}",
                                        "{'n':-1,'_id':1}", "{'a':1,'_id':1}"};
    sdb_doc_options options = {.sort = sorts[below(w, 5)], .limit = below(w, 2) ? 0 : 9,
                               .projection = "{'_id':1}", .hint = "$natural"};
    const char *filter = start(w);
    char *expected;

    put_filter(w, 2);
    expected = strdup(find_with(plain, filter, options));
    ck_assert_msg(!strstr(expected, "error"), "%s: %s", filter, expected);
    options.hint = NULL;
    expect_at(find_with(c, filter, options), expected, filter, __LINE__);
    free(expected);
    options.flags = SDB_DOC_EXPLAIN;
    return strstr(find_with(c, filter, options), "{'scan':'index") != NULL;
}

static void change_both(struct writer *w, sdb_collection *plain)
{
    char change[1024];
    const char *text = start(w);
    const bool deletes = !below(w, 8);

    if (put(w, "{'$set':{'a':|{'$max':{'b':|{'$min':{'c':|{'$set':{'n':")[10] == 'n')
        put_value(w, 0);
    else
        put_value(w, 2);
    put(w, "},'$inc':{'changes':1}}");
    (void)snprintf(change, sizeof change, "%s", text);
    start(w);
    put_filter(w, 1);
    if (deletes && strlen(find(plain, text)) > 400) return;
    SUCCEEDS(update(plain, text, deletes ? NULL : change, SDB_DOC_MANY));
    SUCCEEDS(update(c, text, deletes ? NULL : change, SDB_DOC_MANY));
}

START_TEST(indexes_do_not_change_results)
{
    static const char *const indexes[] = {
        "{'a':1}", "{'n':1,'_id':-1}", "{'b':-1,'a':1}", "{'a.a':1,'a.b':-1}", "{'b.0':1}",
        "{'h':'hashed'}", "{'key':{'c':1},'sparse':true}",
        "{'key':{'b.a':1},'partialFilterExpression':{'b.a':{'$gt':0}}}"};
    struct writer w = {.random = suite_seed("doc_random", 1)};
    sdb_collection *plain = open_collection(sql, "plain");
    const unsigned rounds = suite_counts(100, 200, 1200);
    unsigned indexed = 0;
    char *expected;

    for (unsigned round = 0; round < rounds; round++) {
        const char *document = start(&w);

        if (round % 4 == 0 && round < 32)
            SUCCEEDS(sdb_doc_create_index(c, json(indexes[round / 4])));
        put_document(&w, round);
        SUCCEEDS(insert(plain, document));
        SUCCEEDS(insert(c, document));
        if (round % 4 == 0) change_both(&w, plain);
        for (int i = 0; i < 6; i++) indexed += compare_query(&w, plain);
    }
    ck_assert_uint_gt(indexed, rounds);
    expected = strdup(find(plain, NULL));
    EXPECT(find(c, NULL), expected);
    free(expected);
    EXPECT(sql_rows(sql, "PRAGMA integrity_check"), "ok");
    sdb_collection_close(plain);
}
END_TEST

static int sign(int n) { return (n > 0) - (n < 0); }

START_TEST(keys_sort_as_values_do)
{
    struct writer w = {.random = suite_seed("doc_keys", 1)};
    struct doc_program p = {.arena.allocator = &sdb__mem_default};

    for (unsigned round = suite_count(20000, 500000); round--; sdb__doc_program_reset(&p)) {
        struct doc_builder keys[2] = {{.arena = &p.arena}, {.arena = &p.arena}};
        doc_ref values[2];

        for (int i = 0; i < 2; i++) {
            const char *text = start(&w);

            put_value(&w, (int)(round % 3));
            SUCCEEDS(sdb__doc_program_parse(&p, "value", slice_of(json(text)), &values[i]));
            sdb__doc_add_sort_key(&keys[i], values[i]);
        }
        ck_assert_int_eq(sign(sdb__doc_compare(values[0], values[1])),
                         sign(compare_bytes(keys[0].data, keys[0].size,
                                            keys[1].data, keys[1].size)));
    }
    sdb__doc_program_done(&p);
}
END_TEST

void add_random_tests(TCase *cases)
{
    tcase_add_test(cases, indexes_do_not_change_results);
    tcase_add_test(cases, keys_sort_as_values_do);
}
