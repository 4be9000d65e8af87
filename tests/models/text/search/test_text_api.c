/* SPDX-License-Identifier: Apache-2.0 */
/* test_text_api.c: <sdb/text.h>: transactions, errors, limits, threads and lack of memory. */
#include <math.h>
#include <pthread.h>
#include <string.h>
#include "index/inverted/search/text_api.h"
#include "index/inverted/search/text_search.h"
#include "tests/index/kv/kv_fixture.h"

static const char *const names[] = {"title", "body"};
static const sdb_text_options two_columns = {sizeof two_columns, names, 2, "porter ascii", 0};
static sdb_db *db;
static sdb_text *text;

static void open_index(void)
{
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_text_create(db, "t", &two_columns, &text));
}

static void close_index(void)
{
    sdb_text_close(text);
    OK(sdb_close(db));
}

static sdb_status add(sdb_txn *txn, int64_t id, const char *title, const char *body)
{
    sdb_slice columns[] = {kv_slice(title), kv_slice(body)};

    return sdb_text_add(txn, text, id, columns, 2);
}

/* Writes the ids of all results, each followed by a space. */
static sdb_status list_ids(sdb_txn *txn, const char *query, const sdb_text_search_options *options,
                           char out[256])
{
    sdb_text_results *results = NULL;
    sdb_status status = sdb_text_search(txn, text, query, options, &results);
    int64_t id;

    out[0] = 0;
    while (status == SDB_OK && (status = sdb_text_next(results, &id, NULL)) == SDB_OK)
        (void)snprintf(out + strlen(out), 256 - strlen(out), "%lld ", (long long)id);
    sdb_text_results_close(results);
    return status == SDB_END ? SDB_OK : status;
}

#define FINDS(txn, query, options, ids)                                                            \
    do {                                                                                           \
        char found_[256];                                                                          \
        OK(list_ids(txn, query, options, found_));                                                 \
        ck_assert_str_eq(found_, ids);                                                             \
    } while (0)

static sdb_txn *begin_with_documents(void)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(add(txn, 1, "Cats", "A cat & a dog sleep in the long grass behind the old house"));
    OK(add(txn, 2, "Dogs", "Dogs chase cats"));
    OK(add(txn, 3, "Birds", "Birds sing"));
    return txn;
}

