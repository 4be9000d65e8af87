/* SPDX-License-Identifier: Apache-2.0 */
/* archive_encrypted.c: the archive of an encrypted database. */
#include <sdb/encryption.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "tests/services/replication/archive/archive_fixture.h"

static void start_with_key(struct machine *host, const char *name, sdb_archive_mode mode,
                           const sdb_encryption_key *key)
{
    machine_init(host, name);
    host->options.encryption_key = key;
    MUST(machine_open(host, mode));
}

static bool bucket_has(const char *text)
{
    const struct stored_object *object;

    for (size_t i = 0; (object = memory_bucket_at(&test_bucket, "", i)); i++)
        if (memmem(object->data, object->size, text, strlen(text))) return true;
    return false;
}

START_TEST(an_encrypted_archive_is_followed_and_restored_only_with_the_key)
{
    static const char marker[] = "a secret marker";
    sdb_restore_options options = {.size = sizeof options};
    struct machine writer, replica, copy;
    struct stored_object *last;
    sdb_encryption_key *key;
    sdb_keyspace *keyspace;

    MUST(sdb_encryption_key_from_bytes("0123456789abcdef0123456789abcdef", 32, &key));
    start_with_key(&writer, "writer", SDB_ARCHIVE_WRITE, key);
    ship_steps(&writer, 2);
    MUST(sdb_archive_checkpoint(writer.db));
    MUST(sdb_keyspace_open(writer.db, marker, 0, &keyspace));
    add_steps(writer.db, 1, 700000); /* a restore spills it */
    machine_crash(&writer);
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    ship_steps(&writer, 1);
    MUST(machine_close(&writer));
    ck_assert(!bucket_has(marker));
    last = memory_bucket_at(&test_bucket, "writer", 0);
    ck_assert_ptr_null(memmem(last->data, last->size, "/writer", strlen("/writer")));

    start_with_key(&replica, "replica", SDB_ARCHIVE_FOLLOW, key);
    ck_assert_uint_eq(steps_in(replica.db), 4);
    MUST(machine_close(&replica));
    machine_init(&copy, "copy");
    EXPECT(machine_restore(&copy, &options), SDB_WRONG_KEY, "no key was given");
    options.encryption_key = copy.options.encryption_key = key;
    MUST(machine_restore(&copy, &options));
    EXPECT(machine_open(&copy, SDB_ARCHIVE_WRITE), SDB_CONFLICT, "/writer, which still exists");
    MUST(sdb_open(copy.path, &copy.options, &copy.db));
    ck_assert_uint_eq(steps_in(copy.db), 4);
    MUST(machine_close(&copy));

    last = memory_bucket_at(&test_bucket, "log/", memory_bucket_count(&test_bucket, "log/") - 1);
    last->data[56] ^= 1; /* its time, with the right checksum */
    put_u64(last->data + 120, sdb__digest(last->data, 120, 0));
    machine_init(&copy, "forged");
    EXPECT(machine_restore(&copy, &options), SDB_CORRUPT, "failed authentication");
    sdb_encryption_key_free(key);
}
END_TEST

void add_encryption_tests(Suite *suite)
{
    tcase_add_test(archive_case(suite, "encryption"),
                   an_encrypted_archive_is_followed_and_restored_only_with_the_key);
}
