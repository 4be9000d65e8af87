/* SPDX-License-Identifier: Apache-2.0 */
/* share_access.c: the owner's checks of a guest's rights, with hellos and requests made by hand. */
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "index/kv/share/share_guest.h"
#include "tests/index/share/share_fixture.h"

/* Greets the owner of the test's database with what a descriptor can prove, and closes that. */
static uint32_t greet(uint32_t version, uint64_t slot, int proof)
{
    struct hello hello = {version, HELLO_OPEN, slot, {1, slot}, 0, 0, {0}};
    const int file = open(share_path, O_RDONLY | O_CLOEXEC);
    struct descriptor socket, memory;
    struct welcome welcome;
    struct address owner;
    size_t size = sizeof welcome;
    char name[SOCKET_NAME_MAX];
    pid_t pid;
    uid_t uid;

    ck_assert_int_eq(sdb__rights_prove(file, false, &hello.proof), 0);
    hello.proof.secret[0]++; /* the lock is there, but the secret is wrong */
    if (proof >= 0) (void)sdb__rights_prove(proof, slot != 0, &hello.proof);
    ck_assert(sdb__seat_find(file, 0, &owner));
    sdb__rendezvous_name(owner.token, name);
    ck_assert_int_eq(sdb__rendezvous_connect(name, &socket, &pid, &uid), 0);
    ck_assert(pid == getpid() && uid == owner.uid);
    ck_assert_int_eq(sdb__rendezvous_send(socket.fd, &hello, sizeof hello, -1), 0);
    ck_assert_int_eq(poll(&(struct pollfd){socket.fd, POLLIN, 0}, 1, -1), 1);
    ck_assert_int_eq(sdb__rendezvous_receive(socket.fd, &welcome, &size, &memory), 0);
    ck_assert_int_eq(memory.fd >= 0, welcome.code == WELCOME_OK);
    sdb__rendezvous_close(&memory);
    sdb__rendezvous_close(&socket);
    (void)close(file);
    if (proof >= 0) (void)close(proof);
    return welcome.code;
}

static int open_as(int mode)
{
    return open(share_path, mode | O_CLOEXEC);
}

START_TEST(only_a_lock_on_the_file_is_proof)
{
    const int other = open(kv_in(&share_folder, "other"), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    sdb_db *owner = share_open(0);
    const struct flock all_proofs = {.l_type = F_RDLCK, .l_start = LOCKS_MAY_READ};
    const int wide = open_as(O_RDONLY);

    ck_assert_uint_eq(greet(PROTOCOL_VERSION, 0, -1), WELCOME_DENIED);
    ck_assert_uint_eq(greet(PROTOCOL_VERSION, 0, open_as(O_PATH)), WELCOME_DENIED);
    ck_assert_int_eq(sdb__os_lock(wide, &all_proofs), 0);
    ck_assert_uint_eq(greet(PROTOCOL_VERSION, 0, -1), WELCOME_DENIED);
    ck_assert_int_eq(close(wide), 0);
    ck_assert_uint_eq(greet(PROTOCOL_VERSION, 1, open_as(O_WRONLY)), WELCOME_DENIED);
    ck_assert_uint_eq(greet(PROTOCOL_VERSION, 1, open_as(O_RDONLY)), WELCOME_DENIED);
    ck_assert_uint_eq(greet(PROTOCOL_VERSION, 1, other), WELCOME_AGAIN);
    ck_assert_uint_eq(greet(PROTOCOL_VERSION + 1, 1, open_as(O_RDWR)), WELCOME_VERSION);
    ck_assert_uint_eq(greet(PROTOCOL_VERSION_PREVIOUS - 1, 1, open_as(O_RDWR)), WELCOME_VERSION);
    ck_assert_uint_eq(greet(PROTOCOL_VERSION_PREVIOUS, 2, open_as(O_RDWR)), WELCOME_OK);
    ck_assert_uint_eq(greet(PROTOCOL_VERSION, 0, open_as(O_RDONLY)), WELCOME_OK);
    ck_assert_uint_eq(greet(PROTOCOL_VERSION, 1, open_as(O_RDWR)), WELCOME_OK);
    OK(sdb_close(owner));
}
END_TEST

START_TEST(owner_refuses_writes_of_a_guest_that_only_reads)
{
    sdb_db *owner = share_open(0), *guest;
    sdb_keyspace *keyspace;
    sdb_txn *txn;

    kv_put_text(kv_keyspace(owner, "k"), "k", "v");
    guest = share_open(SDB_OPEN_READONLY);
    keyspace = kv_keyspace(guest, "k");
    guest->readonly = false; /* as if its own checks were missing */
    IS(sdb_put(NULL, keyspace, TEXT("k"), TEXT("w")), SDB_READONLY);
    IS(sdb_keyspace_drop(keyspace), SDB_READONLY);
    IS(sdb_keyspace_set_ttl(keyspace, 1), SDB_READONLY);
    IS(sdb_keyspace_open(guest, "new", 0, &keyspace), SDB_READONLY);
    IS(sdb_vacuum(guest, 0, NULL, NULL), SDB_READONLY);
    IS(sdb_share_lock(guest, 0), SDB_READONLY);
    txn = kv_begin(guest, SDB_TXN_READ);
    IS(sdb__share_fence(txn), SDB_READONLY);
    sdb_txn_abort(txn);
    guest->readonly = true;
    kv_expect(keyspace, "k", "v");
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

TCase *share_access_case(void)
{
    TCase *tcase = share_case("access");

    tcase_add_test(tcase, only_a_lock_on_the_file_is_proof);
    tcase_add_test(tcase, owner_refuses_writes_of_a_guest_that_only_reads);
    return tcase;
}
