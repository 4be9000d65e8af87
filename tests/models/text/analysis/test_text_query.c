/* SPDX-License-Identifier: Apache-2.0 */
/* test_text_query.c: the trees, errors and limits of text queries; highlights and snippets. */
#include "tests/lib/sparing.h"
#include "tests/models/text/analysis/analysis_fixture.h"

static const char *const column_names[] = {"x", "y", "z"};
static struct text_query_options options;
static struct buffer result;

static void use_tokenizer(const char *spec)
{
    sdb__tokenizer_free(options.tokenizer);
    options.tokenizer = new_registered_tokenizer(spec);
}

static void setup(void)
{
    options = (struct text_query_options){.allocator = &sdb__mem_default,
                                          .column_names = column_names,
                                          .column_count = COUNT_OF(column_names),
                                          .syntax = TEXT_SYNTAX_EXTENDED};
    use_tokenizer(NULL);
}

static void teardown(void)
{
    sdb__tokenizer_free(options.tokenizer);
    sdb__buffer_done(&sdb__mem_default, &result);
}

static struct text_query *parse(const char *text)
{
    struct text_query *query = NULL;

    ASSERT_OK(sdb__text_query_parse(&options, text, strlen(text), &query, NULL));
    return query;
}

/* Returns the formatted query, without quotes around its terms, and frees the query. */
static const char *show(struct text_query *query)
{
    size_t size = 0;

    if (!query) return "(none)";
    result.size = 0;
    ASSERT_OK(sdb__text_query_format(query, options.column_names, &sdb__mem_default, &result));
    for (uint32_t i = 0; i < query->phrase_count; i++)
        ck_assert_uint_eq(query->phrases[i]->number, i);
    sdb__text_query_free(query);
    for (size_t i = 0; i < result.size; i++) {
        bool empty_phrase = i && result.data[i] == '"' && result.data[i - 1] == '"';

        if (result.data[i] != '"' || empty_phrase)
            result.data[size++] = empty_phrase ? '?' : result.data[i];
    }
    result.size = size;
    return buffer_text(&result);
}

/* An empty phrase is written as ?. */
#define ASSERT_TREE(text, expected) ck_assert_str_eq(show(parse(text)), expected)

static void assert_error(const char *text, sdb_status status, size_t offset, const char *message)
{
    struct text_query *query = NULL;
    size_t actual = SIZE_MAX;

    ck_assert_int_eq(sdb__text_query_parse(&options, text, strlen(text), &query, &actual), status);
    ck_assert_str_eq(sdb_errmsg(), message);
    ck_assert_uint_eq(actual, offset);
    ck_assert_ptr_null(query);
}

START_TEST(operators_have_the_precedence_of_fts5)
{
    ASSERT_TREE("a OR b AND c NOT d e", "a OR (b AND (c NOT (d AND e)))");
    ASSERT_TREE("a NOT b NOT c", "(a NOT b) NOT c");
    ASSERT_TREE("a b AND (c AND d) AND (e OR (f OR g))", "a AND b AND c AND d AND (e OR f OR g)");
    ASSERT_TREE("^\"A \"\"b\" + c* and", "^a + b + c* AND and");
    ASSERT_TREE("NEAR(a \"\" b+c, 99999999999) NEAR(d)", "NEAR(a b + c, 2147483647) AND d");
    ASSERT_TREE("\"\" a \".\" OR \"\"", "a OR ?");
    ASSERT_TREE("-X:({x y}:a OR x:b OR c) OR d", "{y} : a OR {} : b OR {y z} : c OR d");
}
END_TEST

START_TEST(extensions_are_syntax_errors_in_fts5)
{
    ASSERT_TREE("*ING OR x:*ed", "*ing OR {x} : *ed");
    ASSERT_TREE("word~ word~2 word~0 word~ 2", "word~1 AND word~2 AND word AND word~1 AND 2");
    ASSERT_TREE("NEAR(*a b~ *c + d~2)", "NEAR(*a b~1 *c + d~2, 10)");
    ASSERT_TREE("a *b", "a* AND b");
    assert_error("word~3", SDB_INVALID, 4,
                 "fts5: edit distance must be between 0 and 2, got \"3\"");
    assert_error("\"a b\"~2", SDB_INVALID, 5,
                 "fts5: ~ applies to a single token; use NEAR for proximity");
    assert_error("*a* b", SDB_INVALID, 2, "fts5: syntax error near \"*\"");
    use_tokenizer("english");
    ASSERT_TREE("*\"ations of ponies\" ponies~", "*ations + poni AND poni~1");
    options.syntax = TEXT_SYNTAX_FTS5;
    assert_error("(*ing)", SDB_INVALID, 1, "fts5: syntax error near \"*\"");
    assert_error("word~", SDB_INVALID, 4, "fts5: syntax error near \"~\"");
}
END_TEST

