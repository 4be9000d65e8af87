/* SPDX-License-Identifier: Apache-2.0 */
/* test_platform.c: what engine/platform/os.h promises on every platform. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/platform/futex.h"
#include "engine/platform/os.h"
#include "tests/lib/suite.h"

enum { HANDLES = 3, BYTES = 12, ROUNDS = 2000 };

static char path[32];

static void create_file(void)
{
    (void)snprintf(path, sizeof path, "platform-XXXXXX");
    ck_assert_int_eq(close(mkstemp(path)), 0);
}

static void remove_file(void)
{
    ck_assert_int_eq(unlink(path), 0);
}

static int open_file(int mode)
{
    const int fd = sdb__os_open(AT_FDCWD, path, mode, 0);

    ck_assert_int_ge(fd, 0);
    return fd;
}

static int lock(int fd, short type, int start, int size)
{
    return sdb__os_lock(fd, &(struct flock){.l_type = type, .l_start = start, .l_len = size});
}

static short lock_at(int fd, int byte)
{
    struct flock found = {.l_type = F_WRLCK, .l_start = byte, .l_len = 1};

    return (short)(sdb__os_lock_find(fd, &found) == 0 ? found.l_type : -1);
}

static bool sees_locks(short model[HANDLES][BYTES])
{
    const int fd = sdb__os_open(AT_FDCWD, path, O_RDONLY, 0);
    bool agrees = true;

    for (int byte = 0; byte < BYTES; byte++) {
        short expected = F_UNLCK;

        for (int h = 0; h < HANDLES; h++)
            if (model[h][byte] != F_UNLCK) expected = model[h][byte];
        agrees = agrees && lock_at(fd, byte) == expected;
    }
    return close(fd) == 0 && agrees;
}

static bool child_sees_locks(short model[HANDLES][BYTES])
{
    const pid_t child = fork();
    int status;

    if (child == 0) _exit(!sees_locks(model));
    return waitpid(child, &status, 0) == child && status == 0;
}

START_TEST(locks_belong_to_their_descriptor)
{
    static const short types[] = {F_RDLCK, F_RDLCK, F_WRLCK, F_UNLCK};
    uint64_t seed = suite_seed("locks", 1);
    short model[HANDLES][BYTES];
    int fds[HANDLES];

    for (int h = 0; h < HANDLES; h++) {
        fds[h] = open_file(O_RDWR);
        for (int byte = 0; byte < BYTES; byte++) model[h][byte] = F_UNLCK;
    }
    for (int round = 0; round < ROUNDS; round++) {
        const int own = (int)(random_next(&seed) % HANDLES);
        const int start = (int)(random_next(&seed) % BYTES);
        const int end = start + 1 + (int)(random_next(&seed) % (unsigned)(BYTES - start));
        const short type = types[random_next(&seed) % 4];
        bool conflicts = false;

        for (int h = 0; h < HANDLES; h++)
            for (int byte = start; h != own && type != F_UNLCK && byte < end; byte++)
                conflicts |= model[h][byte] == F_WRLCK ||
                             (model[h][byte] == F_RDLCK && type == F_WRLCK);
        ck_assert_int_eq(lock(fds[own], type, start, end < BYTES ? end - start : 0), -conflicts);
        for (int byte = start; !conflicts && byte < end; byte++) model[own][byte] = type;
        if (random_next(&seed) % 5 == 0) {
            ck_assert_int_eq(close(fds[own]), 0);
            fds[own] = open_file(O_RDWR);
            for (int byte = 0; byte < BYTES; byte++) model[own][byte] = F_UNLCK;
        }
        ck_assert(sees_locks(model));
        if (round % 20 == 0) ck_assert(child_sees_locks(model));
    }
    for (int h = 0; h < HANDLES; h++) ck_assert_int_eq(close(fds[h]), 0);
}
END_TEST

START_TEST(reopening_a_locked_file_leaks_no_descriptors)
{
    const int holder = open_file(O_RDWR), first = open_file(O_RDONLY);

    ck_assert_int_eq(lock(holder, F_WRLCK, 0, 1), 0);
    ck_assert(sdb__os_is_locked_by_process(first));
    ck_assert_int_eq(close(first), 0);
    for (int round = 0; round < 100; round++) {
        const int mode = round % 2 ? O_RDWR : O_RDONLY, fd = open_file(mode);

        ck_assert_int_le(fd, first + 1);
        ck_assert_int_eq(fcntl(fd, F_GETFL) & O_ACCMODE, mode);
        ck_assert_int_eq(close(fd), 0);
    }
    ck_assert_int_eq(close(holder), 0);
    ck_assert_int_eq(fcntl(first, F_GETFD), -1);
}
END_TEST

START_TEST(packets_keep_their_bounds_and_descriptors)
{
    char name[32], text[8], *own, *peers;
    int listener, client, server, memory, passed;

    (void)snprintf(name, sizeof name, "sdb-test-%llx", (unsigned long long)sdb__random_seed());
    ck_assert(sdb__os_local_connect(name) < 0 && errno == ECONNREFUSED);
    listener = sdb__os_local_listen(name);
    client = sdb__os_local_connect(name);
    server = sdb__os_local_accept(listener);
    memory = sdb__os_shared_create("test", 100, false, (void **)&own);
    ck_assert(server >= 0 && memory >= 0);
    ck_assert(sdb__os_packet_receive(client, text, sizeof text, &passed) < 0 && errno == EAGAIN);
    ck_assert_int_eq(sdb__os_packet_send(server, "abc", 3, -1), 0);
    ck_assert_int_eq(sdb__os_packet_send(server, "de", 2, memory), 0);
    ck_assert(sdb__os_packet_receive(client, text, sizeof text, &passed) == 3 && passed < 0);
    ck_assert(sdb__os_packet_receive(client, text, sizeof text, &passed) == 2 && passed >= 0);
    ck_assert_mem_eq(text, "dec", 3);

    ck_assert_ptr_null(sdb__os_shared_map(passed, 100, true));
    ck_assert_ptr_null(sdb__os_shared_map(passed, 1 << 20, false));
    peers = sdb__os_shared_map(passed, 100, false);
    own[99] = 'x';
    ck_assert(peers && peers[99] == 'x');

    ck_assert_int_eq(close(server), 0);
    ck_assert_int_eq(sdb__os_packet_receive(client, text, sizeof text, &passed), 0);
    sdb__os_local_unlisten(listener, name);
    ck_assert_int_eq(poll(&(struct pollfd){listener, POLLIN, 0}, 1, 0), 1);
    ck_assert(sdb__os_local_connect(name) < 0 && errno == ECONNREFUSED);
}
END_TEST

static futex turn;

static void take_turns(uint32_t first)
{
    for (uint32_t own = first, seen; own < ROUNDS; own += 2) {
        while ((seen = turn) != own) (void)sdb__futex_wait(&turn, seen, FUTEX_FOREVER);
        turn++;
        sdb__futex_wake(&turn, 1);
    }
}

static void *take_odd_turns(void *unused)
{
    take_turns(1);
    return unused;
}

START_TEST(no_wake_up_is_lost)
{
    pthread_t other;

    ck_assert(!sdb__futex_wait(&turn, 0, sdb__clock_now_ns() + 1000));
    ck_assert_int_eq(pthread_create(&other, NULL, take_odd_turns, NULL), 0);
    take_turns(0);
    ck_assert_int_eq(pthread_join(other, NULL), 0);
    ck_assert_uint_eq(turn, ROUNDS);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("platform");
    TCase *cases = tcase_create("platform");

    tcase_set_timeout(cases, 20);
    tcase_add_checked_fixture(cases, create_file, remove_file);
    tcase_add_test(cases, locks_belong_to_their_descriptor);
    tcase_add_test(cases, reopening_a_locked_file_leaks_no_descriptors);
    tcase_add_test(cases, packets_keep_their_bounds_and_descriptors);
    tcase_add_test(cases, no_wake_up_is_lost);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
