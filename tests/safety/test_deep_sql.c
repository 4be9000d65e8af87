/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_deep_sql.c: on a small stack, nested SQL gets its answer or an error, and never a crash.
 *
 * A bisection finds the deepest nesting that a stack admits, where an overflow is most likely.
 */
#include <check.h>
#include <limits.h>
#include <sdb/sdb.h>
#include <sdb/sql.h>

#include "engine/sync/stack.h"
#include "tests/lib/suite.h"
#include "tests/safety/deep_statements.h"

#define MUST(call) ck_assert_msg((call) == SDB_OK, "%s", sdb_errmsg())

enum { LARGE_KIB = 8192, TEXT_BYTES = 1 << 16, SHAPES = sizeof shapes / sizeof *shapes };

/* One statement at a time, so that each can run on another stack. */
struct session {
    sdb_db *db;
    sdb_sql *sql;
    const char *rest;
    sdb_stmt *stmt;
    sdb_status status;
    char message[512];
    uint64_t digest; /* of the rows so far */
};

static char *append(char *to, const char *pattern, int level, int depth)
{
    for (; *pattern; pattern++) {
        const char c = *pattern;

        if (strchr("#@^", c))
            to += snprintf(to, sizeof "1000", "%d",
                           c == '#' ? level : c == '@' ? level + 1 : depth + 1);
        else
            *to++ = c;
    }
    *to = '\0';
    return to;
}

static const char *text_of(const struct shape *shape, int depth)
{
    static char text[TEXT_BYTES];
    char *to = append(text, shape->before, 0, depth);

    for (int level = 1; level <= depth; level++) to = append(to, shape->open, level, depth);
    to = append(to, shape->core, 0, depth);
    for (int level = 1; level <= depth; level++) to = append(to, shape->close, level, depth);
    ck_assert(append(to, shape->after, 0, depth) < text + sizeof text);
    return text;
}

static void *keep_message(struct session *s)
{
    (void)snprintf(s->message, sizeof s->message, "%s", s->status ? sdb_errmsg() : "");
    return NULL;
}

static void *prepare(void *context)
{
    struct session *s = context;
    size_t size = 0;

    s->status = sdb_stmt_prepare(s->sql, s->rest, strlen(s->rest), &s->stmt, &size);
    if (s->status == SDB_OK) s->rest += size;
    return keep_message(s);
}

static void *run(void *context)
{
    struct session *s = context;
    uint64_t digest = s->digest;

    while ((s->status = sdb_stmt_step(s->stmt)) == SDB_OK) {
        const sdb_slice text = sdb_stmt_text(s->stmt, 0);

        for (size_t i = 0; i < text.size; i++) digest = digest * 31 + ((uint8_t *)text.data)[i];
        digest = digest * 31 + 1;
    }
    if (s->status == SDB_END) {
        s->status = SDB_OK;
        s->digest = digest;
    }
    return keep_message(s);
}

/* What the small stack refuses must then work on a large one. Returns whether it was refused. */
static bool is_refused(struct session *s, size_t kib, void *(*step)(void *context))
{
    suite_call_on_stack(kib, step, s);
    if (s->status == SDB_OK) return false;
    ck_assert_msg(s->status == SDB_LIMIT && strstr(s->message, "this thread's stack"), "%s",
                  s->message);
    suite_call_on_stack(LARGE_KIB, step, s);
    ck_assert_msg(s->status == SDB_OK, "after a refusal: %s", s->message);
    return true;
}

static bool is_admitted(const char *text, size_t kib, uint64_t *out_digest)
{
    struct session s = {.rest = text};
    bool has_refusal = false;

    MUST(sdb_open(":memory:", NULL, &s.db));
    MUST(sdb_sql_open(s.db, NULL, &s.sql));
    MUST(sdb_sql_exec(s.sql, deep_schema, NULL, NULL));
    while (*s.rest) {
        has_refusal |= is_refused(&s, kib, prepare);
        has_refusal |= is_refused(&s, kib, run);
        sdb_stmt_free(s.stmt);
    }
    sdb_sql_close(s.sql);
    MUST(sdb_close(s.db));
    *out_digest = s.digest;
    return !has_refusal;
}

static bool admits(const struct shape *shape, int depth, size_t kib)
{
    const char *text = text_of(shape, depth);
    uint64_t digest, wanted;
    const bool is_small_enough = is_admitted(text, kib, &digest);

    ck_assert_msg(is_admitted(text, LARGE_KIB, &wanted), "%s needs over 8 MiB", shape->name);
    ck_assert_msg(digest == wanted, "%s has other rows at depth %d", shape->name, depth);
    return is_small_enough;
}

static int deepest_admitted(const struct shape *shape, size_t kib)
{
    int low = 0, high = shape->deepest;

    if (admits(shape, high, kib)) return high;
    while (high - low > 1) {
        const int middle = high > 8 * low + 16 ? 4 * low + 8 : (low + high) / 2;

        *(admits(shape, middle, kib) ? &low : &high) = middle;
    }
    return low;
}

START_TEST(nesting_gets_its_answer_or_an_error)
{
    static const size_t sizes[] = {48, 128, 64, 96, 256, 512};
    const struct shape *shape = &shapes[_i];

    for (unsigned i = 0; i < suite_counts(1, 2, sizeof sizes / sizeof *sizes); i++) {
        const size_t kib = sizes[i] * sdb__stack_scale();
        int depth;

        if (kib << 10 < (size_t)PTHREAD_STACK_MIN) continue;
        depth = deepest_admitted(shape, kib);
        printf("%s: %d levels in %zu KiB\n", shape->name, depth, kib);
        (void)fflush(stdout);
        ck_assert_msg(depth >= 2, "%s is refused at an ordinary depth", shape->name);
    }
}
END_TEST

START_TEST(a_deep_table_leaves_the_others_readable)
{
    const struct shape check = {"", 0, "CREATE TABLE u(a CHECK (a = 0", "", "", " OR a = #", "))"};
    struct session s = {.rest = "BEGIN; SELECT * FROM t; COMMIT; SELECT * FROM u"};

    MUST(sdb_open(":memory:", NULL, &s.db));
    MUST(sdb_sql_open(s.db, NULL, &s.sql));
    MUST(sdb_sql_exec(s.sql, deep_schema, NULL, NULL));
    MUST(sdb_sql_exec(s.sql, text_of(&check, 900), NULL, NULL));
    while (*s.rest) {
        const bool has_refusal = is_refused(&s, 128 * sdb__stack_scale(), prepare);

        ck_assert_int_eq(has_refusal, !*s.rest);
        ck_assert_int_eq(is_refused(&s, 128 * sdb__stack_scale(), run), !*s.rest);
        sdb_stmt_free(s.stmt);
    }
    sdb_sql_close(s.sql);
    MUST(sdb_close(s.db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("deep_sql");
    TCase *cases = tcase_create("deep_sql");

    tcase_set_timeout(cases, 20);
    tcase_add_loop_test(cases, nesting_gets_its_answer_or_an_error, 0, SHAPES);
    tcase_add_test(cases, a_deep_table_leaves_the_others_readable);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