START_TEST(errors_report_their_position)
{
    struct text_query *query = NULL;

    assert_error("", SDB_INVALID, 0, "fts5: syntax error near \"\"");
    assert_error("a AND (b", SDB_INVALID, 8, "fts5: syntax error near \"\"");
    assert_error("a \"b", SDB_INVALID, 2, "unterminated string");
    assert_error("a {x w}:b", SDB_INVALID, 5, "no such column: w");
    assert_error("a near(b)", SDB_INVALID, 2, "fts5: syntax error near \"near\"");
    assert_error("NEAR(a b, c)", SDB_INVALID, 10, "expected integer, got \"c\"");
    ck_assert_int_eq(sdb__text_query_parse(&options, "a.b", 3, &query, NULL), SDB_INVALID);
    ck_assert_str_eq(sdb_errmsg(), "fts5: syntax error near \".\" (at byte 1 of the query)");
    options.detail = TEXT_QUERY_DETAIL_NONE;
    assert_error("a b+c", SDB_INVALID, 2, "fts5: phrase queries are not supported (detail!=full)");
    assert_error("a x:b", SDB_INVALID, 2, "fts5: column queries are not supported (detail=none)");
}
END_TEST

START_TEST(stop_words_do_not_constrain_a_query)
{
    use_tokenizer("stopwords english");
    ASSERT_TREE("the AND cat AND (a OR an) AND of the", "cat");
    ASSERT_TREE("\"state of the art\" NOT the", "state + art");
    ASSERT_TREE("the NOT cat", "? NOT cat");
    ASSERT_TREE("the", "?");
    ASSERT_TREE("the* NEAR(the cat dog) ca* + the", "the* AND NEAR(cat dog, 10) AND ca*");
    ASSERT_TREE("\"\" AND cat", "? AND cat");
}
END_TEST

START_TEST(free_text_has_no_operators)
{
    options.syntax = TEXT_SYNTAX_ANY_WORDS;
    ASSERT_TREE("x: \"one AND (two*", "x OR one OR and OR two");
    ASSERT_TREE("...", "?");
    options.syntax = TEXT_SYNTAX_ALL_WORDS;
    use_tokenizer("synonyms");
    ASSERT_TREE("first try", "first|1st AND try");
}
END_TEST

static const char *show_pattern(bool glob, const char *pattern)
{
    struct text_query *query = NULL;

    ASSERT_OK(sdb__text_query_pattern(&options, glob, 1, pattern, strlen(pattern), &query));
    return show(query);
}

START_TEST(patterns_become_trigram_phrases)
{
    use_tokenizer("trigram");
    ck_assert_str_eq(show_pattern(false, "%ABcd_ef%g*h"), "{y} : abc + bcd AND {y} : g*h");
    ck_assert_str_eq(show_pattern(true, "a%c[]xyz]def[^]xyz]?ghi[jkl"),
                     "{y} : a%c AND {y} : def AND {y} : ghi");
    ck_assert_str_eq(show_pattern(false, "%ab%cd"), "(none)");
    options.detail = TEXT_QUERY_DETAIL_NONE;
    ck_assert_str_eq(show_pattern(false, "abcd"), "abc AND bcd");
}
END_TEST

START_TEST(queries_are_restricted_and_combined)
{
    struct text_query *query = NULL, *other = parse("c OR x:d");

    ASSERT_OK(sdb__text_query_restrict(other, 2));
    ck_assert_int_eq(other->phrases[0]->node->kind, TEXT_NODE_MATCH);
    ck_assert_int_eq(other->phrases[1]->node->kind, TEXT_NODE_NONE);
    ck_assert_int_eq(sdb__text_query_restrict(other, 3), SDB_INVALID);
    ASSERT_OK(sdb__text_query_and(&query, parse("a b")));
    ASSERT_OK(sdb__text_query_and(&query, NULL));
    ASSERT_OK(sdb__text_query_and(&query, other));
    ASSERT_OK(sdb__text_query_and(&query, parse("e")));
    ck_assert_uint_eq(query->phrase_count, 5);
    for (int i = 0; i < 5; i++) ck_assert_int_eq(query->phrases[i]->terms[0].text[0], "ecdab"[i]);
    ck_assert_str_eq(show(query), "a AND b AND ({z} : c OR {} : d) AND e");
}
END_TEST

