/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_transfer.c: four processes move money while random ones are killed or stopped.
 *
 * Each transfer has a ticket, whose state is kept in memory that survives its process. In the end
 * the ledger must hold every acknowledged ticket once, and no ticket whose transfer was refused.
 * Each process also keeps a reader open for a while, whose snapshot must never change or fail.
 */
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/share/share_guest.h"
#include "tests/index/share/share_fixture.h"

enum { WORKERS = 4, ACCOUNTS = 8, TICKETS_MAX = 4000000, TRANSFERS_PER_KILL = 12 };
enum { STOP_MS = 400, PATIENCE_MS = 1 }; /* so an owner that is only slow may be deposed too */
enum ticket_state { IN_FLIGHT, ACKNOWLEDGED, REFUSED };

static struct tickets {
    _Atomic uint32_t taken, acknowledged, refused;
    _Atomic uint8_t states[TICKETS_MAX];
} *tickets;

static void quit_unless(bool holds, const char *what)
{
    if (holds) return;
    (void)fprintf(stderr, "a worker failed: %s: %s\n", what, sdb_errmsg());
    _exit(1);
}

static int check_total(void *context, sdb_stmt *stmt)
{
    (void)context;
    quit_unless(sdb_stmt_int(stmt, 0) == 0, "the balances do not add up");
    return 0;
}

/* A trigger moves the money. An autocommit statement must succeed; a transaction may be refused. */
static void transfer(sdb_db *db, sdb_sql *sql, uint64_t *random)
{
    const uint32_t ticket = tickets->taken++;
    const bool is_explicit = random_below(random, 2);
    char text[200];
    sdb_status status;

    quit_unless(ticket < TICKETS_MAX, "no tickets are left");
    (void)snprintf(text, sizeof text, "%sINSERT INTO ledger VALUES (%u, %d, %d, %d)%s",
                   is_explicit ? "BEGIN; " : "", ticket, (int)random_below(random, ACCOUNTS),
                   (int)random_below(random, ACCOUNTS), 1 + (int)random_below(random, 99),
                   is_explicit ? "; COMMIT" : "");
    if (random_below(random, 2)) quit_unless(sdb_share_lock(db, 100000) == SDB_OK, "the lock");
    status = sdb_sql_exec(sql, text, NULL, NULL);
    quit_unless(status == SDB_OK || (is_explicit && status == SDB_CONFLICT), text);
    tickets->states[ticket] = status == SDB_OK ? ACKNOWLEDGED : REFUSED;
    if (status == SDB_OK) tickets->acknowledged++;
    else tickets->refused++;
    if (sdb_sql_txn(sql)) quit_unless(sdb_sql_exec(sql, "ROLLBACK", NULL, NULL) == SDB_OK, "undo");
    sdb_share_unlock(db);
    quit_unless(sdb_sql_exec(sql, "SELECT sum(balance) FROM account", check_total, NULL) == SDB_OK,
                "a query");
}

static int add_to_digest(void *digest, sdb_stmt *stmt)
{
    *(uint64_t *)digest = *(uint64_t *)digest * 1000003 + (uint64_t)sdb_stmt_int(stmt, 0);
    return 0;
}

static uint64_t digest_of(sdb_sql *reader)
{
    uint64_t digest = 0;

    quit_unless(sdb_sql_exec(reader, "SELECT balance FROM account; SELECT max(rowid) FROM ledger",
                             add_to_digest, &digest) == SDB_OK, "a long read");
    return digest;
}

static void transfer_beside_reader(sdb_db *db, sdb_sql *sql, sdb_db *read_db, uint64_t *random)
{
    uint64_t digest;
    sdb_sql *reader;

    quit_unless(sdb_sql_open(read_db, NULL, &reader) == SDB_OK &&
                    sdb_sql_exec(reader, "BEGIN", NULL, NULL) == SDB_OK, "beginning to read");
    digest = digest_of(reader);
    while (random_below(random, 16)) transfer(db, sql, random);
    if (!random_below(random, 4)) { /* a deposal at its very start makes it busy */
        const sdb_status status = sdb_checkpoint(db);

        quit_unless(status == SDB_OK || status == SDB_BUSY, "a checkpoint");
    }
    if (!random_below(random, 4)) sdb__clock_sleep_ns(random_below(random, 200 * SDB_MS_NS));
    quit_unless(digest_of(reader) == digest, "a snapshot has changed");
    sdb_sql_close(reader);
}

static pid_t start_worker(uint64_t random)
{
    sdb_options options = share_options(0);
    const sdb_options readonly = share_options(SDB_OPEN_READONLY);
    const pid_t pid = fork();

    ck_assert_int_ge(pid, 0);
    if (pid) return pid;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    options.durability = random_below(&random, 2) ? SDB_DURABILITY_FULL : SDB_DURABILITY_NONE;
    sdb__guest_set_patience(PATIENCE_MS);
    for (;;) {
        sdb_db *db, *read_db = NULL;
        sdb_sql *sql;

        if (!random_below(&random, 3))
            quit_unless(sdb_open(share_path, &readonly, &read_db) == SDB_OK, "opening to read");
        quit_unless(sdb_open(share_path, &options, &db) == SDB_OK, "opening");
        quit_unless(sdb_sql_open(db, NULL, &sql) == SDB_OK, "connecting");
        while (random_below(&random, 4))
            transfer_beside_reader(db, sql, read_db ? read_db : db, &random);
        sdb_sql_close(sql);
        quit_unless(sdb_close(db) == SDB_OK && sdb_close(read_db) == SDB_OK, "closing");
    }
}

