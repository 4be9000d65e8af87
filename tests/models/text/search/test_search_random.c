/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_search_random.c: random queries against a brute-force evaluator, pruned ranking against
 * exhaustive ranking, and, if SQLite is installed, matches, instances and scores against FTS5.
 */
#include <math.h>
#include <string.h>
#ifdef COMPARE_WITH_FTS5
#include <sqlite3.h>
#endif
#include "engine/base/bytes.h"
#include "index/inverted/search/levenshtein.h"
#include "index/inverted/search/phrase_cursor.h"
#include "tests/index/kv/kv_fixture.h"
#include "tests/models/text/search/search_model.h"

enum { DOCUMENTS_MAX = 6000 };

static uint64_t seed;
static struct search_model model;
static sdb_txn *txn;
static struct inv_reader *reader;
static char text[MODEL_TEXT];
static struct model_match wanted[DOCUMENTS_MAX];

#define EXPECT(condition)                                                                          \
    do {                                                                                           \
        if (!(condition)) ck_abort_msg("%s fails for: %s", #condition, text);                      \
    } while (0)

static void begin(uint64_t round, size_t documents)
{
    model_open(&model, seed * 1000 + round, documents);
    txn = kv_begin(model.db, SDB_TXN_READ);
    OK(sdb__text_api_read(txn, model.text, &reader));
}

static void end(void)
{
    sdb__inv_reader_close(reader);
    sdb_txn_abort(txn);
    model_close(&model);
}

static struct text_search *open_search(const struct text_query *query,
                                       const struct text_search_options *options)
{
    struct text_search *search = NULL;

    MUST(sdb__text_search_open(reader, query, options, &search));
    return search;
}

static int64_t random_rowid(void)
{
    int64_t rowid = model.documents[model_random(&model, (uint32_t)model.document_count)].rowid;

    return rowid < INT64_MAX ? rowid + model_random(&model, 2) : rowid;
}

static struct text_search_options random_options(double *weights)
{
    struct text_search_options options = TEXT_SEARCH_OPTIONS_INIT;

    options.ranking = model_ranking(&model, weights);
    options.colocated = model_random(&model, 4) == 0;
    if (model_random(&model, 5) == 0) options.min_rowid = random_rowid();
    if (model_random(&model, 5) == 0) options.max_rowid = random_rowid();
    return options;
}

static void expect_current(struct text_search *search, int64_t rowid,
                           const struct model_match *match)
{
    struct model_match current = model_current(search, rowid);

    EXPECT(current.rowid == match->rowid);
    EXPECT(current.digest == match->digest);
    EXPECT(fabs(current.score - match->score) <= 1e-12 * fabs(match->score));
}

static void check_rowid_order(const struct text_query *query,
                              const struct text_search_options *options,
                              const struct model_match *matches, size_t count)
{
    struct text_search *search = open_search(query, options);
    bool descending = options->order == TEXT_ORDER_ROWID_DESC;
    uint64_t counted;
    int64_t rowid;

    for (size_t i = 0; i < count; i++) {
        EXPECT(sdb__text_search_next(search, &rowid) == SDB_OK);
        expect_current(search, rowid, &matches[descending ? count - 1 - i : i]);
    }
    EXPECT(sdb__text_search_next(search, &rowid) == SDB_END);
    for (int round = 0; round < 6; round++) {
        int64_t target = random_rowid();
        size_t skipped = 0;
        sdb_status status = sdb__text_search_seek(search, target, &rowid);

        MUST(sdb__text_search_count(search, &counted));
        EXPECT(counted == count);
        for (size_t i = 0; i < count; i++)
            skipped += descending ? matches[i].rowid > target : matches[i].rowid < target;
        for (size_t i = skipped; i < skipped + 2; i++) {
            EXPECT(status == (i < count ? SDB_OK : SDB_END));
            if (i < count) expect_current(search, rowid, &matches[descending ? count - 1 - i : i]);
            status = sdb__text_search_next(search, &rowid);
        }
    }
    sdb__text_search_close(search);
}

static void check_rank_order(const struct text_query *query,
                             const struct text_search_options *options,
                             const struct model_match *matches, size_t count)
{
    struct text_search *search = open_search(query, options);
    struct model_match last = {0, HUGE_VAL, 0};
    int64_t rowid;

    for (size_t i = 0; i < count; i++) {
        size_t at = 0;
        double score, recomputed;

        EXPECT(sdb__text_search_next(search, &rowid) == SDB_OK);
        while (at + 1 < count && matches[at].rowid != rowid) at++;
        expect_current(search, rowid, &matches[at]);
        MUST(sdb__text_search_score(search, NULL, &score));
        MUST(sdb__text_search_score(search, &options->ranking, &recomputed));
        EXPECT(score == recomputed);
        EXPECT(score < last.score || (score == last.score && rowid > last.rowid));
        last = (struct model_match){rowid, score, 0};
    }
    EXPECT(sdb__text_search_next(search, &rowid) == SDB_END);
    sdb__text_search_close(search);
}

static size_t check_query(void)
{
    double weights[MODEL_COLUMNS];
    struct text_search_options options = random_options(weights);
    struct text_query *query = model_parse(&model, text);
    struct text_search *search = open_search(query, &options);
    uint64_t documents[MODEL_PHRASES], counted;
    size_t first = 0, count = model_evaluate(&model, query, &options.ranking, wanted, documents);

    for (uint32_t i = 0; i < query->phrase_count; i++) {
        MUST(sdb__text_search_phrase_documents(search, i, &counted));
        EXPECT(counted == documents[i]);
    }
    sdb__text_search_close(search);
    while (first < count && wanted[first].rowid < options.min_rowid) first++;
    while (count > first && wanted[count - 1].rowid > options.max_rowid) count--;
    options.order = (enum text_order)model_random(&model, 3);
    if (options.order == TEXT_ORDER_RANK)
        check_rank_order(query, &options, wanted + first, count - first);
    else
        check_rowid_order(query, &options, wanted + first, count - first);
    sdb__text_query_free(query);
    return count - first;
}

START_TEST(results_equal_brute_force)
{
    static const size_t sizes[] = {8, 60, 700};
    size_t matches = 0;

    for (unsigned round = 0; round < suite_count(3, 30); round++) {
        begin(round, sizes[round % 3]);
        for (unsigned i = 0; i < suite_counts(100, 300, 300); i++) {
            model_query_text(&model, true, text);
            matches += check_query();
        }
        end();
    }
    ck_assert_uint_gt(matches, suite_counts(3000, 10000, 10000));
}
END_TEST

static void check_pruning(void)
{
    static const uint64_t limits[] = {1, 3, 10, 100};
    double weights[MODEL_COLUMNS], scores[2];
    struct text_search_options options = random_options(weights);
    struct text_query *query = model_parse(&model, text);
    struct text_search *searches[2];
    int64_t rowids[2];

    if (model_random(&model, 20) == 0) weights[0] = -1; /* allows no bounds */
    options.order = TEXT_ORDER_RANK;
    searches[0] = open_search(query, &options);
    options.limit = limits[model_random(&model, 4)];
    searches[1] = open_search(query, &options);
    for (uint64_t i = 0; i < options.limit; i++) {
        sdb_status status = sdb__text_search_next(searches[0], &rowids[0]);

        if (status == SDB_END) break;
        MUST(status);
        EXPECT(sdb__text_search_next(searches[1], &rowids[1]) == SDB_OK);
        for (int k = 0; k < 2; k++) MUST(sdb__text_search_score(searches[k], NULL, &scores[k]));
        EXPECT(rowids[0] == rowids[1]);
        EXPECT(scores[0] == scores[1] || (isnan(scores[0]) && isnan(scores[1])));
    }
    EXPECT(sdb__text_search_next(searches[1], &rowids[1]) == SDB_END);
    for (int k = 0; k < 2; k++) sdb__text_search_close(searches[k]);
    sdb__text_query_free(query);
}

static void write_flat_or(uint32_t terms)
{
    size_t used = 0;

    for (uint32_t i = 0; i < terms; i++)
        used += (size_t)snprintf(text + used, sizeof text - used, "%s%s", i ? " OR " : "",
                                 model.words[model_random(&model, 12 + 5 * i)]);
}

START_TEST(pruned_ranking_equals_exhaustive_ranking)
{
    for (unsigned round = 0; round < suite_count(1, 20); round++) {
        begin(round, DOCUMENTS_MAX);
        ck_assert_uint_gt(reader->segment_count, 1);
        for (unsigned i = 0; i < suite_counts(150, 500, 500); i++) {
            if (i % 3) model_query_text(&model, true, text);
            else write_flat_or(i % 2 ? 1 : 2 + model_random(&model, 24));
            check_pruning();
        }
        end();
    }
}
END_TEST

/* ---- edit distance on bytes that are not ASCII ---------------------------------------------- */

static sdb_slice random_bytes(uint8_t *bytes)
{
    static const uint8_t alphabet[] = {0, 'a', 'b', 0x80, 0xa9, 0xc3, 0xe2, 0xff};
    size_t size = 1 + model_random(&model, 6);

    for (size_t i = 0; i < size; i++) bytes[i] = alphabet[model_random(&model, sizeof alphabet)];
    return (sdb_slice){bytes, size};
}

START_TEST(fuzzy_search_never_skips_a_match)
{
    struct levenshtein matcher, other;
    uint8_t bytes[3][8];
    unsigned skips = 0;
    sdb_slice target, ignored;

    model.random = seed;
    for (unsigned round = 0; round < suite_count(100000, 5000000); round++) {
        sdb_slice word = random_bytes(bytes[0]), term = random_bytes(bytes[1]);
        sdb_slice later = random_bytes(bytes[2]);
        enum levenshtein_result result;

        MUST(sdb__levenshtein_init(&matcher, word, 1 + round % 2));
        MUST(sdb__levenshtein_init(&other, word, 1 + round % 2));
        result = sdb__levenshtein_test(&matcher, term, &target);
        if (result != LEVENSHTEIN_SEEK && result != LEVENSHTEIN_END) continue;
        memcpy(bytes[2], bytes[1], model_random(&model, (uint32_t)term.size));
        if (compare_bytes(later.data, later.size, term.data, term.size) < 0) continue;
        if (result == LEVENSHTEIN_SEEK) {
            ck_assert_int_gt(compare_bytes(target.data, target.size, term.data, term.size), 0);
            if (compare_bytes(later.data, later.size, target.data, target.size) >= 0) continue;
        }
        ck_assert_int_ne(sdb__levenshtein_test(&other, later, &ignored), LEVENSHTEIN_MATCH);
        skips++;
    }
    ck_assert_uint_gt(skips, 1000);
    OK(sdb__levenshtein_init(&matcher, TEXT("ärger"), 1));
    ck_assert_int_eq(sdb__levenshtein_test(&matcher, TEXT("€rger"), &target), LEVENSHTEIN_MATCH);
    ck_assert_int_ne(sdb__levenshtein_test(&matcher, TEXT("aerger"), &target), LEVENSHTEIN_MATCH);
}
END_TEST

#ifdef COMPARE_WITH_FTS5
/* An auxiliary function that returns the digest of the current row's instances. */
static void digest_function(const Fts5ExtensionApi *api, Fts5Context *match,
                            sqlite3_context *result, int argument_count, sqlite3_value **arguments)
{
    uint64_t digest = 0;
    int count = 0, phrase, column, position;

    (void)argument_count;
    (void)arguments;
    EXPECT(api->xInstCount(match, &count) == SQLITE_OK);
    for (int i = 0; i < count; i++) {
        EXPECT(api->xInst(match, i, &phrase, &column, &position) == SQLITE_OK);
        digest = model_digest(digest, (uint32_t)phrase, (uint32_t)column, (uint32_t)position);
    }
    sqlite3_result_int64(result, (int64_t)digest);
}

static sqlite3_stmt *prepare(sqlite3 *db, const char *sql)
{
    sqlite3_stmt *statement = NULL;

    ck_assert_msg(sqlite3_prepare_v2(db, sql, -1, &statement, NULL) == SQLITE_OK, "%s",
                  sqlite3_errmsg(db));
    return statement;
}

static sqlite3 *copy_to_fts5(void)
{
    sqlite3 *db;
    sqlite3_stmt *statement;
    fts5_api *api = NULL;

    ck_assert_int_eq(sqlite3_open(":memory:", &db), SQLITE_OK);
    statement = prepare(db, "SELECT fts5(?)");
    sqlite3_bind_pointer(statement, 1, (void *)&api, "fts5_api_ptr", NULL);
    sqlite3_step(statement);
    sqlite3_finalize(statement);
    ck_assert(api && api->xCreateFunction(api, "digest", NULL, digest_function, NULL) == SQLITE_OK);
    ck_assert(!sqlite3_exec(db, "CREATE VIRTUAL TABLE t USING fts5(x, y, z); BEGIN", 0, 0, 0));
    statement = prepare(db, "INSERT INTO t(rowid, x, y, z) VALUES(?, ?, ?, ?)");
    for (size_t i = 0; i < model.document_count; i++) {
        char columns[MODEL_COLUMNS][MODEL_TEXT];

        if (!model.documents[i].live) continue;
        sqlite3_bind_int64(statement, 1, model.documents[i].rowid);
        for (int column = 0; column < MODEL_COLUMNS; column++) {
            model_column_text(&model, &model.documents[i], column, columns[column]);
            sqlite3_bind_text(statement, 2 + column, columns[column], -1, SQLITE_STATIC);
        }
        ck_assert_int_eq(sqlite3_step(statement), SQLITE_DONE);
        sqlite3_reset(statement);
    }
    sqlite3_finalize(statement);
    ck_assert(!sqlite3_exec(db, "COMMIT", 0, 0, 0));
    return db;
}

/*
 * When a leaf below an OR or NOT fails on positions, FTS5 can keep instances of the failed branch,
 * or lose those of a later row. Which it does depends on the state of its cursors. It can also
 * report the excluded side of a NOT below an OR: `(a NOT b) OR c` highlights b in the row "b c".
 */
static bool upsets_fts5(const struct text_node *node, bool is_optional)
{
    if (is_optional && node->kind == TEXT_NODE_NOT) return true;
    for (uint32_t i = 0; i < node->child_count; i++)
        if (upsets_fts5(node->children[i], is_optional || node->kind != TEXT_NODE_AND)) return true;
    return is_optional && node->phrase_count &&
           (node->phrase_count > 1 || !phrase_is_bare_term(node->phrases[0]));
}

/* Returns the number of matches, and adds those whose instances differ to *excused. */
static size_t compare_with_fts5(sqlite3_stmt *statement, size_t *excused)
{
    double weights[MODEL_COLUMNS];
    struct text_search_options options = TEXT_SEARCH_OPTIONS_INIT;
    struct text_query *query = model_parse(&model, text);
    struct text_search *search;
    size_t count = 0;
    int64_t rowid;

    options.ranking = model_ranking(&model, weights);
    options.ranking.formula = TEXT_FORMULA_FTS5;
    search = open_search(query, &options);
    for (int i = 0; i < MODEL_COLUMNS; i++) sqlite3_bind_double(statement, 1 + i, weights[i]);
    sqlite3_bind_text(statement, 4, text, -1, SQLITE_STATIC);
    for (; sqlite3_step(statement) == SQLITE_ROW; count++) {
        struct model_match ours;

        EXPECT(sdb__text_search_next(search, &rowid) == SDB_OK);
        EXPECT(rowid == sqlite3_column_int64(statement, 0));
        ours = model_current(search, rowid);
        if (ours.digest == (uint64_t)sqlite3_column_int64(statement, 1)) {
            EXPECT(-ours.score == sqlite3_column_double(statement, 2));
        } else {
            EXPECT(upsets_fts5(query->root, false));
            ++*excused;
        }
    }
    EXPECT(sqlite3_reset(statement) == SQLITE_OK);
    EXPECT(sdb__text_search_next(search, &rowid) == SDB_END);
    sdb__text_search_close(search);
    sdb__text_query_free(query);
    return count;
}

START_TEST(matches_instances_and_scores_equal_fts5)
{
    size_t matches = 0, excused = 0;

    for (unsigned round = 0; round < suite_count(1, 30); round++) {
        sqlite3 *db;
        sqlite3_stmt *statement;

        begin(round, 300);
        db = copy_to_fts5();
        statement = prepare(db, "SELECT rowid, digest(t), bm25(t, ?, ?, ?) FROM t(?)");
        for (int i = 0; i < 400; i++) {
            model_query_text(&model, false, text);
            matches += compare_with_fts5(statement, &excused);
        }
        sqlite3_finalize(statement);
        ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
        end();
    }
    printf("FTS5 reports other instances for %zu of %zu rows\n", excused, matches);
    (void)fflush(stdout);
    ck_assert_uint_gt(matches, 5000);
    ck_assert_uint_lt(excused, matches / 20);
}
END_TEST
#endif

int main(void)
{
    Suite *suite = suite_create("search_random");
    TCase *cases = tcase_create("random");

    seed = suite_seed("test_search_random", 1);
    tcase_set_timeout(cases, 600);
    tcase_add_test(cases, results_equal_brute_force);
    tcase_add_test(cases, pruned_ranking_equals_exhaustive_ranking);
    tcase_add_test(cases, fuzzy_search_never_skips_a_match);
#ifdef COMPARE_WITH_FTS5
    if (sqlite3_compileoption_used("ENABLE_FTS5"))
        tcase_add_test(cases, matches_instances_and_scores_equal_fts5);
    else
#endif
        puts("skipped: the comparison with FTS5, which is not installed");
    (void)fflush(stdout);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
