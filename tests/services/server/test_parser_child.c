/* SPDX-License-Identifier: Apache-2.0 */
/* test_parser_child.c: the replies of a parser that runs in a forked child. */
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "services/core/parser_process.h"
#include "tests/lib/suite.h"

static sdb_status refuse_input(sdb_slice input, uint64_t argument, struct text_writer *out)
{
    (void)argument;
    (void)out;
    return FAIL(SDB_INVALID, "cannot parse %s", (const char *)input.data);
}

/* sdb__parser_call() would prefer the program sdb-parser. */
static struct parser_process fork_parser(const struct isolated_parser *parser)
{
    char greeting[sizeof PARSER_GREETING] = "";
    int fds[2];
    pid_t pid;

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    pid = fork();
    if (pid == 0) sdb__parser_serve_forked(parser, fds[1]);
    ck_assert_int_gt(pid, 0);
    (void)close(fds[1]);
    ck_assert_int_eq(sdb__parser_receive(fds[0], greeting, sizeof greeting - 1, UINT64_MAX),
                     SDB_OK);
    return (struct parser_process){.pid = pid, .fd = fds[0]};
}

START_TEST(a_forked_parser_reports_why_it_refused_each_input)
{
    static const struct isolated_parser parser = {"test", refuse_input};
    static const char *const cases[][2] = {{"a", "cannot parse a"}, {"b", "cannot parse b"}};
    struct arena arena = {.allocator = &sdb__mem_default};
    struct parser_process process;

    (void)FAIL(SDB_BUSY, "an earlier failure");
    process = fork_parser(&parser);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct parser_call call = {.parser = &parser,
                                         .input = {cases[i][0], strlen(cases[i][0])}};
        sdb_slice reply;

        ck_assert_int_eq(sdb__parser_call(&process, &call, &arena, &reply), SDB_INVALID);
        ck_assert_str_eq(sdb_errmsg(), cases[i][1]);
    }
    sdb__parser_stop(&process);
    sdb__arena_done(&arena);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("parser child");
    TCase *tcase = tcase_create("forked");

    tcase_add_test(tcase, a_forked_parser_reports_why_it_refused_each_input);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
