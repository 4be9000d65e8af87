/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_saga.c: the input is read as a type in JSON, and as each kind of stored record. A saga that
 * results is run with outcomes taken from the input, and must stay encodable and valid as JSON.
 */
#include <sdb/saga_json.h>
#include <stdlib.h>

#include "services/messaging/saga/http/saga_service.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_json(struct text_writer *out)
{
    if (sdb_saga_check_json((sdb_slice){out->buffer.data, out->buffer.size}) != SDB_OK &&
        !strstr(sdb_errmsg(), "nesting"))
        abort();
    writer_done(out);
}

static void check_saga(struct saga *saga)
{
    struct text_writer out = {.allocator = &sdb__mem_default};
    struct saga copy = {0};

    if (sdb__saga_encode(SAGA_RECORD_SAGA, saga, out.allocator, &out.buffer) != SDB_OK ||
        sdb__saga_decode(SAGA_RECORD_SAGA, (sdb_slice){out.buffer.data, out.buffer.size}, &copy))
        abort();
    writer_done(&out);
    sdb__saga_write_info(&out, &saga->info, true);
    check_json(&out);
    sdb__saga_write_call(&out, saga);
    check_json(&out);
    sdb__saga_write_plan(&out, &saga->plan);
    check_json(&out);
}

static void run_saga(struct saga *saga, const uint8_t *data, size_t size)
{
    static const struct saga_outcome outcomes[] = {
        {SAGA_SUCCEEDED, .result = {"\xff", 1}}, {SAGA_REJECTED, .message = "\""},
        {SAGA_FAILED, .message = "\n"}, {SAGA_UNKNOWN, .message = "?"}};

    for (size_t i = 0; i < size && i < 24; i++) {
        const unsigned choice = data[size - 1 - i] % 8;
        const uint64_t now_ms = saga->info.due_ms;

        if (saga->info.state == SDB_SAGA_PARKED)
            (void)sdb__saga_unpark(saga, choice % 2 ? "note" : NULL, now_ms);
        else if (choice == 7)
            sdb__saga_request_abort(saga, "abort", now_ms);
        else if (saga_is_active(saga) && sdb__saga_begin_attempt(saga, now_ms) && choice < 6)
            sdb__saga_end_attempt(saga, &outcomes[choice % 4], now_ms);
        check_saga(saga);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const sdb_slice input = {data, size};
    struct text_writer out = {.allocator = &sdb__mem_default};
    struct arena arena = {.allocator = &sdb__mem_default};
    struct saga stored = {0}, started = {0};
    sdb_saga_event event = {0};
    sdb_saga_type type;

    if (sdb__saga_decode(SAGA_RECORD_SAGA, input, &stored) == SDB_OK) run_saga(&stored, data, size);
    if (sdb__saga_decode(SAGA_RECORD_EVENT, input, &event) == SDB_OK) {
        sdb__saga_write_event(&out, &event);
        check_json(&out);
    }
    if (sdb__saga_decode(SAGA_RECORD_PLAN, input, &started.plan) == SDB_OK ||
        (sdb__saga_parse_type("t", input, NULL, &arena, &type) == SDB_OK &&
         sdb__saga_plan_init(&started.plan, &type) == SDB_OK)) {
        sdb__saga_init(&started, "1", "00112233445566778899aabbccddeeff", (sdb_slice){"", 0}, 1);
        run_saga(&started, data, size);
    }
    sdb__arena_done(&arena);
    return 0;
}