START_TEST(commit_writes_the_buffer_and_survives_power_loss)
{
    struct io *io = kv_disk(1);
    sdb_options options = kv_options(4096);
    sdb_txn *txn;

    db = kv_open(io, &options);
    OK(sdb_text_create(db, "t", &two_columns, &text));
    txn = begin_with_documents();
    sdb_text_close(text); /* the transaction keeps its changes */
    OK(sdb_txn_commit(txn));
    db = kv_lose_power(io, &options, db);
    OK(sdb_text_open(db, "t", &text));
    ck_assert_str_eq(sdb_text_get_options(text)->tokenizer, "porter ascii");
    ck_assert_uint_eq(sdb_text_get_options(text)->column_count, 2);
    txn = kv_begin(db, SDB_TXN_READ);
    FINDS(txn, "body: chasing", NULL, "2 ");
    OK(sdb_text_check(txn, text, NULL, NULL));
    sdb_txn_abort(txn);
    OK(sdb_keyspace_drop(sdb_text_keyspace(text)));
    sdb_text_close(text);
    IS(sdb_text_open(db, "t", &text), SDB_NOTFOUND);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

START_TEST(savepoints_and_aborts_undo_buffered_changes)
{
    sdb_txn *txn = begin_with_documents(), *other = kv_begin(db, SDB_TXN_READ);
    uint64_t savepoint;

    OK(sdb_savepoint_set(txn, &savepoint));
    OK(sdb_text_delete(txn, text, 3));
    FINDS(txn, "bird", NULL, "");
    OK(add(txn, 4, "Birds", "only in the buffer"));
    OK(sdb_savepoint_rollback(txn, savepoint));
    FINDS(txn, "bird", NULL, "3 ");
    OK(sdb_txn_commit(txn));
    FINDS(other, "bird", NULL, "");
    sdb_txn_abort(other);

    txn = kv_begin(db, SDB_TXN_WRITE);
    OK(add(txn, 5, "Birds", ""));
    sdb_txn_abort(txn);
    txn = kv_begin(db, SDB_TXN_READ);
    FINDS(txn, "bird", NULL, "3 ");
    IS(add(txn, 6, "", ""), SDB_READONLY);
    sdb_txn_abort(txn);
}
END_TEST

START_TEST(replace_delete_and_optimize_keep_statistics_exact)
{
    sdb_slice columns[] = {TEXT("Fish"), {NULL, 0}};
    sdb_text_stats stats = {.size = sizeof stats};
    sdb_txn *txn;

    OK(sdb_txn_commit(begin_with_documents()));
    txn = kv_begin(db, SDB_TXN_WRITE);
    SAYS(add(txn, 1, "", ""), SDB_EXISTS, "document 1");
    SAYS(sdb_text_delete(txn, text, 9), SDB_NOTFOUND, "document 9");
    SAYS(sdb_text_replace(txn, text, 1, columns, 1), SDB_INVALID, "2 columns");
    OK(sdb_text_replace(txn, text, 1, columns, 2));
    OK(sdb_text_delete(txn, text, 3));
    OK(sdb_text_stat(txn, text, &stats));
    ck_assert(stats.documents == 2 && stats.words == 5 && stats.deleted_documents == 2);
    OK(sdb_text_optimize(txn, text, NULL, NULL));
    OK(sdb_text_stat(txn, text, &stats));
    ck_assert(stats.documents == 2 && stats.deleted_documents == 0 && stats.segments == 1);
    FINDS(txn, "cat OR fish OR bird", NULL, "1 2 ");
    OK(sdb_text_check(txn, text, NULL, NULL));
    OK(sdb_txn_commit(txn));
}
END_TEST

START_TEST(options_choose_order_syntax_and_weights)
{
    const double weights[] = {0, 1};
    sdb_txn *txn = begin_with_documents();
    sdb_text_search_options options = {.size = sizeof options};
    sdb_text_results *results;
    uint64_t count;
    double score;
    int64_t id;

    FINDS(txn, "dog", &options, "2 1 ");
    options.order = SDB_TEXT_BY_ID;
    FINDS(txn, "dog", &options, "1 2 ");
    options.order = SDB_TEXT_BY_ID_DESC;
    options.syntax = SDB_TEXT_ANY_WORDS;
    FINDS(txn, "(grass, \"sing", &options, "3 1 ");
    options.syntax = SDB_TEXT_ALL_WORDS;
    FINDS(txn, "(grass, \"cat", &options, "1 ");
    FINDS(txn, "?", &options, "");
    options = (sdb_text_search_options){.size = sizeof options, .limit = 1, .weights = weights,
                                        .weight_count = 2, .ranking = SDB_TEXT_TFIDF};
    OK(sdb_text_search(txn, text, "cat", &options, &results));
    OK(sdb_text_next(results, &id, &score));
    ck_assert_int_eq(id, 2);
    ck_assert_double_eq_tol(score, (1 + log(4.0 / 3)) * sqrt(1.0 / 4), 1e-12);
    IS(sdb_text_next(results, &id, &score), SDB_END);
    OK(sdb_text_count(results, &count));
    ck_assert_uint_eq(count, 2);
    sdb_txn_abort(txn);
    sdb_text_results_close(results);
}
END_TEST

START_TEST(highlights_mark_only_what_matched)
{
    sdb_slice body = TEXT("A cat & a dog sleep in the long grass behind the old house"), marked;
    sdb_text_markup markup = {.size = sizeof markup, .max_words = 3, .escape_html = 1};
    sdb_txn *txn = begin_with_documents();
    sdb_text_results *results;
    int64_t id;

    OK(sdb_text_search(txn, text, "\"long grass\" OR (dog AND fish)", NULL, &results));
    SAYS(sdb_text_highlight(results, 1, body, NULL, &marked), SDB_INVALID, "no current result");
    OK(sdb_text_next(results, &id, NULL));
    OK(sdb_text_highlight(results, 1, body, &markup, &marked));
    ck_assert_str_eq(marked.data,
                     "A cat &amp; a dog sleep in the <b>long grass</b> behind the old house");
    OK(sdb_text_snippet(results, 1, body, &markup, &marked));
    ck_assert_str_eq(marked.data, "...<b>long grass</b> behind...");
    OK(sdb_text_snippet(results, 0, (sdb_slice){NULL, 0}, NULL, &marked));
    ck_assert_uint_eq(marked.size, 0);
    SAYS(sdb_text_snippet(results, 2, body, NULL, &marked), SDB_INVALID, "no column 2");
    sdb_text_results_close(results);
    sdb_txn_abort(txn);
}
END_TEST

START_TEST(less_detail_refuses_what_it_cannot_answer)
{
    const double weights[] = {2};
    sdb_text_options options = two_columns;
    sdb_text_search_options weighted = {.size = sizeof weighted, .weights = weights,
                                        .weight_count = 1};
    char ids[256];
    sdb_txn *txn;

    sdb_text_close(text);
    options.detail = _i ? SDB_TEXT_FREQUENCIES : SDB_TEXT_COLUMNS;
    OK(sdb_text_create(db, "less", &options, &text));
    txn = begin_with_documents();
    FINDS(txn, "ch* OR dog", NULL, "2 1 ");
    IS(list_ids(txn, "\"long grass\"", NULL, ids), SDB_INVALID);
    IS(list_ids(txn, "title: c*", NULL, ids), _i ? SDB_INVALID : SDB_OK);
    ck_assert_str_eq(ids, _i ? "" : "1 ");
    IS(list_ids(txn, "b*", &weighted, ids), _i ? SDB_INVALID : SDB_OK);
    ck_assert_str_eq(ids, _i ? "" : "3 1 ");
    sdb_txn_abort(txn);
}
END_TEST

START_TEST(bad_arguments_are_refused_and_create_nothing)
{
    static const char *const twice[] = {"a", "A"};
    const double weights[] = {NAN};
    sdb_text_options options = {sizeof options, twice, 2, NULL, 0};
    sdb_text_search_options search = {.size = sizeof search, .weights = weights, .weight_count = 1};
    sdb_txn *txn = begin_with_documents();
    sdb_keyspace *keyspace;
    sdb_text *other;
    char ids[256], query[300] = "";

    SAYS(sdb_text_create(db, "u", &options, &other), SDB_INVALID, "duplicate");
    options.column_count = SDB_TEXT_COLUMNS_MAX + 1;
    SAYS(sdb_text_create(db, "u", &options, &other), SDB_LIMIT, "2000");
    options = (sdb_text_options){.size = sizeof options, .tokenizer = "unknown"};
    SAYS(sdb_text_create(db, "u", &options, &other), SDB_INVALID, "no such tokenizer");
    options.size = 0;
    SAYS(sdb_text_create(db, "u", &options, &other), SDB_INVALID, "size");
    IS(sdb_keyspace_open(db, "u", SDB_KEYSPACE_MUST_EXIST, &keyspace), SDB_NOTFOUND);
    IS(sdb_text_create(db, "t", &two_columns, &other), SDB_EXISTS);
    keyspace = kv_keyspace(db, "u");
    IS(sdb_text_open(db, "u", &other), SDB_NOTFOUND);
    kv_put_text(keyspace, "key", "value");
    IS(sdb_text_open(db, "u", &other), SDB_INVALID);
    kv_put_text(keyspace, "\x10options", "\x01\x01unterminated");
    IS(sdb_text_open(db, "u", &other), SDB_CORRUPT);

    SAYS(list_ids(txn, "cat AND )", NULL, ids), SDB_INVALID, "at byte 8");
    SAYS(list_ids(txn, "cat", &search, ids), SDB_INVALID, "finite");
    IS(list_ids(NULL, "cat", NULL, ids), SDB_INVALID);
    memset(query, 'x', 256);
    memcpy(query + 256, "~1", 3);
    SAYS(list_ids(txn, query, NULL, ids), SDB_LIMIT, "255 characters");
    sdb_txn_abort(txn);
}
END_TEST

static int count_down(void *context, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    return --*(int *)context <= 0;
}

START_TEST(long_searches_obey_the_memory_limit_and_cancellation)
{
    static const char *const queries[] = {"w*", "*7", "\"common w\"*", "NEAR(common other)",
                                          "common NOT other", "w1234~2 OR common"};
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    sdb_text_search_options options = {.size = sizeof options, .limit = 1};
    char ids[256], body[64];
    int polls;

    for (int id = 0; id < 20000; id++) {
        (void)snprintf(body, sizeof body, "common w%d other", id);
        MUST(add(txn, id, "", body));
    }
    FINDS(txn, "w* NOT w0", &options, "1 "); /* an expansion has no limit of its own */
    options.memory_bytes = 100000;
    FINDS(txn, "common", &options, "0 ");
    SAYS(list_ids(txn, "w*", &options, ids), SDB_LIMIT, "100000 bytes");
    options = (sdb_text_search_options){.size = sizeof options, .limit = 1, .progress = count_down,
                                        .context = &polls};
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) {
        polls = 1;
        IS(list_ids(txn, queries[i], &options, ids), SDB_CANCELLED);
        ck_assert_int_eq(polls, 0);
    }
    sdb_txn_abort(txn);
}
END_TEST

