/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_scheduler.c: reads the input as a cron expression, TZif, JSON, a record and settings. */
#include <stdlib.h>

#include "services/messaging/scheduler/sql/job_settings.h"
#include "services/messaging/scheduler/store/cron.h"
#include "services/messaging/scheduler/store/job_json.h"
#include "services/messaging/scheduler/store/job_spec.h"
#include "services/messaging/scheduler/store/job_store.h"

#define NOW_S INT64_C(1900000000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Occurrences must ascend, and must not depend on where the search starts. */
static void check_occurrences(const char *text, const struct time_zone *zone, bool is_regular)
{
    int64_t after_s = NOW_S;
    struct cron cron;

    if (sdb__cron_parse(text, CRON_LEADING_STAR, &cron) != SDB_OK) return;
    for (int i = 0; i < 3; i++) {
        const int64_t next_s = sdb__cron_next(&cron, zone, after_s);

        if (next_s == CRON_NEVER) break;
        if (next_s <= after_s || (is_regular && sdb__cron_next(&cron, zone, next_s - 1) != next_s))
            abort();
        after_s = next_s;
    }
}

/* Settings that are written again must mean the same. */
static void check_settings(const uint8_t *data, size_t size, struct arena *arena)
{
    struct job_settings first = {0}, second = {0};
    char *text = sdb__arena_alloc(arena, size + 1);
    const char *written;

    if (!text) return;
    memcpy(text, data, size);
    text[size] = '\0';
    (void)sdb__job_settings_explain(text, "no such function: f");
    (void)sdb__job_settings_explain("function=f", text);
    if (sdb__job_settings_read(text, &first) != SDB_OK ||
        sdb__job_settings_write(&first, arena, &written) != SDB_OK)
        return;
    if (sdb__job_settings_read(written, &second) != SDB_OK ||
        memcmp(&first.pragmas, &second.pragmas, sizeof first.pragmas) != 0 ||
        first.renames_alone != second.renames_alone)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    char text[CRON_TEXT_MAX + 2] = "";
    struct time_zone *zone;
    struct stored_job job;
    struct json json;
    uint64_t first_ms;

    if (!size) return 0;
    memcpy(text, data, size < sizeof text ? size : sizeof text - 1);
    if (sdb__time_zone_load(arena.allocator, "Australia/Lord_Howe", &zone) == SDB_OK) {
        check_occurrences(text, zone, true);
        sdb__time_zone_free(zone);
    }
    if (sdb__time_zone_parse(arena.allocator, data, size, &zone) == SDB_OK) {
        check_occurrences("30 2 * 3,10 0L", zone, false);
        (void)sdb__cron_local_to_unix(zone, NOW_S);
        sdb__time_zone_free(zone);
    }
    if (sdb__job_decode("j", (sdb_slice){data, size}, &job) == SDB_OK ||
        (sdb__fields_parse(data, size, &json) == SDB_OK &&
         sdb__job_from_json(json, &arena, &job.spec) == SDB_OK &&
         sdb__job_normalize(&job.spec, NOW_S * 1000) == SDB_OK))
        (void)sdb__job_first(&job.spec, NOW_S * 1000, &first_ms);
    check_settings(data, size, &arena);
    sdb__arena_done(&arena);
    return 0;
}
