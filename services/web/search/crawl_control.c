/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crawl_control.c: starts, stops and advances crawls.
 *
 * Each of these transactions writes the crawl's record. If two overlap, one conflicts, so a step
 * cannot outlive a pause and two processes cannot both record a page.
 */
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/net/url.h"
#include "index/model/commit_signal.h"
#include "services/web/search/crawler.h"

enum { STEP_MS = 1000, STEP_PAGES = 2000, OPTIONS_MAX = 65536 };

/* Refuses at once a start URL whose host is an address that is not allowed. */
static sdb_status check_seeds(const struct crawl_options *options, const sdb_search_access *access)
{
    struct net_address address;
    struct allow_list allowed;
    struct url url;

    TRY(sdb__allow_list_parse(access->allow, &allowed));
    for (size_t i = 0; !options->folder && i < options->seeds.count; i++) {
        TRY(sdb__url_parse(options->seeds.items[i], &url));
        if (sdb__address_from_host(url.host, url.port, &address) &&
            !sdb__allow_list_permits(&allowed, &address))
            return FAIL(SDB_DENIED, "%s is not allowed by the setting outbound.allow",
                        url.authority);
    }
    return SDB_OK;
}

static sdb_status start(struct crawl *crawl, sdb_slice options, const sdb_search_access *access)
{
    struct json json;
    bool resumes;

    TRY(ok_if_missing(sdb__crawl_load(crawl)));
    resumes = crawl->numbers[CRAWL_HEAD] < crawl->numbers[CRAWL_TAIL];
    if (options.size > OPTIONS_MAX)
        return FAIL(SDB_LIMIT, "the options of a crawl may have at most %d bytes", OPTIONS_MAX);
    if (options.size) {
        TRY(sdb__fields_parse(options.data, options.size, &json));
        resumes &= slices_equal(json_slice(json), text_slice(crawl->json));
        TRY(keep_slice(&crawl->arena, json_slice(json), &crawl->json));
    }
    TRY(sdb__crawl_read_options(crawl, access));
    TRY(check_seeds(&crawl->options, access));
    if (!resumes) TRY(sdb__crawl_restart(crawl));
    crawl->numbers[CRAWL_PHASE] = CRAWL_RUNNING;
    TRY(sdb__signal_on_commit(crawl->txn, CRAWL_CHANNEL));
    return sdb__crawl_save(crawl);
}

sdb_status sdb__crawl_start(sdb_txn *txn, sdb_search *index, sdb_slice options,
                            const sdb_search_access *access)
{
    struct crawl crawl = {index, txn, .arena.allocator = index->allocator, .json = ""};
    const sdb_status status = start(&crawl, options, access);

    sdb__arena_done(&crawl.arena);
    return status;
}

sdb_status sdb__crawl_stop(sdb_txn *txn, sdb_search *index, const char *error)
{
    struct crawl crawl = {index, txn, .arena.allocator = index->allocator};
    sdb_status status = sdb__crawl_load(&crawl);

    crawl.numbers[CRAWL_PHASE] = error ? CRAWL_FAILED : CRAWL_PAUSED;
    if (error) {
        crawl.error = error;
        crawl.numbers[CRAWL_FINISHED_MS] = sdb__clock_unix_ms();
    }
    if (status == SDB_OK) status = sdb__crawl_save(&crawl);
    sdb__arena_done(&crawl.arena);
    return status == SDB_NOTFOUND ? FAIL(status, "the index %s has no crawl", index->name) : status;
}

/* The time until a finished crawl repeats. It does not need the source to be there. */
static uint64_t time_to_repeat(const struct crawl *crawl)
{
    const uint64_t elapsed_ms = sdb__clock_unix_ms() - crawl->numbers[CRAWL_FINISHED_MS];
    struct json_steps steps = {0};
    int64_t repeat_ms = 0;

    if (!sdb__json_whole((const uint8_t *)crawl->json, strlen(crawl->json), &steps.of) ||
        *steps.of.from != '{')
        return CRAWL_IDLE;
    while (sdb__json_next(&steps))
        if (sdb__json_is_key(steps.key, "repeat_ms", strlen("repeat_ms")))
            (void)sdb__fields_decode_integer(steps.value.from, json_size(steps.value), &repeat_ms);
    if (repeat_ms <= 0 || crawl->numbers[CRAWL_PHASE] == CRAWL_PAUSED) return CRAWL_IDLE;
    return elapsed_ms < (uint64_t)repeat_ms ? (uint64_t)repeat_ms - elapsed_ms : 0;
}

