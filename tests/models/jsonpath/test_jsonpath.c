/* SPDX-License-Identifier: Apache-2.0 */
/* test_jsonpath.c: JSONPath through C and SQL. suite.sh runs the compliance suite. */
#include <sdb/jsonpath.h>

#include "index/document/jsonpath/jsonpath.h"
#include "tests/sql/sql_memory.h"

static const char store[] =
    "{\"n\":2,\"books\":[{\"t\":\"Ab\",\"p\":8.5,\"tags\":[\"x\",\"y\"]},{\"t\":\"é\\n\",\"p\":12},"
    "{\"t\":\"c\",\"p\":null,\"size\":{\"w\":1,\"h\":2}}],\"size\":{\"h\":2.0,\"w\":1},"
    "\"a'\\u0001\":0}";

struct listing {
    char text[400];
    size_t size;
    bool wants_locations;
};

static int list_node(void *context, sdb_slice location, sdb_slice value)
{
    struct listing *l = context;
    const sdb_slice shown = l->wants_locations ? location : value;

    l->size += (size_t)snprintf(l->text + l->size, sizeof l->text - l->size, "%s%.*s",
                                l->size ? " " : "", (int)shown.size, (const char *)shown.data);
    return l->size >= sizeof l->text;
}

/* The nodes, separated by blanks, or the error message. */
static const char *nodes(const char *query, const char *json, bool wants_locations)
{
    static struct listing listing;
    sdb_jsonpath *path = NULL;
    sdb_status status = sdb_jsonpath_compile(query, strlen(query), &path);

    listing = (struct listing){.wants_locations = wants_locations};
    if (status == SDB_OK)
        status = sdb_jsonpath_select(path, json, strlen(json), list_node, &listing);
    sdb_jsonpath_free(path);
    return status == SDB_OK ? listing.text : sdb_errmsg();
}

static void expect_error(const char *query, const char *json, const char *part)
{
    const char *message = nodes(query, json, false);

    ck_assert_msg(strstr(message, part), "%.80s: %s", query, message);
}

