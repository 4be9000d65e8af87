/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_kill.c: kills `sdb serve` under load, and checks that no acknowledged write is lost.
 *
 *     server_kill SDB FILE ROUNDS
 *
 * Each client numbers its writes 1, 2, 3... Even clients put keys. Odd clients send batches that
 * insert a row and increment one shared counter, so they conflict. After each kill, a client's
 * writes must have no gap and reach its last acknowledged number, and the counter must equal the
 * number of rows. Rounds alternate between the two durability settings.
 */
#include <pthread.h>
#include <sdb/client.h>
#include <sdb/server.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { CLIENTS = 8 };

struct writer {
    int number;
    long acknowledged;
    pthread_t thread;
};

static char url[100], token[SDB_TOKEN_TEXT];
static atomic_long acknowledged;
static atomic_bool is_killed;

static void require(bool holds, const char *what)
{
    if (holds) return;
    (void)fprintf(stderr, "server_kill: %s (%s)\n", what, sdb_errmsg());
    _exit(EXIT_FAILURE);
}

static pid_t start_server(const char *program, const char *file, bool syncs_always)
{
    char line[200], path[4096];
    FILE *from;
    int ends[2];
    pid_t pid;

    require(pipe(ends) == 0, "cannot create a pipe");
    pid = fork();
    require(pid >= 0, "cannot start the server");
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)dup2(ends[1], STDOUT_FILENO);
        (void)execl(program, program, "serve", file, "--listen", "127.0.0.1:0", "--durability",
                    syncs_always ? "always" : "everysec", "--set", "log.level=warn", "--set",
                    "log.slow_callback=0", (char *)NULL);
        _exit(127);
    }
    (void)close(ends[1]);
    from = fdopen(ends[0], "r");
    require(from && fscanf(from, "http %60s", line) == 1, "the server printed no address");
    (void)fclose(from);
    (void)snprintf(url, sizeof url, "http://%.60s", line);
    (void)snprintf(path, sizeof path, "%s.token", file);
    from = fopen(path, "r");
    require(from && fgets(token, sizeof token, from), "cannot read the token");
    (void)fclose(from);
    return pid;
}

static sdb_client *open_client(void)
{
    const sdb_client_options options = {.size = sizeof options, .token = token};
    sdb_client *client = NULL;

    require(sdb_client_open(url, &options, &client) == SDB_OK, "cannot open a client");
    return client;
}

static sdb_status write_one(sdb_client *client, int number, long sequence)
{
    char text[100];
    const sdb_client_statement batch[] = {{"INSERT INTO log VALUES (?, ?)", text},
                                          {"UPDATE total SET n = n + 1", NULL}};
    const sdb_client_query query = {.size = sizeof query, .statements = batch, .count = 2};

    if (number % 2) {
        (void)snprintf(text, sizeof text, "[%d,%ld]", number, sequence);
        return sdb_client_send(client, &query);
    }
    (void)snprintf(text, sizeof text, "/v1/kv/client%d/%09ld", number, sequence);
    return sdb_client_call(client, "PUT", text, (sdb_slice){text, strlen(text)}, NULL);
}

static void *write_until_killed(void *context)
{
    struct writer *writer = context;
    sdb_client *client = open_client();

    while (write_one(client, writer->number, writer->acknowledged + 1) == SDB_OK) {
        writer->acknowledged++;
        acknowledged++;
    }
    require(is_killed, "a write failed before the kill");
    sdb_client_close(client);
    return NULL;
}

static long query_number(sdb_client *client, const char *sql)
{
    const sdb_client_statement statement = {sql, NULL};
    const sdb_client_query query = {.size = sizeof query, .statements = &statement, .count = 1};

    require(sdb_client_send(client, &query) == SDB_OK && sdb_client_next_result(client) == SDB_OK &&
                sdb_client_next_row(client) == SDB_OK, sql);
    return (long)sdb_client_column(client, 0).integer;
}

/* Returns the number of the client's stored writes, or -1 if they have a gap. */
static long count_stored(sdb_client *client, int number)
{
    char text[200];
    sdb_slice reply = {"", 0};
    sdb_status status;
    long count = 0;

    if (number % 2) {
        (void)snprintf(text, sizeof text, "SELECT iif(count(*) = total(seq > 0) AND count(*) = "
                       "ifnull(max(seq), 0), count(*), -1) FROM log WHERE client = %d", number);
        return query_number(client, text);
    }
    (void)snprintf(text, sizeof text, "/v1/kv/client%d", number);
    status = sdb_client_call(client, "GET", text, reply, &reply);
    require(status == SDB_OK || status == SDB_NOTFOUND, "cannot scan");
    for (const char *at = strchr(reply.data, '\n'); at && at[1] == '{'; at = strchr(at + 1, '\n')) {
        count++;
        (void)snprintf(text, sizeof text,
                       "\n{\"key\":\"%09ld\",\"value\":\"/v1/kv/client%d/%09ld\"}",
                       count, number, count);
        if (strncmp(at, text, strlen(text)) != 0) return -1;
    }
    return count;
}

static void verify(struct writer *writers)
{
    sdb_client *client = open_client();

    require(query_number(client, "CREATE TABLE IF NOT EXISTS log(client, seq, PRIMARY KEY(client, "
                         "seq)); CREATE TABLE IF NOT EXISTS total AS SELECT 0 AS n; "
                         "SELECT n = (SELECT count(*) FROM log) FROM total") == 1,
            "a batch was applied in part");
    for (int i = 0; i < CLIENTS; i++) {
        const long stored = count_stored(client, i);

        require(stored >= writers[i].acknowledged, "an acknowledged write is lost");
        require(stored <= writers[i].acknowledged + 1, "a write was never sent");
        writers[i].acknowledged = stored;
    }
    sdb_client_close(client);
}

int main(int argc, char **argv)
{
    const long rounds = argc == 4 ? strtol(argv[3], NULL, 10) : 0;
    struct writer writers[CLIENTS] = {{0}};

    require(rounds > 0, "usage: server_kill SDB FILE ROUNDS");
    for (long round = 0; round <= rounds; round++) {
        const pid_t pid = start_server(argv[1], argv[2], round % 2 == 0);
        const long goal = acknowledged + 100 + round * 7919 % 400;

        verify(writers);
        is_killed = false;
        for (int i = 0; i < CLIENTS && round < rounds; i++) {
            writers[i].number = i;
            require(pthread_create(&writers[i].thread, NULL, write_until_killed, &writers[i]) == 0,
                    "cannot start a thread");
        }
        while (round < rounds && acknowledged < goal) (void)usleep(200);
        is_killed = true;
        require(kill(pid, SIGKILL) == 0 && waitpid(pid, NULL, 0) == pid, "cannot kill the server");
        for (int i = 0; i < CLIENTS && round < rounds; i++)
            (void)pthread_join(writers[i].thread, NULL);
    }
    (void)printf("%ld kills, %ld acknowledged writes, none lost\n", rounds, (long)acknowledged);
    return EXIT_SUCCESS;
}
