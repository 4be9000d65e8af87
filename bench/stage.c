/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stage.c
 *
 * Idea: everything about the measured database that is not measured: making it, filling it,
 * bringing it to rest, and proving that it holds what it was given.
 *
 * Invariants:
 *   I1  Files are removed only through driver/ownership.h.
 *   I2  stage->content describes the database between workloads, provided that no call failed.
 *   I3  Every engine goes through the same calls in the same order.
 *
 * Costs: verifying reads the whole database once and computes every entry again, about 60 ns an
 * entry beside the engine's own time. It warms the engine's cache, unless config->reopens is set.
 *
 * Not here: threads and clocks (workload.c).
 */
#include "bench/stage.h"

#include "bench/driver/ownership.h"
#include "bench/measure.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILL_BATCH = 1000, QUIET_MS = 60000, POLL_EVERY = 64 };

/* Filling is not measured, and WiredTiger refuses a batch whose pages are most of its cache. */
static const uint64_t fill_cache_bytes = UINT64_C(256) << 20;

void bench_stage_init(bench_stage *stage, const bench_config *config, const bench_engine *engine)
{
    memset(stage, 0, sizeof *stage);
    stage->config = config;
    stage->engine = engine;
    stage->manifest = -1;
}

bench_answer bench_stage_poll(const bench_stage *stage, uint64_t count)
{
    const bench_config *config = stage->config;

    if (stage->keeper != NULL) config->host->cache_wait(stage->keeper);
    if (count % POLL_EVERY != 0 || config->cancelled == NULL || !config->cancelled())
        return BENCH_OK;
    return bench_fail("interrupted");
}

static bench_answer stage_close(bench_stage *stage)
{
    bench_db *db = stage->db;

    stage->db = NULL;
    return db == NULL ? BENCH_OK : stage->engine->close(db);
}

void bench_stage_done(bench_stage *stage)
{
    (void)stage_close(stage);
    bench_ownership_release(stage, true);
    bench_content_reset(&stage->content, 0, 0);
}

bench_answer bench_stage_keep(bench_stage *stage)
{
    bench_answer answer = stage_close(stage);

    bench_ownership_release(stage, false);
    bench_content_reset(&stage->content, 0, 0);
    return answer;
}

bench_answer bench_stage_count_begin(bench_stage *stage)
{
    stage->count_start_ns = bench_now_ns();
    return stage->engine->counters ? stage->engine->counters(stage->db, &stage->before) : BENCH_OK;
}

bench_answer bench_stage_count_end(bench_stage *stage)
{
    bench_counters now;

    if (stage->before.at[0].name == NULL) return BENCH_OK;
    if (stage->engine->counters(stage->db, &now) != BENCH_OK) return BENCH_FAILED;
    for (size_t i = 0; now.at[i].name; i++) {
        if (now.at[i].is_total)
            now.at[i].value += stage->totals.at[i].value - stage->before.at[i].value;
    }
    stage->totals = now;
    stage->counted_ns += bench_now_ns() - stage->count_start_ns;
    stage->before.at[0].name = NULL;
    return BENCH_OK;
}

static bench_answer stage_open(bench_stage *stage, bench_durability durability, bool direct,
                               uint64_t cache_bytes)
{
    const bench_config *config = stage->config;
    const bench_generator *generator = &config->generator;
    bench_setup setup = {
        .directory = stage->directory,
        .cache_bytes = cache_bytes,
        .cache_policy = config->cache_policy,
        .data_bytes = generator->count * (generator->key_size + generator->value_size),
        .value_size = generator->value_size,
        .threads = config->threads + 1,
        .durability = durability,
        .direct = direct,
        .codec = config->codec,
        .transactions = config->transactions,
        .rocksdb_options = config->rocksdb_options,
        .write_buffer_bytes = config->write_buffer_bytes,
        .bloom_bits = config->bloom_bits,
        .disable_wal = config->disable_wal && durability == BENCH_DURABILITY_NONE,
        .mmap_read = config->mmap_read && !config->direct && !direct,
        .equal_memory = config->equal_memory,
        .writes = config->has_writes,
    };

    if (config->codec != BENCH_CODEC_NONE && !stage->engine->can_compress)
        return bench_fail("%s does not support %s compression", stage->engine->name,
                          config->codec == BENCH_CODEC_ZSTD ? "zstd" : "lz4");
    return stage->engine->open(&setup, &stage->db);
}

