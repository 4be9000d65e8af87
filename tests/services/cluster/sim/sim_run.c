/* SPDX-License-Identifier: Apache-2.0 */
/* sim_run.c: see sim_run.h. */
#include "tests/services/cluster/sim/sim_run.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"

enum { TOKEN_KEY = 0, MAX_CHECKER_STEPS = 20 * 1000 * 1000 };

void sim_begin(struct sim_run *run, uint64_t seed)
{
    *run = (struct sim_run){.seed = seed, .is_traced = getenv("SIM_TRACE")};
    run->random = sdb__digest(&seed, sizeof seed, 0);
    for (uint32_t i = 0; i < SIM_CLIENTS; i++) run->clients[i].request.client = i;
}

uint64_t sim_below(struct sim_run *run, uint64_t limit)
{
    return random_below(&run->random, limit);
}

uint64_t sim_between(struct sim_run *run, uint64_t low, uint64_t high)
{
    return low + sim_below(run, high - low + 1);
}

uint64_t sim_one_of(struct sim_run *run, uint64_t a, uint64_t b, uint64_t c)
{
    const uint64_t values[] = {a, b, c};

    return values[sim_below(run, 3)];
}

bool sim_chance(struct sim_run *run, unsigned percent)
{
    return percent && sim_below(run, 100) < percent;
}

uint64_t sim_crash_seed(struct sim_run *run)
{
    return sim_chance(run, 50) ? 0 : sim_below(run, UINT64_MAX);
}

void sim_mix(struct sim_run *run, const void *data, size_t size)
{
    run->hash = sdb__digest(data, size, run->hash);
}

void sim_fail(struct sim_run *run, const char *format, ...)
{
    va_list arguments;
    int size;

    if (!sim_is_sound(run)) return;
    size = snprintf(run->failure, sizeof run->failure, "SEED=%" PRIu64 ", at %" PRIu64 " ms: ",
                    run->seed, run->now_ms);
    va_start(arguments, format);
    (void)vsnprintf(run->failure + size, sizeof run->failure - (size_t)size, format, arguments);
    va_end(arguments);
}

void sim_trace(const struct sim_run *run, const char *format, ...)
{
    va_list arguments;

    if (!run->is_traced) return;
    printf("%6" PRIu64 " ", run->now_ms);
    va_start(arguments, format);
    (void)vprintf(format, arguments);
    va_end(arguments);
    printf("\n");
    (void)fflush(stdout);
}

bool sim_ok(struct sim_run *run, sdb_status status, const char *what)
{
    if (status != SDB_OK) sim_fail(run, "%s: %s: %s", what, sdb_status_name(status), sdb_errmsg());
    return status == SDB_OK;
}

void sim_partition(struct sim_run *run, size_t count, size_t victim,
                   bool cut[SIM_MAX_NODES][SIM_MAX_NODES])
{
    enum { ISOLATE, SPLIT, DEAF, MUTE, BRIDGE, SHAPES };
    static const char *const names[] = {"isolate", "split", "deaf", "mute", "bridge"};
    uint64_t shape = sim_below(run, SHAPES), side = (uint64_t)1 << victim;
    size_t bridge = shape == BRIDGE ? (victim + sim_between(run, 1, count - 1)) % count : count;

    for (size_t i = 0; shape != ISOLATE && i < count; i++)
        side |= (uint64_t)sim_chance(run, 25) << i;
    for (size_t a = 0; a < count; a++)
        for (size_t b = 0; b < count; b++) {
            bool a_inside = side >> a & 1, b_inside = side >> b & 1;

            cut[a][b] = a_inside != b_inside && a != bridge && b != bridge &&
                        shape != (a_inside ? DEAF : MUTE);
        }
    run->counters.partitions++;
    sim_trace(run, "partition %s, nodes 0x%" PRIx64, names[shape], side);
}

static uint64_t *slot(struct sim_table *table, uint64_t index)
{
    size_t known = table->capacity;

    if (index >= known) {
        if (sdb__mem_reserve(&sdb__mem_default, &table->values, &table->capacity, index + 1,
                             sizeof *table->values) != SDB_OK)
            abort();
        memset(table->values + known, 0, (table->capacity - known) * sizeof *table->values);
    }
    return &table->values[index];
}

/* Records the first value at an index, and returns whether this one equals it. */
static bool agrees(struct sim_table *table, uint64_t index, uint64_t value)
{
    uint64_t *known = slot(table, index);

    if (!*known) *known = value;
    return *known == value;
}