START_TEST(column_filters_span_several_words)
{
    static char names[128][8];
    const char *pointers[128];
    struct text_query *query;

    for (int i = 0; i < 128; i++) {
        (void)snprintf(names[i], sizeof names[i], "c%d", i);
        pointers[i] = names[i];
    }
    options.column_names = pointers;
    options.column_count = 128;
    ASSERT_TREE("-{c1 c64}:({c1 c63 c64 c127}:a)", "{c63 c127} : a");
    query = parse("-c0:a");
    ASSERT_OK(sdb__text_query_restrict(query, 100));
    ck_assert_str_eq(show(query), "{c100} : a");
}
END_TEST

static const char *repeat(const char *before, unsigned count, const char *middle, const char *after)
{
    result.size = 0;
    for (unsigned i = 0; i < count; i++) append_text(&result, before);
    append_text(&result, middle);
    for (unsigned i = 0; i < count; i++) append_text(&result, after);
    return buffer_text(&result);
}

START_TEST(depth_and_size_are_limited)
{
    NESTS_DEEPLY();
    static const char too_deep[] = "fts5 expression tree is too large (maximum depth 256)";
    static const char too_large[] = "fts5: query is too large (maximum 65536 terms)";
    struct text_query *query = parse(repeat("a NOT ", TEXT_QUERY_DEPTH_MAX, "b", ""));

    ck_assert_uint_eq(query->root->height, TEXT_QUERY_DEPTH_MAX);
    ck_assert_int_eq(sdb__text_query_and(&query, parse("a")), SDB_LIMIT);
    ck_assert_uint_eq(query->phrase_count, TEXT_QUERY_DEPTH_MAX + 1);
    sdb__text_query_free(query);
    assert_error(repeat("a NOT ", 257, "b", ""), SDB_LIMIT, 257 * 6 + 1, too_deep);
    ASSERT_TREE(repeat("(", TEXT_QUERY_NESTING_MAX, "a", ")"), "a");
    assert_error(repeat("(", 100000, "a", ")"), SDB_LIMIT, 100,
                 "fts5: parser stack overflow (maximum 100 nested parentheses)");
    query = parse(repeat("a OR ", TEXT_QUERY_TERMS_MAX - 1, "b", ""));
    ck_assert_uint_eq(query->root->child_count, TEXT_QUERY_TERMS_MAX);
    ck_assert_int_eq(sdb__text_query_and(&query, parse("a")), SDB_LIMIT);
    sdb__text_query_free(query);
    assert_error(repeat("a ", TEXT_QUERY_TERMS_MAX, "b", ""), SDB_LIMIT, 2 * 65536 + 1, too_large);
    assert_error(repeat("\"\" ", TEXT_QUERY_TERMS_MAX, "b", ""), SDB_LIMIT, 3 * 65536 + 1,
                 too_large);
}
END_TEST

/* Marks the instances in column 0. `max_tokens` 0 asks for a highlight instead of a snippet. */
static const char *mark(const char *query_text, const char *text, bool escape_html, int max_tokens,
                        const struct text_instance *instances, size_t count)
{
    struct text_query *query = parse(query_text);
    struct text_highlight highlight = {
        &sdb__mem_default, options.tokenizer, query, instances, count, "<b>", "</b>", escape_html,
        NULL};
    sdb_slice texts[3] = {{text, strlen(text)}};

    result.size = 0;
    if (max_tokens)
        ASSERT_OK(sdb__text_snippet(&highlight, -1, texts, "&#8230;", max_tokens, &result, NULL));
    else
        ASSERT_OK(sdb__text_highlight(&highlight, 0, texts[0], &result));
    sdb__text_query_free(query);
    return buffer_text(&result);
}

#define AT(...)                                                                                    \
    (struct text_instance[]){__VA_ARGS__},                                                         \
        sizeof((struct text_instance[]){__VA_ARGS__}) / sizeof(struct text_instance)

START_TEST(overlapping_matches_share_their_markers)
{
    ck_assert_str_eq(mark("a+b b+c d", "a b c d.", false, 0, AT({0, 0, 0}, {1, 0, 1}, {2, 0, 3})),
                     "<b>a b c</b> <b>d</b>.");
    ck_assert_str_eq(mark("a", "a b", false, 0, AT({0, 0, 7}, {0, 1, 0})), "a b");
    ck_assert_str_eq(mark("a+b+c", "x a b", false, 0, AT({0, 0, 1})), "x <b></b>a b");
    use_tokenizer("trigram");
    ck_assert_str_eq(mark("abc cde", "abcdefg", false, 0, AT({0, 0, 0}, {1, 0, 2})),
                     "<b>abcde</b>fg");
    use_tokenizer("english");
    ck_assert_str_eq(mark("\"state art\"", "The state of the art's", false, 0, AT({0, 0, 0})),
                     "The <b>state of the art's</b>");
    use_tokenizer("synonyms");
    ck_assert_str_eq(mark("try", "first try", false, 0, AT({0, 0, 1})), "first <b>try</b>");
}
END_TEST