static bench_answer stage_fresh(bench_stage *stage, bench_durability durability, bool direct,
                                uint64_t cache_bytes)
{
    if (stage_close(stage) != BENCH_OK) return BENCH_FAILED;
    if (bench_ownership_reset(stage) != BENCH_OK) return BENCH_FAILED;
    stage->passes = 0;
    stage->content.is_timed = false;
    bench_content_reset(&stage->content, stage->config->generator.count, 0);
    return stage_open(stage, durability, direct, cache_bytes);
}

bench_answer bench_stage_fresh(bench_stage *stage, bench_durability durability)
{
    return stage_fresh(stage, durability, stage->config->direct, stage->config->cache_bytes);
}

bench_answer bench_stage_cold(bench_stage *stage)
{
    if (stage_close(stage) != BENCH_OK) return BENCH_FAILED;
    bench_measure_sync(stage->directory);
    if (stage->config->host) stage->config->host->cache_drop(stage->directory);
    return stage_open(stage, stage->config->durability, true, stage->config->cache_bytes);
}

const char *bench_stage_io(const bench_stage *stage)
{
    if (!stage->config->direct) return "cached";
    return stage->engine->can_direct ? "direct" : "bounded";
}

void bench_stage_order(bench_stage *stage, bool ascending, bench_order *out_order)
{
    bench_generator keys = {.seed = stage->config->seed, .count = stage->config->generator.count};

    bench_order_init(out_order, &keys, stage->passes++, ascending);
}

bench_answer bench_stage_settle(bench_stage *stage, uint64_t *out_disk_bytes)
{
    uint64_t start_ns = bench_now_ns();

    if (stage->engine->settle(stage->db) != BENCH_OK) return BENCH_FAILED;
    start_ns += bench_measure_quiet(QUIET_MS);
    if (bench_stage_count_end(stage) != BENCH_OK) return BENCH_FAILED;
    if (stage_close(stage) != BENCH_OK) return BENCH_FAILED;
    bench_measure_sync(stage->directory);
    stage->settle_ns = bench_now_ns() - start_ns;
    *out_disk_bytes = bench_measure_disk(stage->directory);
    return BENCH_OK;
}

/* One try of bench_stage_change. */
static bench_answer change_once(const bench_stage *stage, bench_session *session,
                                const bench_change *change, uint64_t from, uint64_t count,
                                unsigned char *key, unsigned char *value)
{
    const bench_engine *engine = stage->engine;
    const bench_generator *generator = &stage->config->generator;
    bench_bytes k = {.data = key, .size = generator->key_size};
    bench_bytes v = {.data = value, .size = generator->value_size};
    bench_answer answer = change->batch > 1 ? engine->write_begin(session) : BENCH_OK;

    for (uint64_t i = 0; i < count && answer == BENCH_OK; i++) {
        uint64_t number = bench_order_at(change->order, from + i);

        bench_generator_key(generator, number, key);
        if (change->remove) {
            answer = engine->del(session, k);
        } else {
            bench_generator_value(generator, number, change->generation, value);
            answer = change->merges                      ? engine->merge(session, k, v)
                     : change->appends && engine->append ? engine->append(session, k, v)
                                                         : engine->put(session, k, v);
        }
    }
    if (answer == BENCH_OK && change->batch > 1) answer = engine->write_commit(session);
    return answer;
}

