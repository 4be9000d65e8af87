/* SPDX-License-Identifier: Apache-2.0 */
/* test_archive.c: archiving, restoring and following, on an object store in memory. */
#include "tests/services/replication/archive/archive_fixture.h"

int main(void)
{
    Suite *suite = suite_create("archive");

    add_restore_tests(suite);
    add_writer_tests(suite);
    add_replica_tests(suite);
    add_standby_tests(suite);
#if defined(HAVE_SODIUM) && defined(HAVE_OPENSSL)
    add_encryption_tests(suite);
#endif
    return suite_run(suite);
}