/* The process in the highest seat, which is usually the owner. Counts the others. */
static pid_t find_owner(unsigned *deposed)
{
    const int fd = open(share_path, O_RDONLY | O_CLOEXEC);
    struct descriptor socket = {.fd = -1};
    char name[SOCKET_NAME_MAX];
    struct address owner;
    pid_t pid = 0;
    uid_t uid;

    for (unsigned seat = 0; sdb__seat_find(fd, seat, &owner); seat = owner.seat + 1) {
        *deposed += seat > 0;
        sdb__rendezvous_name(owner.token, name);
        (void)sdb__rendezvous_connect(name, &socket, &pid, &uid);
        sdb__rendezvous_close(&socket);
    }
    (void)close(fd);
    return pid;
}

/* Until the others have gone on without it. They cannot if it is inside a call. */
static void stop_worker(pid_t pid)
{
    const uint32_t goal = tickets->acknowledged + TRANSFERS_PER_KILL;

    ck_assert_int_eq(kill(pid, SIGSTOP), 0);
    for (unsigned ms = 0; ms < STOP_MS && tickets->acknowledged < goal; ms += 10)
        sdb__clock_sleep_ns(10 * SDB_MS_NS);
}

static void kill_worker(pid_t pid)
{
    int status;

    ck_assert_int_eq(kill(pid, SIGKILL), 0);
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_msg(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL, "a worker has failed");
}

static int check_entry(void *acknowledged, sdb_stmt *stmt)
{
    const int64_t ticket = sdb_stmt_int(stmt, 0);

    ck_assert_msg(sdb_stmt_int(stmt, 1) == 1, "transfer %ld was doubled", (long)ticket);
    ck_assert_msg(tickets->states[ticket] != REFUSED, "transfer %ld was refused", (long)ticket);
    *(uint32_t *)acknowledged += tickets->states[ticket] == ACKNOWLEDGED;
    return 0;
}

static void check_ledger(void)
{
    sdb_db *db = share_open(0);
    sdb_sql *sql = share_connect(db);
    uint32_t found = 0, acknowledged = 0;

    OK(sdb_sql_exec(sql, "SELECT ticket, count(*) FROM ledger GROUP BY 1", check_entry, &found));
    for (uint32_t i = 0; i < tickets->taken; i++)
        acknowledged += tickets->states[i] == ACKNOWLEDGED;
    ck_assert_uint_eq(found, acknowledged);
    ck_assert_int_eq(share_number(sql, "SELECT count(*) FROM account WHERE balance = (SELECT "
                                       "total(amount * ((target = id) - (source = id))) FROM "
                                       "ledger)"), ACCOUNTS);
    kv_check_sound(db);
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

static void create_accounts(void)
{
    sdb_db *db = share_open(0);
    sdb_sql *sql = share_connect(db);

    share_run(sql, "CREATE TABLE account(id INTEGER PRIMARY KEY, balance);"
                   "INSERT INTO account SELECT value, 0 FROM generate_series(0, 7);"
                   "CREATE TABLE ledger(ticket, source, target, amount);"
                   "CREATE TRIGGER move AFTER INSERT ON ledger BEGIN"
                   "  UPDATE account SET balance = balance - new.amount WHERE id = new.source;"
                   "  UPDATE account SET balance = balance + new.amount WHERE id = new.target;"
                   "END");
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

START_TEST(no_transfer_is_lost_or_doubled)
{
    uint64_t random = suite_seed("no_transfer_is_lost_or_doubled", sdb__random_seed());
    const unsigned signals = suite_counts(18, 36, 500);
    unsigned owners = 0, stops = 0, deposed = 0;
    pid_t workers[WORKERS];

    tickets = mmap(NULL, sizeof *tickets, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
                   0);
    ck_assert_ptr_ne(tickets, MAP_FAILED);
    create_accounts();
    for (int i = 0; i < WORKERS; i++) workers[i] = start_worker(random_next(&random));
    for (unsigned n = 0; n < signals; n++) {
        /* Some kills come during the takeover after the last one. */
        const uint32_t goal = tickets->acknowledged + (n % 4 == 3 ? 0 : TRANSFERS_PER_KILL);
        uint64_t victim = random_below(&random, WORKERS);
        pid_t owner;

        do {
            sdb__clock_sleep_ns(random_below(&random, 3 * SDB_MS_NS));
            ck_assert_msg(waitpid(-1, NULL, WNOHANG) == 0, "a worker has failed");
        } while (tickets->acknowledged < goal);
        owner = find_owner(&(unsigned){0});
        for (uint64_t i = 0; i < WORKERS && n % 3; i++)
            if (workers[i] == owner) victim = i;
        owners += workers[victim] == owner;
        if (random_below(&random, 5) < 2) {
            stops++;
            stop_worker(workers[victim]);
            (void)find_owner(&deposed);
            ck_assert_int_eq(kill(workers[victim], SIGCONT), 0);
            continue;
        }
        kill_worker(workers[victim]);
        workers[victim] = start_worker(random_next(&random));
    }
    for (int i = 0; i < WORKERS; i++) kill_worker(workers[i]);
    check_ledger();
    printf("%u kills and %u stops, %u of the owner; %u deposed owners seen; %u transfers "
           "acknowledged, %u refused\n", signals - stops, stops, owners, deposed,
           (unsigned)tickets->acknowledged, (unsigned)tickets->refused);
    (void)fflush(stdout);
    ck_assert_uint_gt(owners, 0);
}
END_TEST

TCase *share_transfer_case(void)
{
    TCase *tcase = share_case("transfer");

    tcase_add_test(tcase, no_transfer_is_lost_or_doubled);
    return tcase;
}