START_TEST(snippets_prefer_distinct_phrases_and_sentence_starts)
{
    ck_assert_str_eq(mark("a", "a b c", false, 1, AT({0, 0, 0})), "<b>a</b>&#8230;");
    ck_assert_str_eq(mark("a", "o o o o a o o o", false, 3, AT({0, 0, 4})),
                     "&#8230;o <b>a</b> o&#8230;");
    ck_assert_str_eq(mark("a", "o o. P o a o o o", false, 3, AT({0, 0, 4})),
                     "&#8230;P o <b>a</b>&#8230;");
    ck_assert_str_eq(
        mark("a b", "a a o o a b!", false, 2, AT({0, 0, 0}, {0, 0, 1}, {0, 0, 4}, {1, 0, 5})),
        "&#8230;<b>a</b> <b>b</b>!");
    ck_assert_str_eq(mark("a", "b c d", false, 2, NULL, 0), "b c&#8230;");
}
END_TEST

START_TEST(html_in_the_document_is_escaped)
{
    ck_assert_str_eq(mark("a+b", "<i x=\"'\">a&b</i>", true, 0, AT({0, 0, 2})),
                     "&lt;i x=&quot;&#39;&quot;&gt;<b>a&amp;b</b>&lt;/i&gt;");
    ck_assert_str_eq(mark("a", "<p>a</p> o", true, 3, AT({0, 0, 1})),
                     "&lt;p&gt;<b>a</b>&lt;/p&#8230;");
}
END_TEST

START_TEST(out_of_memory_is_reported_without_leaks)
{
    sdb_slice texts[3] = {{"one. two three", 14}};
    struct text_instance instance = {0, 0, 1};
    const char *text = repeat("x:NEAR(\"a \"\"b\" *c d~) OR ", 50, "e", "");
    sdb_status status = SDB_NOMEM;

    for (int refusal = 1; status != SDB_OK; refusal++) {
        struct sparing sparing = {.refusals = refusal};
        sdb_allocator allocator = sparing_allocator(&sparing);
        struct text_query *query = NULL, *other = NULL;
        struct text_highlight highlight = {
            &allocator, options.tokenizer, NULL, &instance, 1, "[", "]", true, NULL};
        struct buffer out = {0};

        options.allocator = &allocator;
        status = sdb__text_query_parse(&options, text, strlen(text), &query, NULL);
        if (status == SDB_OK)
            status = sdb__text_query_pattern(&options, false, 0, "a%b", 3, &other);
        if (status == SDB_OK) status = sdb__text_query_and(&query, other);
        if (status == SDB_OK) status = sdb__text_query_format(query, NULL, &allocator, &out);
        highlight.query = query;
        if (status == SDB_OK) status = sdb__text_snippet(&highlight, -1, texts, "", 2, &out, NULL);
        ck_assert_int_eq(status, sparing.refusals > 0 ? SDB_OK : SDB_NOMEM);
        sdb__text_query_free(query);
        sdb__buffer_done(&allocator, &out);
        ck_assert_int_eq(sparing.out, 0);
    }
    options.allocator = NULL;
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("text_query");
    TCase *cases = tcase_create("text_query");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, operators_have_the_precedence_of_fts5);
    tcase_add_test(cases, extensions_are_syntax_errors_in_fts5);
    tcase_add_test(cases, errors_report_their_position);
    tcase_add_test(cases, stop_words_do_not_constrain_a_query);
    tcase_add_test(cases, free_text_has_no_operators);
    tcase_add_test(cases, patterns_become_trigram_phrases);
    tcase_add_test(cases, queries_are_restricted_and_combined);
    tcase_add_test(cases, column_filters_span_several_words);
    tcase_add_test(cases, depth_and_size_are_limited);
    tcase_add_test(cases, overlapping_matches_share_their_markers);
    tcase_add_test(cases, snippets_prefer_distinct_phrases_and_sentence_starts);
    tcase_add_test(cases, html_in_the_document_is_escaped);
    tcase_add_test(cases, out_of_memory_is_reported_without_leaks);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