/* Returns SDB_END if there is nothing to commit. */
static sdb_status advance(struct crawler *crawler, struct crawl *crawl, uint64_t *out_wait_ms)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + STEP_MS * NET_MS;
    const uint64_t *numbers = crawl->numbers;
    uint64_t first;

    *out_wait_ms = CRAWL_IDLE;
    TRY(sdb__crawl_load(crawl));
    *out_wait_ms = numbers[CRAWL_PHASE] == CRAWL_RUNNING ? 0 : time_to_repeat(crawl);
    if (*out_wait_ms) return SDB_END;
    TRY(sdb__crawl_read_options(crawl, crawler->access));
    if (numbers[CRAWL_PHASE] != CRAWL_RUNNING) return sdb__crawl_restart(crawl);
    first = numbers[CRAWL_HEAD];
    if (first == numbers[CRAWL_TAIL]) return sdb__crawl_finish(crawl);
    do {
        crawl->index->done = numbers[CRAWL_HEAD];
        crawl->index->total = numbers[CRAWL_TAIL];
        TRY(sdb__site_poll(crawl->index));
        TRY(sdb__crawl_visit(crawler, crawl, out_wait_ms));
    } while (!*out_wait_ms && numbers[CRAWL_HEAD] < numbers[CRAWL_TAIL] &&
             numbers[CRAWL_HEAD] < first + STEP_PAGES && sdb__clock_now_ns() < deadline_ns);
    return numbers[CRAWL_HEAD] == first ? SDB_END : SDB_OK;
}

struct control_call {
    sdb_search *index;
    sdb_slice text;
    const sdb_search_access *access;
};

static sdb_status record_failure(sdb_txn *txn, void *context)
{
    const struct control_call *call = context;

    return sdb__crawl_stop(txn, call->index, call->text.data);
}

sdb_status sdb__crawl_step(struct crawler *crawler, sdb_search *index, uint64_t *out_wait_ms)
{
    struct crawl crawl = {index, .arena.allocator = index->allocator};
    char error[CRAWL_NOTE_BYTES];
    sdb_status status;

    TRY(sdb_txn_begin(index->db, SDB_TXN_WRITE, &crawl.txn));
    crawler->parser.work = sdb__crawl_backlog_work;
    crawler->parser.work_context = &crawl;
    status = sdb__crawl_backlog_end(&crawl, advance(crawler, &crawl, out_wait_ms));
    crawler->parser.work_context = NULL;
    if (status == SDB_OK) status = sdb__crawl_save(&crawl);
    if (status == SDB_OK) status = sdb_txn_commit(crawl.txn);
    else sdb_txn_abort(crawl.txn);
    (void)snprintf(error, sizeof error, "%s", sdb_errmsg());
    sdb__arena_done(&crawl.arena);
    sdb__crawl_disconnect(crawler);
    if (status == SDB_OK || status == SDB_END || status == SDB_CONFLICT) return SDB_OK;
    if (status == SDB_NOTFOUND && !crawl.json) return SDB_OK;
    if (status == SDB_INVALID || status == SDB_DENIED || status == SDB_LIMIT || status == SDB_IO ||
        status == SDB_CORRUPT || status == SDB_EXISTS) /* repeating the step would not help */
        TRY(sdb_txn_run(index->db, SDB_TXN_WRITE, record_failure,
                        &(struct control_call){index, text_slice(error), NULL}, 0));
    return FAIL(status, "%s", error);
}

/* ---- crawling on the caller's thread ------------------------------------------------------ */

static sdb_status start_call(sdb_txn *txn, void *context)
{
    const struct control_call *call = context;

    return sdb__crawl_start(txn, call->index, call->text, call->access);
}

/* SDB_OK while the crawl runs, and SDB_END once it has succeeded. */
static sdb_status check_running(sdb_txn *txn, void *context)
{
    sdb_search *index = context;
    struct crawl crawl = {index, txn, .arena.allocator = index->allocator};
    sdb_status status = sdb__crawl_load(&crawl);
    const uint64_t phase = crawl.numbers[CRAWL_PHASE];

    if (phase == CRAWL_DONE) status = SDB_END;
    if (phase == CRAWL_PAUSED) status = FAIL(SDB_CANCELLED, "the crawl was paused");
    if (phase == CRAWL_FAILED) status = FAIL(SDB_IO, "the crawl failed: %s", crawl.error);
    sdb__arena_done(&crawl.arena);
    return status;
}

static bool is_interrupted(void *index) { return sdb__site_poll(index) != SDB_OK; }

static sdb_status run_to_end(struct crawler *crawler, sdb_search *index)
{
    for (uint64_t wait_ms = 0;;) {
        TRY(sdb__crawl_step(crawler, index, &wait_ms));
        TRY(sdb_txn_run(index->db, SDB_TXN_READ, check_running, index, 0));
        if (wait_ms > STEP_MS) wait_ms = STEP_MS;
        if (!sdb__clock_sleep_unless(wait_ms * NET_MS, is_interrupted, index)) return SDB_CANCELLED;
    }
}

sdb_status sdb_search_crawl(sdb_search *index, sdb_slice options, const sdb_search_access *access)
{
    struct crawler *crawler;
    sdb_search_access own;
    sdb_status status;

    if (!index) return FAIL(SDB_INVALID, "the search index is NULL");
    TRY(sdb__text_api_options(access, &own, sizeof own));
    if (!own.allow) own.allow = "loopback";
    TRY(sdb_txn_run(index->db, SDB_TXN_WRITE, start_call,
                    &(struct control_call){index, options, &own}, 0));
    TRY(sdb__crawler_new(index->allocator, &own, &crawler));
    status = run_to_end(crawler, index);
    sdb__crawler_free(crawler);
    index->done = index->total = 0;
    return status == SDB_END ? SDB_OK : status;
}