bool sim_is_quorum(const sdb_raft_config *config, uint64_t set)
{
    for (unsigned half = SDB_RAFT_VOTER; half <= SDB_RAFT_OUTGOING; half++) {
        size_t voters = 0, present = 0;

        for (size_t i = 0; i < config->count; i++) {
            voters += (config->members[i].roles & half) != 0;
            present += (config->members[i].roles & half) && (set >> i & 1);
        }
        if (voters && 2 * present <= voters) return false;
    }
    return true;
}

uint64_t sim_config_digest(const sdb_raft_config *config)
{
    uint8_t bytes[SDB_RAFT_MAX_CONFIG_BYTES];

    return sdb__digest(bytes, sdb_raft_config_encode(config, bytes), 0);
}

void sim_check_leader(struct sim_run *run, size_t node, const sdb_raft *raft,
                      const sdb_raft_info *info)
{
    uint64_t index = run->committed;

    /* term_start also tells apart two elections of one node, before and after a restart. */
    if (*slot(&run->leader_of_term, info->term)) {
        if (!agrees(&run->leader_of_term, info->term, info->term_start * SIM_MAX_NODES + node))
            sim_fail(run, "node %zu is a second leader of term %" PRIu64, node, info->term);
        return;
    }
    *slot(&run->leader_of_term, info->term) = info->term_start * SIM_MAX_NODES + node;
    run->counters.leaders++;
    sim_trace(run, "node %zu leads term %" PRIu64, node, info->term);
    /* A late winner of an old term need not have what a later leader has committed. */
    if (info->term < run->last_term) return;
    run->last_term = info->term;
    if (index > info->compacted_index &&
        sdb_raft_term_at(raft, index) != *slot(&run->committed_term, index))
        sim_fail(run, "node %zu leads term %" PRIu64 " without committed entry %" PRIu64, node,
                 info->term, index);
}

void sim_check_vote(struct sim_run *run, size_t node, uint64_t term, uint64_t candidate)
{
    if (!agrees(&run->vote_of[node], term, candidate))
        sim_fail(run, "node %zu voted twice in term %" PRIu64, node, term);
}

void sim_check_stored(struct sim_run *run, size_t node, const sdb_raft_entry *entry,
                      uint64_t previous_term)
{
    enum { NEXT, TERM, DIGEST, FIELDS };
    uint64_t digest = sdb__digest(entry->data.data, entry->data.size, previous_term) + entry->type;
    uint64_t first = *slot(&run->first_version, entry->index), at = first;

    while (at && run->versions.values[at + TERM] != entry->term) at = run->versions.values[at];
    if (at && run->versions.values[at + DIGEST] != digest)
        sim_fail(run, "the log of node %zu differs up to entry %" PRIu64 " of term %" PRIu64, node,
                 entry->index, entry->term);
    if (at) return;
    run->counters.overwrites += first != 0;
    at = ++run->version_count * FIELDS;
    *slot(&run->versions, at + DIGEST) = digest;
    *slot(&run->versions, at + TERM) = entry->term;
    *slot(&run->versions, at + NEXT) = first;
    *slot(&run->first_version, entry->index) = at;
}

void sim_check_committed(struct sim_run *run, size_t node, uint64_t index, uint64_t term,
                         const sdb_slice *data)
{
    if (!agrees(&run->committed_term, index, term) ||
        (data && !agrees(&run->committed_data, index, sdb__digest(data->data, data->size, 0))))
        sim_fail(run, "node %zu has committed a different entry %" PRIu64, node, index);
    if (index <= run->committed) return;
    run->committed = index;
    run->counters.commits++;
}

void sim_check_commit_index(struct sim_run *run, size_t node, const sdb_raft *raft,
                            const sdb_raft_info *info, uint64_t *checked)
{
    if (info->commit < *checked) sim_fail(run, "the commit index of node %zu decreased", node);
    for (uint64_t index = *checked + 1; index <= info->commit; index++)
        if (index >= info->compacted_index)
            sim_check_committed(run, node, index, sdb_raft_term_at(raft, index), NULL);
    *checked = info->commit;
}

void sim_check_state(struct sim_run *run, size_t node, uint64_t index, uint64_t digest)
{
    if (!agrees(&run->state_at, index, digest))
        sim_fail(run, "node %zu has a different state at entry %" PRIu64, node, index);
}

uint32_t sim_request_effect(const struct sim_request *request, uint32_t value)
{
    if (request->verb == SIM_WRITE) return request->a;
    if (request->verb == SIM_CAS && value == request->a) return request->b;
    return request->verb == SIM_NEXT_TOKEN ? value + 1 : value;
}