START_TEST(synonyms_count_a_position_once)
{
    struct text_query_options parse = {&sdb__mem_default, NULL, names, 2, 0, TEXT_SYNTAX_FTS5};
    struct text_search_options options = TEXT_SEARCH_OPTIONS_INIT;
    struct text_term synonyms[] = {
        {(const uint8_t *)"dog", 3, TEXT_TERM_EXACT, 0, &synonyms[1], false, false},
        {(const uint8_t *)"chase", 5, TEXT_TERM_EXACT, 0, NULL, false, false}};
    sdb_txn *txn = begin_with_documents();
    const struct text_instance *instances;
    struct text_search *search;
    struct text_query *query;
    struct inv_reader *reader;
    double score;
    size_t count;
    int64_t rowid;

    OK(sdb__text_api_borrow_tokenizer(text, &parse.tokenizer));
    OK(sdb__text_query_parse(&parse, "dog", 3, &query, NULL));
    sdb__text_api_return_tokenizer(text, parse.tokenizer);
    query->phrases[0]->terms[0].synonym = synonyms;
    options.ranking.formula = TEXT_FORMULA_TFIDF;
    OK(sdb__text_api_read(txn, text, &reader));
    OK(sdb__text_search_open(reader, query, &options, &search));
    OK(sdb__text_search_seek(search, 2, &rowid));
    OK(sdb__text_search_score(search, NULL, &score));
    ck_assert_double_eq_tol(score, (1 + log(4.0 / 3)) * sqrt(3.0 / 4), 1e-12);
    OK(sdb__text_search_instances(search, &instances, &count));
    ck_assert(count == 3 && instances[2].column == 1 && instances[2].position == 1);
    sdb__text_search_close(search);
    sdb__inv_reader_close(reader);
    sdb__text_query_free(query);
    sdb_txn_abort(txn);
}
END_TEST

