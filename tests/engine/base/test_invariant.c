/* SPDX-License-Identifier: Apache-2.0 */
/* test_invariant.c: the run-time switch of assertions, and the assertions on mutexes. */
#include <check.h>
#include <pthread.h>
#include <setjmp.h>
#include <string.h>

#include "engine/base/invariant.h"
#include "engine/platform/os.h"
#include "index/kv/core/database.h"
#include "tests/lib/suite.h"

static struct {
    jmp_buf resume;
    const char *file, *condition;
    int line;
} failure;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static int evaluations, assertion_line;

static void record_failure(const char *file, int line, const char *condition)
{
    failure.file = file;
    failure.line = line;
    failure.condition = condition;
    longjmp(failure.resume, 1); /* NOLINT(cert-err52-cpp): a handler must not return */
}

static bool fails(void (*function)(void))
{
    sdb__invariant_set_handler(record_failure);
    if (setjmp(failure.resume)) return true; /* NOLINT(cert-err52-cpp): see record_failure */
    function();
    return false;
}

static bool evaluate(bool result)
{
    evaluations++;
    return result;
}

static void assert_true(void)
{
    assert(evaluate(true));
}

static void assert_false(void)
{
    assertion_line = __LINE__ + 1;
    assert(evaluate(false));
}

static void assert_held(void)
{
    ASSERT_HELD(&mutex);
}

static void assert_not_held(void)
{
    ASSERT_NOT_HELD(&mutex);
}

/* Breaks a rule of the library: a commit must be applied before it is published. */
static void publish_next_commit(void)
{
    static sdb_db db;

    sdb__snapshot_publish(&db, db.last_commit + 1);
}

START_TEST(tests_start_at_the_debug_level)
{
    ck_assert(sdb__invariant_is_on());
}
END_TEST

START_TEST(handler_gets_file_line_and_condition)
{
    evaluations = 0;
    ck_assert(!fails(assert_true));
    ck_assert(fails(assert_false));
    ck_assert_int_eq(evaluations, 2);
    ck_assert_str_eq(failure.file, __FILE__);
    ck_assert_int_eq(failure.line, assertion_line);
    ck_assert_str_eq(failure.condition, "evaluate(false)");
}
END_TEST

START_TEST(nothing_is_evaluated_without_a_handler)
{
    evaluations = 0;
    sdb__invariant_set_handler(NULL);
    assert_true();
    assert_false();
    ck_assert_int_eq(evaluations, 0);
}
END_TEST

START_TEST(library_assertions_follow_the_switch)
{
    ck_assert(fails(publish_next_commit));
    /* The second name is that of the amalgamation. */
    ck_assert(strstr(failure.file, "snapshot.c") || strstr(failure.file, "/sdb.c"));
    sdb__invariant_set_handler(NULL);
    publish_next_commit();
}
END_TEST

static void *check_from_other_thread(void *out_is_reported)
{
    *(bool *)out_is_reported = fails(assert_held) && !fails(assert_not_held);
    return NULL;
}

START_TEST(only_the_locking_thread_holds_a_mutex)
{
    bool is_reported = false;
    pthread_t thread;

    ck_assert(fails(assert_held));
    ck_assert(!fails(assert_not_held));
    ck_assert_int_eq(pthread_mutex_lock(&mutex), 0);
    ck_assert(!fails(assert_held));
    ck_assert(fails(assert_not_held));
    ck_assert_int_eq(pthread_create(&thread, NULL, check_from_other_thread, &is_reported), 0);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert(is_reported);
    ck_assert_int_eq(pthread_mutex_unlock(&mutex), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("invariant");
    TCase *tcase = tcase_create("invariant");

    tcase_add_test(tcase, tests_start_at_the_debug_level); /* first: the others change the level */
    tcase_add_test(tcase, handler_gets_file_line_and_condition);
    tcase_add_test(tcase, nothing_is_evaluated_without_a_handler);
    tcase_add_test(tcase, library_assertions_follow_the_switch);
    if (!sdb__os_mutex_is_held(&(pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER, true)) /* it can tell */
        tcase_add_test(tcase, only_the_locking_thread_holds_a_mutex);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