bench_answer bench_stage_change(const bench_stage *stage, bench_session *session,
                                const bench_change *change, uint64_t from, uint64_t count,
                                unsigned char *key, unsigned char *value)
{
    assert(count <= change->batch);
    for (unsigned i = 0; i < BENCH_RETRY_MAX; i++) {
        bench_answer answer = change_once(stage, session, change, from, count, key, value);

        if (answer != BENCH_RETRY) return answer;
    }
    return bench_fail("a commit failed after %d attempts", BENCH_RETRY_MAX);
}

bench_answer bench_stage_put(const bench_stage *stage, bench_session *session, bench_bytes key,
                             bench_bytes value)
{
    for (unsigned i = 0; i < BENCH_RETRY_MAX; i++) {
        bench_answer answer = stage->engine->put(session, key, value);

        if (answer != BENCH_RETRY) return answer;
    }
    return bench_fail("a put failed after %d attempts", BENCH_RETRY_MAX);
}

static bench_answer fill(bench_stage *stage, bench_session *session, const bench_change *change)
{
    uint64_t total = stage->config->generator.count;
    unsigned char *key = malloc(BENCH_KEY_MAX);
    unsigned char *value = malloc(stage->config->generator.value_size);
    bench_answer answer = BENCH_OK;

    if (key == NULL || value == NULL) answer = bench_fail("out of memory");
    for (uint64_t at = 0; at < total && answer == BENCH_OK; at += change->batch) {
        uint64_t count = total - at < change->batch ? total - at : change->batch;

        answer = bench_stage_poll(stage, at / change->batch);
        if (answer == BENCH_OK)
            answer = bench_stage_change(stage, session, change, at, count, key, value);
    }
    free(key);
    free(value);
    return answer;
}

bench_answer bench_stage_fill(bench_stage *stage)
{
    bench_session *session;
    bench_order order;
    bench_change change = {.order = &order, .generation = 1, .batch = FILL_BATCH};
    const bench_config *config = stage->config;
    uint64_t cache_bytes =
        config->cache_bytes > fill_cache_bytes ? config->cache_bytes : fill_cache_bytes;
    bench_answer answer;
    uint64_t disk_bytes;
    uint64_t digest;

    if (stage_fresh(stage, config->durability, false, cache_bytes) != BENCH_OK) return BENCH_FAILED;
    bench_stage_order(stage, false, &order);
    if (stage->engine->session_open(stage->db, &session) != BENCH_OK) return BENCH_FAILED;
    answer = fill(stage, session, &change);
    stage->engine->session_close(session);
    if (answer != BENCH_OK) return answer;
    bench_content_reset(&stage->content, config->generator.count, 1);
    stage->content.order = order;
    if (bench_stage_settle(stage, &disk_bytes) != BENCH_OK) return BENCH_FAILED;
    return bench_stage_verify(stage, &digest);
}

uint64_t bench_stage_digest(const bench_stage *stage, uint64_t from, uint64_t to)
{
    const bench_generator *generator = &stage->config->generator;
    unsigned char key[BENCH_KEY_MAX];
    unsigned char *value = malloc(generator->value_size);
    uint64_t sum = 0;

    if (value == NULL) return 0; /* which no engine's digest will equal */
    for (uint64_t i = from; i < to; i++) {
        uint64_t code = bench_content_code_at(&stage->content, i);

        sum += bench_generator_digest(generator, code,
                                      bench_content_generation(&stage->content, code), key, value);
    }
    free(value);
    return sum;
}

/* Adds an entry of an earlier run to the content. The digest then validates its bytes. */
static bench_answer adopt(bench_stage *stage, const bench_entry *entry)
{
    const bench_generator *generator = &stage->config->generator;
    uint64_t code, generation = 0;

    if (bench_generator_code(generator, entry->key.data, entry->key.size, &code) &&
        code / 2 < generator->count && entry->value.size == generator->value_size)
        generation = bench_generator_generation(
            generator, bench_generator_value_number(generator, code), entry->value.data);
    if (generation == 0 || generation > BENCH_GENERATION_MAX)
        return bench_fail("the database has an entry from another program; "
                          "run a fill workload without --use_existing_db");
    return bench_content_mark(&stage->content, code, generation);
}