static sdb_status search_and_highlight(sdb_txn *txn)
{
    sdb_text_search_options options = {.size = sizeof options, .limit = 1};
    sdb_text_results *results = NULL;
    sdb_slice marked = {"", 0};
    int64_t id = 0;
    sdb_status status =
        sdb_text_search(txn, text, "NEAR(ch* dog) OR \"s c\"* OR d*", &options, &results);

    if (status == SDB_OK) status = sdb_text_next(results, &id, NULL);
    if (status == SDB_OK)
        status = sdb_text_snippet(results, 1, TEXT("Dogs chase cats"), NULL, &marked);
    if (status == SDB_OK) ck_assert_str_eq(marked.data, "<b>Dogs</b> <b>chase</b> cats");
    sdb_text_results_close(results);
    return status;
}

START_TEST(every_failed_allocation_is_reported_and_leaks_nothing)
{
    struct kv_ledger ledger = {.left = -1, .once = true};
    sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status = SDB_NOMEM;
    long allowed = 0;
    sdb_txn *txn;

    options.allocator = &allocator;
    options.flags = SDB_OPEN_NO_THREADS;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_text_create(db, "t", &two_columns, &text));
    OK(sdb_txn_commit(begin_with_documents()));
    for (; status == SDB_NOMEM; allowed++) {
        sdb_text_close(text);
        text = NULL;
        txn = kv_begin(db, SDB_TXN_WRITE);
        ledger.left = allowed;
        ledger.once = true;
        status = sdb_text_open(db, "t", &text);
        if (status == SDB_OK) status = add(txn, 4, "Deer", "A deer does not dig its den in a dell");
        if (status == SDB_OK) status = search_and_highlight(txn);
        ledger.left = -1;
        sdb_txn_abort(txn);
    }
    OK(status);
    ck_assert_int_gt(allowed, 20);
    close_index();
    ck_assert_int_eq(ledger.out, 0);
}
END_TEST

