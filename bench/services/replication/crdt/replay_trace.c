/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replay_trace.c: replays an editing trace, in the JSON of github.com/josephg/editing-traces, from
 * standard input. Exits with status 1 unless it gives the trace's final text.
 *
 *     replay_trace         checks a replica for each author and one that only listens, linked by
 *                          operations, and then their saved states
 *     replay_trace --time  prints a row of crdt_bench.sh for a trace with one author
 */
#include <sdb/crdt.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/text/json.h"

enum { AUTHORS_MAX = 8, RUNS = 3 };

/* As long as a random id, so that sizes are realistic. */
#define ACTOR(author) (UINT64_MAX - (author))

struct edit {
    size_t position, deleted;
    sdb_slice inserted;
};

struct transaction {
    size_t author, first_edit, end_edit;
    size_t past[AUTHORS_MAX]; /* it follows each author's transactions below this index */
};

static struct arena strings = {.allocator = &sdb__mem_default};
static struct edit *edits;
static struct transaction *transactions;
static size_t edit_count, edit_capacity, transaction_count, transaction_capacity, authors = 1;
static sdb_slice final_text;

static void require(bool condition, const char *message)
{
    if (condition) return;
    (void)fprintf(stderr, "replay_trace: %s\n", message);
    exit(1);
}

static void must(sdb_status status)
{
    if (status != SDB_OK) require(false, sdb_errmsg());
}

/* ---- reading ------------------------------------------------------------------------------ */

static size_t number_of(struct json json)
{
    return strtoul((const char *)json.from, NULL, 10);
}

static sdb_slice string_of(struct json json)
{
    uint8_t *text = sdb__arena_alloc(&strings, (size_t)(json.to - json.from));

    require(text && *json.from == '"', "cannot read a string");
    return (sdb_slice){text, sdb__json_unescape(json, text)};
}

static struct json_steps items_of(struct json json)
{
    require(*json.from == '[' || *json.from == '{', "expected an array or an object");
    return (struct json_steps){.of = json};
}

static bool is_member(const struct json_steps *steps, const char *name)
{
    return steps->key.from && sdb__json_is_key(steps->key, name, strlen(name));
}

static void read_edits(struct json_steps patches)
{
    while (sdb__json_next(&patches)) {
        struct json_steps patch = items_of(patches.value);
        struct json parts[3];

        for (int i = 0; i < 3; i++) {
            require(sdb__json_next(&patch), "a patch needs three items");
            parts[i] = patch.value;
        }
        must(sdb__mem_reserve(&sdb__mem_default, &edits, &edit_capacity, edit_count + 1,
                              sizeof *edits));
        edits[edit_count++] =
            (struct edit){number_of(parts[0]), number_of(parts[1]), string_of(parts[2])};
    }
}

static void read_parents(struct json_steps parents, size_t *past)
{
    while (sdb__json_next(&parents)) {
        size_t parent = number_of(parents.value);

        require(parent < transaction_count, "a parent must come before its child");
        for (size_t a = 0; a < authors; a++)
            if (transactions[parent].past[a] > past[a]) past[a] = transactions[parent].past[a];
    }
}

static void read_transaction(struct json_steps members)
{
    struct transaction t = {.first_edit = edit_count};

    while (sdb__json_next(&members)) {
        if (is_member(&members, "agent")) t.author = number_of(members.value);
        if (is_member(&members, "patches")) read_edits(items_of(members.value));
        if (is_member(&members, "parents")) read_parents(items_of(members.value), t.past);
    }
    require(t.author < AUTHORS_MAX, "too many authors");
    if (t.author >= authors) authors = t.author + 1;
    t.end_edit = edit_count;
    t.past[t.author] = transaction_count + 1;
    must(sdb__mem_reserve(&sdb__mem_default, &transactions, &transaction_capacity,
                          transaction_count + 1, sizeof t));
    transactions[transaction_count++] = t;
}

static void read_trace(void)
{
    char *input = NULL;
    size_t capacity = 0;
    ssize_t size = getdelim(&input, &capacity, '\0', stdin);
    struct json trace = {0};

    require(size > 0 && sdb__json_whole((uint8_t *)input, (size_t)size, &trace), "invalid JSON");
    for (struct json_steps members = items_of(trace); sdb__json_next(&members);) {
        if (is_member(&members, "endContent")) final_text = string_of(members.value);
        if (!is_member(&members, "txns")) continue;
        for (struct json_steps list = items_of(members.value); sdb__json_next(&list);)
            read_transaction(items_of(list.value));
    }
    require(final_text.data && edit_count, "the trace lacks \"endContent\" or \"txns\"");
    free(input);
}