/* Reads all entries; they must ascend. Outputs their number and digest. */
static bench_answer read_all(bench_stage *stage, bench_session *session, bool adopts,
                             uint64_t *out_count, uint64_t *out_digest)
{
    unsigned char last[BENCH_KEY_MAX];
    size_t key_size = stage->config->generator.key_size;
    bench_move move = BENCH_FIRST;
    bench_entry entry;
    bench_answer answer = stage->engine->cursor_open(session);

    *out_count = 0;
    *out_digest = 0;
    if (answer != BENCH_OK) return answer;
    for (;;) {
        answer = bench_stage_poll(stage, *out_count);
        if (answer != BENCH_OK) break;
        answer = stage->engine->cursor_move(session, move, (bench_bytes){.size = 0}, &entry);
        if (answer != BENCH_OK) break;
        if (entry.key.size != key_size)
            answer = bench_fail("read a key of unexpected size: %zu bytes", entry.key.size);
        else if (*out_count > 0 && memcmp(last, entry.key.data, key_size) >= 0)
            answer = bench_fail("the scan is out of order at \"%.*s\"", (int)key_size,
                                (const char *)entry.key.data);
        else if (adopts)
            answer = adopt(stage, &entry);
        if (answer != BENCH_OK) break;
        memcpy(last, entry.key.data, key_size);
        *out_digest +=
            bench_digest(entry.key.data, entry.key.size, entry.value.data, entry.value.size);
        ++*out_count;
        move = BENCH_NEXT;
    }
    stage->engine->cursor_close(session);
    return answer == BENCH_END ? BENCH_OK : answer;
}

static bench_answer verify(bench_stage *stage, bool adopts, uint64_t *out_digest)
{
    const bench_config *config = stage->config;
    bench_session *session;
    uint64_t count, want;
    bench_answer answer;

    if (!stage->db && stage_open(stage, config->durability, stage->verifies_direct,
                                 config->cache_bytes) != BENCH_OK)
        return BENCH_FAILED;
    if (stage->engine->session_open(stage->db, &session) != BENCH_OK) return BENCH_FAILED;
    answer = read_all(stage, session, adopts, &count, out_digest);
    stage->engine->session_close(session);
    if (answer != BENCH_OK || bench_content_index(&stage->content) != BENCH_OK) return BENCH_FAILED;
    if (count != bench_content_size(&stage->content))
        return bench_fail("the database has %" PRIu64 " entries, expected %" PRIu64, count,
                          bench_content_size(&stage->content));
    want = bench_stage_digest(stage, 0, count);
    if (*out_digest != want)
        return bench_fail("the entries have digest %016" PRIx64 ", expected %016" PRIx64,
                          *out_digest, want);
    if (!config->reopens) return BENCH_OK;
    if (stage_close(stage) != BENCH_OK) return BENCH_FAILED;
    return stage_open(stage, config->durability, false, config->cache_bytes);
}

bench_answer bench_stage_verify(bench_stage *stage, uint64_t *out_digest)
{
    return verify(stage, false, out_digest);
}

bench_answer bench_stage_resume(bench_stage *stage)
{
    const bench_config *config = stage->config;
    uint64_t digest;

    assert(stage->manifest >= 0 && stage->db == NULL);
    bench_content_reset(&stage->content, stage->config->generator.count, 0);
    stage->content.is_timed = true;
    bench_stage_order(stage, false, &stage->content.order);
    /* Not every file system has direct I/O. Any other error recurs when verify opens the file. */
    stage->verifies_direct = config->reopens && stage_open(stage, config->durability, true,
                                                           config->cache_bytes) == BENCH_OK;
    return verify(stage, true, &digest);
}