START_TEST(queries_select_their_nodes_in_order)
{
    static const char *const cases[][2] = {
        {"$.n", "2"},
        {"$.books[-1, 0, 7]['t']", "\"c\" \"Ab\""},
        {"$..w", "1 1"},
        {"$.books[0].tags.*", "\"x\" \"y\""},
        {"$.books[?@.p < 10 || @.p == null].t", "\"Ab\" \"c\""},
        {"$.books[?!(@.p >= 8.5) && !@.tags].t", "\"c\""},
        {"$.books[?@.size == $.size].t", "\"c\""},
        {"$.books[?@.none == $.none && length(@.t) == $.n].p", "8.5 12"},
        {"$.books[?count(@..*) == 5 && value(@..h) == 2].t", "\"c\""},
#ifdef HAVE_PCRE2
        {"$.books[?match(@.t, '\\\\p{Lu}[a-c]+')].p", "8.5"},
        {"$.books[?search(@.t, 'é.') || search(@.t, '(?i)C') || match(@.t, '\\\\w+')]", ""},
#endif
        {"$[\"a'\\u0001\"]", "0"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        ck_assert_str_eq(nodes(cases[i][0], store, false), cases[i][1]);
    ck_assert_str_eq(nodes("$..[?@ == 0 || @ == 'y']", store, true),
                     "$['a\\'\\u0001'] $['books'][0]['tags'][1]");
}
END_TEST

/* The model walks from the start, and keeps the indexes that lie in the array. */
START_TEST(slices_agree_with_a_model)
{
    for (int i = 0; i < 13 * 13 * 5; i++) {
        const int start = i % 13 - 6, end = i / 13 % 13 - 6, step = i / 169 - 2;
        int at = start < 0 ? start + 4 : start;
        const int stop = end < 0 ? end + 4 : end;
        char query[32], expected[32] = "", *to = expected;

        if (step > 0 ? at < 0 : at > 3) at = step > 0 ? 0 : 3;
        for (; step && (step > 0 ? at < stop : at > stop); at += step)
            if (at >= 0 && at < 4) to += snprintf(to, 4, to == expected ? "%d" : " %d", at);
        (void)snprintf(query, sizeof query, "$[%d:%d:%d]", start, end, step);
        ck_assert_str_eq(nodes(query, "[0,1,2,3]", false), expected);
    }
    ck_assert_str_eq(nodes("$[::-1]", "[0,1,2]", false), "2 1 0");
}
END_TEST

START_TEST(mistakes_are_reported_with_their_offset)
{
    static const char *const cases[][2] = {
        {"a", "offset 0: a query must begin with $"},
        {"$.a ", "offset 3"},
        {"$.[0]", "offset 2: expected a name"},
        {"$[01]", "leading zeros"},
        {"$[9007199254740992]", "less than 2^53"},
        {"$['\\ud800']", "invalid escape"},
        {"$['a", "unterminated string"},
        {"$[?@.* == 1]", "only single names and indexes"},
        {"$[?length(@)]", "a value is not a test"},
        {"$[?match(@, 'a') == true]", "have no value"},
        {"$[?count(1) == 1]", "must be a query"},
        {"$[?size(@) == 1]", "offset 3: expected a query"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_error(cases[i][0], "1", cases[i][1]);
    expect_error("$", "[1,", "line 1");
}
END_TEST

static char *repeat(char *to, const char *text, unsigned count)
{
    while (count--) to = stpcpy(to, text);
    return to;
}

static int stop(void *context) { return ++*(int *)context > 3; }

START_TEST(deep_and_explosive_queries_end)
{
    NESTS_DEEPLY();
    char query[2000], deep[300], text[2400];
    int calls = 0;

    repeat(repeat(deep, "[", 120), "]", 120);
    repeat(repeat(query, "$[?", 1), "(", 1000);
    expect_error(query, "1", "nested more than 64 levels");
    repeat(repeat(repeat(query, "$", 1), "[0]", 100), "[?$", 1);
    for (unsigned i = 0; i < 5; i++) repeat(repeat(query + strlen(query), "[0]", 100), "[?$", 1);
    repeat(query + strlen(query), "]", 6);
    expect_error(query, deep, "descends more than 512 levels");
    repeat(repeat(repeat(query, "$", 1), "[*,*]", 100), ".x", 1);
    if (suite_count(false, true)) expect_error(query, deep, "more than 200000000 steps");
    (void)snprintf(text, sizeof text, "SELECT jsonpath_query('%s', '%s')", deep, query);
    sdb_sql_on_progress(sql, stop, &calls);
    BALKS(text, "interrupted");
}
END_TEST

START_TEST(sql_functions_return_json)
{
    DO("CREATE TABLE t(j); INSERT INTO t VALUES('{\"a\":[1,{\"$date\":2}]}'), (NULL), (7)");
    GIVES("SELECT jsonpath_query(j, '$.a.*'), jsonpath_paths(j, '$.a.*') FROM t",
          "[1,{\"$date\":2}]|[\"$['a'][0]\",\"$['a'][1]\"];NULL|NULL;[]|[]");
    GIVES("SELECT json_array(jsonpath_query(j, '$')) FROM t WHERE j = 7", "[[7]]");
    BALKS("SELECT jsonpath_query(j, '$.') FROM t", "invalid JSONPath at offset 2");
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_VALUE_BYTES, 30));
    BALKS("SELECT jsonpath_query(j, '$[*,*,*]') FROM t", "SDB_LIMIT");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("jsonpath");
    TCase *tests = tcase_create("jsonpath");

    tcase_add_checked_fixture(tests, open_memory, close_memory);
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, queries_select_their_nodes_in_order);
    tcase_add_test(tests, slices_agree_with_a_model);
    tcase_add_test(tests, mistakes_are_reported_with_their_offset);
    tcase_add_test(tests, deep_and_explosive_queries_end);
    tcase_add_test(tests, sql_functions_return_json);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