/* ---- checking ----------------------------------------------------------------------------- */

static void apply(sdb_crdt *crdt, const struct edit *edit, sdb_encoded *delta,
                  sdb_encoded *operation)
{
    must(sdb_crdt_apply(crdt, SDB_CRDT_UPDATE(SDB_CRDT_SPLICE, .position = edit->position,
                                              .length = edit->deleted, .value = edit->inserted),
                        delta, operation));
}

static void check_text(sdb_crdt *crdt)
{
    sdb_encoded text = {0};

    must(sdb_crdt_text(crdt, &text));
    require(!compare_bytes(text.data, text.size, final_text.data, final_text.size),
            "the final text differs");
    sdb_encoded_done(&text);
}

static void check_state(const sdb_encoded *state)
{
    sdb_crdt *crdt;

    must(sdb_crdt_decode(sdb_encoded_slice(state), 0, NULL, &crdt));
    check_text(crdt);
    sdb_crdt_free(crdt);
}

struct replica {
    sdb_crdt *crdt;
    size_t past[AUTHORS_MAX];
};

static void catch_up(struct replica *replica, const size_t *past, const sdb_encoded *operations)
{
    size_t from = SIZE_MAX, to = 0;

    for (size_t a = 0; a < authors; a++) {
        if (past[a] <= replica->past[a]) continue;
        if (replica->past[a] < from) from = replica->past[a];
        if (past[a] > to) to = past[a];
    }
    for (size_t i = from; i < to; i++) {
        const struct transaction *t = &transactions[i];

        if (i < replica->past[t->author] || i >= past[t->author]) continue;
        for (size_t e = t->first_edit; e < t->end_edit; e++)
            must(sdb_crdt_merge(replica->crdt, sdb_encoded_slice(&operations[e])));
        replica->past[t->author] = i + 1;
    }
}

static void check_trace(void)
{
    struct replica replicas[AUTHORS_MAX + 1] = {0}; /* the last only listens */
    sdb_encoded *operations = calloc(edit_count, sizeof *operations), state = {0};
    size_t everything[AUTHORS_MAX] = {0};

    require(operations, "out of memory");
    for (size_t a = 0; a <= authors; a++)
        must(sdb_crdt_new(SDB_CRDT_TEXT, ACTOR(a), NULL, &replicas[a].crdt));
    for (size_t i = 0; i < transaction_count; i++) {
        const struct transaction *t = &transactions[i];
        struct replica *replica = &replicas[t->author];

        everything[t->author] = replica->past[t->author] = i + 1;
        catch_up(replica, t->past, operations);
        for (size_t e = t->first_edit; e < t->end_edit; e++)
            apply(replica->crdt, &edits[e], NULL, &operations[e]);
    }
    for (size_t a = 0; a <= authors; a++) {
        catch_up(&replicas[a], everything, operations);
        check_text(replicas[a].crdt);
        must(sdb_crdt_encode(replicas[a].crdt, &state));
        check_state(&state);
        sdb_crdt_free(replicas[a].crdt);
    }
    printf("%zu edits, %zu bytes of text, %zu of state\n", edit_count, final_text.size, state.size);
    for (size_t e = 0; e < edit_count; e++) sdb_encoded_done(&operations[e]);
    sdb_encoded_done(&state);
    free(operations);
}

/* ---- timing ------------------------------------------------------------------------------- */

static double best_ms(sdb_encoded *delta, sdb_encoded *state)
{
    double best = 0;

    for (int run = 0; run < RUNS; run++) {
        clock_t start = clock();
        sdb_crdt *crdt;
        double ms;

        must(sdb_crdt_new(SDB_CRDT_TEXT, ACTOR(0), NULL, &crdt));
        for (size_t e = 0; e < edit_count; e++) apply(crdt, &edits[e], delta, NULL);
        check_text(crdt);
        ms = (double)(clock() - start) * 1000 / CLOCKS_PER_SEC;
        if (!run || ms < best) best = ms;
        must(sdb_crdt_encode(crdt, state));
        sdb_crdt_free(crdt);
    }
    check_state(state);
    return best;
}

static void time_trace(void)
{
    sdb_encoded delta = {0}, state = {0};
    double batch_ms = best_ms(NULL, &state), single_ms = best_ms(&delta, &state);

    printf("| sdb | %.1f | %.1f | %zu |\n", batch_ms, single_ms, state.size);
    sdb_encoded_done(&delta);
    sdb_encoded_done(&state);
}

int main(int argc, char **argv)
{
    require(argc == 1 || (argc == 2 && !strcmp(argv[1], "--time")), "the only option is --time");
    read_trace();
    if (argc == 2) time_trace();
    else check_trace();
    return 0;
}