void sim_client_call(struct sim_run *run, struct sim_client *client)
{
    struct sim_request *request = &client->request;
    uint32_t key = (uint32_t)sim_below(run, SIM_KEYS), unique = (uint32_t)++run->history_clock;

    request->sequence++;
    request->key = key;
    request->verb = key == TOKEN_KEY ? SIM_NEXT_TOKEN : (uint32_t)sim_between(run, 1, 2);
    if (sim_chance(run, 50)) request->verb = SIM_READ;
    request->a = request->verb == SIM_CAS ? client->last_seen[key] : unique;
    request->b = unique;
    if (sdb__mem_reserve(&sdb__mem_default, &run->history[key].operations,
                         &run->history[key].capacity, run->history[key].count + 1,
                         sizeof(struct wgl_op)) != SDB_OK)
        abort();
    client->is_busy = true;
    client->operation = run->history[key].count++;
    client->token_at_call = run->last_token;
    run->history[key].operations[client->operation] = (struct wgl_op){
        unique, WGL_PENDS, request->verb, request->a, request->b, 0, request->verb == SIM_READ};
}

void sim_client_return(struct sim_run *run, struct sim_client *client, uint32_t result)
{
    const struct sim_request *request = &client->request;
    struct wgl_op *operation = &run->history[request->key].operations[client->operation];
    uint32_t value = sim_request_effect(request, result);

    operation->ret = ++run->history_clock;
    operation->out = result;
    client->is_busy = false;
    client->last_seen[request->key] = value;
    if (request->verb == SIM_READ) {
        client->reads_done++;
        run->counters.reads++;
    } else {
        client->writes_done++;
        run->counters.writes++;
    }
    if (request->verb == SIM_NEXT_TOKEN && value <= client->token_at_call)
        sim_fail(run, "token %" PRIu32 " was issued after %" PRIu32, value, client->token_at_call);
    if (request->verb == SIM_NEXT_TOKEN && value > run->last_token) run->last_token = value;
    sim_mix(run, &result, sizeof result);
    sim_trace(run, "client %" PRIu32 ": verb %" PRIu32 " of key %" PRIu32 ", %" PRIu32 " -> %"
              PRIu32, request->client, request->verb, request->key, result, value);
}

bool sim_clients_progressed(const struct sim_run *run)
{
    for (size_t i = 0; i < SIM_CLIENTS; i++)
        if (!run->clients[i].reads_done || !run->clients[i].writes_done) return false;
    return true;
}

void sim_clients_clear_progress(struct sim_run *run)
{
    for (size_t i = 0; i < SIM_CLIENTS; i++)
        run->clients[i].reads_done = run->clients[i].writes_done = 0;
}

static bool step_register(void *context, uint32_t state, const struct wgl_op *operation,
                          uint32_t *out_state)
{
    struct sim_request request = {.verb = operation->f, .a = operation->a, .b = operation->b};

    (void)context;
    *out_state = sim_request_effect(&request, state);
    return operation->ret == WGL_PENDS || operation->out == state;
}

/* Reads that never returned say nothing, and are left out. */
static void judge_key(struct sim_run *run, size_t key)
{
    struct wgl_op *operations = run->history[key].operations;
    struct wgl_model model = {.step = step_register};
    struct wgl_limits limits = {.steps = MAX_CHECKER_STEPS};
    struct wgl_report report;
    enum wgl_answer answer;
    size_t count = 0;

    for (size_t i = 0; i < run->history[key].count; i++)
        if (!operations[i].pure || operations[i].ret != WGL_PENDS)
            operations[count++] = operations[i];
    if (!count) return;
    answer = wgl_check(&model, operations, count, &limits, &report);
    if (answer == WGL_UNKNOWN) sim_fail(run, "the history of key %zu is too hard to judge", key);
    if (answer == WGL_VIOLATION)
        sim_fail(run, "key %zu is not linearizable: verb %" PRIu32 " cannot have seen %" PRIu32,
                 key, operations[report.stuck].f, operations[report.stuck].out);
}

void sim_end(struct sim_run *run)
{
    const struct sim_table tables[] = {run->leader_of_term, run->committed_term, run->state_at,
                                       run->committed_data, run->first_version,  run->versions};

    for (size_t key = 0; key < SIM_KEYS; key++) {
        if (sim_is_sound(run)) judge_key(run, key);
        sdb__mem_free(&sdb__mem_default, run->history[key].operations);
    }
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        sdb__mem_free(&sdb__mem_default, tables[i].values);
    for (size_t i = 0; i < SIM_MAX_NODES; i++)
        sdb__mem_free(&sdb__mem_default, run->vote_of[i].values);
}
