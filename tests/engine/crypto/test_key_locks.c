/* SPDX-License-Identifier: Apache-2.0 */
/* test_key_locks.c: keys stay locked in memory in the child of a fork. */
#include <sdb/encryption.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/crypto/user_key.h"
#include "tests/index/kv/kv_fixture.h"

/* Returns -1 on a system that does not report it. */
static long locked_kib(void)
{
    static const char label[] = "VmLck:";
    FILE *file = fopen("/proc/self/status", "r");
    char line[256];
    long kib = -1;

    if (!file) return kib;
    while (fgets(line, sizeof line, file))
        if (strncmp(line, label, strlen(label)) == 0) kib = strtol(line + strlen(label), NULL, 10);
    (void)fclose(file);
    return kib;
}

static void expect_same_locks_in_child(void)
{
    const long in_parent = locked_kib();
    const pid_t child = fork();
    int status = -1;

    if (child == 0) _exit(locked_kib() != in_parent);
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(status, 0);
}

START_TEST(a_child_locks_the_keys_that_it_inherits)
{
    const uint8_t secret[SDB_RAW_KEY_BYTES] = {1};
    sdb_encryption_key *key;
    struct cipher *cipher;

    OK(sdb_encryption_key_from_bytes(secret, sizeof secret, &key));
    OK(key->open(key, NULL, &cipher));
    if (locked_kib() <= 0) (void)puts("# this system reports no locked memory");
    expect_same_locks_in_child();
    cipher->close(cipher);
    sdb_encryption_key_free(key);
    expect_same_locks_in_child();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("key_locks");
    TCase *cases = tcase_create("fork");

    tcase_add_test(cases, a_child_locks_the_keys_that_it_inherits);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
