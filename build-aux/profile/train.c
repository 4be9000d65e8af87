/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the training work in the current folder: the SQL of train_sql.c through both APIs, with
 * several settings, and then the key-value API. */
#include "build-aux/profile/train.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STATEMENTS_MAX = 8, SCRIPT_MAX = 1024, RECONNECTIONS = 60 };

static const struct run {
    const struct train_api *api;
    const char *path, *settings;
    unsigned divisor; /* of the rows and repetitions */
} runs[] = {
    {&train_drop_in, "wal", "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL", 1},
    {&train_drop_in, ":memory:", "PRAGMA foreign_keys = ON", 2},
    {&train_drop_in, "small-cache",
     "PRAGMA synchronous = OFF; PRAGMA cache_size = -2000; PRAGMA foreign_keys = ON", 2},
    {&train_drop_in, "defaults", "PRAGMA user_version = 1", 40},
    {&train_native, "native", "PRAGMA synchronous = OFF; PRAGMA foreign_keys = ON", 2},
};

/* The values that stay the same for all statements of one repetition. */
static struct {
    unsigned serial, id;
} repetition;

void train_fail(const char *what, const char *why)
{
    (void)fprintf(stderr, "training failed: %s: %s\n", what, why);
    exit(1);
}

unsigned train_random(unsigned limit)
{
    static uint64_t state;
    state = state * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(state >> 33) % limit;
}

const void *train_bytes(size_t size)
{
    static unsigned char bytes[2 * TRAIN_BYTES_MAX];
    static bool is_filled;
    for (size_t i = 0; !is_filled && i < sizeof bytes; i++)
        bytes[i] = (unsigned char)train_random(256);
    is_filled = true;
    return bytes + train_random((unsigned)(sizeof bytes - size));
}

static struct train_value integer(int64_t value)
{
    return (struct train_value){TRAIN_INTEGER, .integer = value};
}

static struct train_value blob(size_t size)
{
    return (struct train_value){TRAIN_BLOB, .bytes = train_bytes(size), .size = size};
}

/* At most 60 words. The first is determined by `first`, and the others are random. */
static struct train_value words(unsigned first, unsigned count)
{
    static const char *const parts[] = {"an", "Ber", "co", "dun", "el", "fjord", "gat", "Hav",
                                        "is", "ka", "lund", "mar", "nø", "port", "sea", "vik"};
    static char text[4096];
    size_t size = 0;
    for (unsigned i = 0; i < count; i++) {
        for (unsigned rest = 16 + (i ? train_random(2000) : first); rest; rest /= 16)
            size += (size_t)snprintf(text + size, sizeof text - size, "%s", parts[rest % 16]);
        text[size++] = ' ';
    }
    return (struct train_value){TRAIN_TEXT, .bytes = text, .size = size - 1};
}

static struct train_value value_of(const char *name)
{
    if (!strcmp(name, ":n")) return integer(repetition.serial);
    if (!strcmp(name, ":id")) return integer(repetition.id);
    if (!strcmp(name, ":few")) return integer(1 + train_random(50));
    if (!strcmp(name, ":time")) return integer(1600000000 + (int64_t)train_random(200000000));
    if (!strcmp(name, ":real"))
        return (struct train_value){TRAIN_REAL, .real = train_random(1000000) / 100.0};
    if (!strcmp(name, ":nth_name")) return words(repetition.serial, 1);
    if (!strcmp(name, ":name")) return words(repetition.id, 1);
    if (!strcmp(name, ":text")) return words(train_random(300), 1 + train_random(6));
    if (!strcmp(name, ":note"))
        return train_random(3) ? (struct train_value){.type = TRAIN_NULL}
                               : words(train_random(300), 1 + train_random(40));
    if (!strcmp(name, ":bytes")) return blob(8 + train_random(120));
    if (!strcmp(name, ":large")) return blob(1 + train_random(TRAIN_BYTES_MAX >> train_random(8)));
    train_fail(name, "there is no such parameter");
}

static void next_repetition(const struct run *run, unsigned serial)
{
    repetition.serial = serial;
    repetition.id = 1 + train_random(TRAIN_ROWS / run->divisor);
}

static void repeat_prepared(const struct run *run, void *connection, const char *script,
                            unsigned repeats)
{
    void *statements[STATEMENTS_MAX];
    size_t count = 0;
    while (*script) {
        if (count == STATEMENTS_MAX) train_fail(script, "the step has too many statements");
        statements[count++] = run->api->prepare(connection, &script);
    }
    for (unsigned serial = 1; serial <= repeats; serial++) {
        next_repetition(run, serial);
        for (size_t i = 0; i < count; i++)
            run->api->run(statements[i], value_of);
    }
    while (count > 0)
        run->api->finalize(statements[--count]);
}

static void repeat_with_literals(const struct run *run, void *connection, const char *format,
                                 unsigned repeats)
{
    char script[SCRIPT_MAX];
    for (unsigned serial = 1; serial <= repeats; serial++) {
        next_repetition(run, serial);
        unsigned id = repetition.id;
        if (snprintf(script, sizeof script, format, id, id, id, id) >= SCRIPT_MAX)
            train_fail(format, "the step is too long");
        if (serial % 2) {
            run->api->exec(connection, script);
            continue;
        }
        for (const char *rest = script; *rest;) {
            void *statement = run->api->prepare(connection, &rest);
            run->api->run(statement, value_of);
            run->api->finalize(statement);
        }
    }
}

static void run_step(const struct run *run, void *connection, const struct train_step *step)
{
    unsigned repeats = (step->repeats + run->divisor - 1) / run->divisor;
    bool in_transaction = step->mode == TRAIN_BATCH || step->mode == TRAIN_LITERALS;
    if (in_transaction) run->api->exec(connection, "BEGIN");
    if (step->mode == TRAIN_ONCE)
        run->api->exec(connection, step->script);
    else if (step->mode == TRAIN_LITERALS)
        repeat_with_literals(run, connection, step->script, repeats);
    else
        repeat_prepared(run, connection, step->script, repeats);
    if (in_transaction) run->api->exec(connection, "COMMIT");
}

/* Short connections, which find the cache empty unless another connection is open. */
static void reconnect(const struct run *run)
{
    for (unsigned i = 0; i < RECONNECTIONS / run->divisor; i++) {
        void *connection = run->api->open(run->path);
        run->api->exec(connection, run->settings);
        repeat_prepared(run, connection, "SELECT * FROM vessel WHERE id = :id;"
                                         "SELECT * FROM scan WHERE id = :few", 1 + i % 4 * 40);
        if (i % 8 == 0)
            repeat_prepared(run, connection, "UPDATE vessel SET tons = :real WHERE id = :id", 1);
        run->api->close(connection);
    }
}

static void train_sql(const struct run *run)
{
    void *connection = run->api->open(run->path);
    bool is_file = strcmp(run->path, ":memory:") != 0;
    run->api->exec(connection, run->settings);
    for (const struct train_step *step = train_steps; step->script; step++)
        run_step(run, connection, step);
    /* Only the drop-in library shares a file between connections by default. */
    if (is_file && run->api == &train_drop_in) reconnect(run);
    run->api->close(connection);
    if (is_file) reconnect(run);
}

int main(void)
{
    for (size_t i = 0; i < sizeof runs / sizeof *runs; i++)
        train_sql(&runs[i]);
    train_keys_and_values("keys");
    return 0;
}