enum { THREADS = 3, DOCUMENTS_EACH = 60 };

static void *write_and_search(void *argument)
{
    int first = *(const int *)argument;
    char word[32], ids[256];

    for (int id = first; id < first + DOCUMENTS_EACH; id++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

        (void)snprintf(word, sizeof word, "w%d", id);
        MUST(add(txn, id, word, "shared words"));
        MUST(list_ids(txn, word, NULL, ids));
        if (strtol(ids, NULL, 10) != id) ck_abort_msg("%s found '%s'", word, ids);
        MUST(sdb_txn_commit(txn));
    }
    return NULL;
}

START_TEST(threads_share_a_handle_without_conflicts)
{
    pthread_t threads[THREADS];
    int firsts[THREADS];
    sdb_text_results *results;
    uint64_t count;
    sdb_txn *txn;

    for (int i = 0; i < THREADS; i++) {
        firsts[i] = 1 + i * DOCUMENTS_EACH;
        ck_assert_int_eq(pthread_create(&threads[i], NULL, write_and_search, &firsts[i]), 0);
    }
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_text_search(txn, text, "\"shared words\"", NULL, &results));
    OK(sdb_text_count(results, &count));
    ck_assert_uint_eq(count, (uint64_t)THREADS * DOCUMENTS_EACH);
    sdb_text_results_close(results);
    sdb_txn_abort(txn);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("text_api");
    TCase *shared = tcase_create("in_memory"), *own = tcase_create("own_database");

    tcase_set_timeout(shared, 120);
    tcase_set_timeout(own, 120);
    tcase_add_checked_fixture(shared, open_index, close_index);
    tcase_add_test(shared, threads_share_a_handle_without_conflicts);
    suite_add_tcase(suite, shared);
    if (suite_is_quick_tsan()) return suite_run(suite);
    tcase_add_test(shared, savepoints_and_aborts_undo_buffered_changes);
    tcase_add_test(shared, replace_delete_and_optimize_keep_statistics_exact);
    tcase_add_test(shared, options_choose_order_syntax_and_weights);
    tcase_add_test(shared, highlights_mark_only_what_matched);
    tcase_add_loop_test(shared, less_detail_refuses_what_it_cannot_answer, 0, 2);
    tcase_add_test(shared, bad_arguments_are_refused_and_create_nothing);
    tcase_add_test(shared, long_searches_obey_the_memory_limit_and_cancellation);
    tcase_add_test(shared, synonyms_count_a_position_once);
    tcase_add_test(own, commit_writes_the_buffer_and_survives_power_loss);
    tcase_add_test(own, every_failed_allocation_is_reported_and_leaks_nothing);
    suite_add_tcase(suite, own);
    return suite_run(suite);
}
