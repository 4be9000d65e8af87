/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_transfer.c: four processes move money while random ones, the owner included, are killed.
 *
 * Each transfer has a ticket, whose state is kept in memory that survives its process. In the end
 * the ledger must hold every acknowledged ticket once, and no ticket whose transfer was refused.
 */
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/share/rendezvous.h"
#include "tests/index/share/share_fixture.h"

enum { WORKERS = 4, ACCOUNTS = 8, TICKETS_MAX = 4000000, TRANSFERS_PER_KILL = 12 };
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

static pid_t start_worker(uint64_t random)
{
    sdb_options options = share_options(0);
    const pid_t pid = fork();

    ck_assert_int_ge(pid, 0);
    if (pid) return pid;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    options.durability = random_below(&random, 2) ? SDB_DURABILITY_FULL : SDB_DURABILITY_NONE;
    for (;;) {
        sdb_sql *sql;
        sdb_db *db;

        quit_unless(sdb_open(share_path, &options, &db) == SDB_OK, "opening");
        quit_unless(sdb_sql_open(db, NULL, &sql) == SDB_OK, "connecting");
        while (random_below(&random, 50)) transfer(db, sql, &random);
        sdb_sql_close(sql);
        quit_unless(sdb_close(db) == SDB_OK, "closing");
    }
}

static pid_t find_owner(void)
{
    const int fd = open(share_path, O_RDONLY | O_CLOEXEC);
    struct descriptor socket = {.fd = -1};
    struct address owner;
    pid_t pid = 0;
    uid_t uid;

    if (sdb__rendezvous_find_owner(fd, &owner))
        (void)sdb__rendezvous_connect(owner.token, &socket, &pid, &uid);
    sdb__rendezvous_close(&socket);
    (void)close(fd);
    return pid;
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
    const unsigned kills = suite_counts(12, 24, 200);
    unsigned owners = 0;
    pid_t workers[WORKERS];

    tickets = mmap(NULL, sizeof *tickets, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
                   0);
    ck_assert_ptr_ne(tickets, MAP_FAILED);
    create_accounts();
    for (int i = 0; i < WORKERS; i++) workers[i] = start_worker(random_next(&random));
    for (unsigned n = 0; n < kills; n++) {
        /* Some kills come during the takeover after the last one. */
        const uint32_t goal = tickets->acknowledged + (n % 4 == 3 ? 0 : TRANSFERS_PER_KILL);
        uint64_t victim = random_below(&random, WORKERS);
        pid_t owner;

        do {
            sdb__clock_sleep_ns(random_below(&random, 3 * SDB_MS_NS));
            ck_assert_msg(waitpid(-1, NULL, WNOHANG) == 0, "a worker has failed");
        } while (tickets->acknowledged < goal);
        owner = find_owner();
        for (uint64_t i = 0; i < WORKERS && n % 3; i++)
            if (workers[i] == owner) victim = i;
        owners += workers[victim] == owner;
        kill_worker(workers[victim]);
        workers[victim] = start_worker(random_next(&random));
    }
    for (int i = 0; i < WORKERS; i++) kill_worker(workers[i]);
    check_ledger();
    printf("%u kills, %u of the owner; %u transfers acknowledged, %u refused\n", kills, owners,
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
