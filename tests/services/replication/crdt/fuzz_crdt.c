/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_crdt.c: the input is a sequence of length-prefixed messages. Each is read as a clock, a
 * sibling set and a CRDT operand, and merged with the earlier ones. A result must be valid and
 * canonical, and a replica in memory must agree with the stored value.
 */
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/cluster/clock/varint_codec.h"
#include "engine/cluster/crdt/crdt_operator.h"

enum { MESSAGES_MAX = 32 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static sdb_encoded stored, siblings, first, second;
static sdb_crdt *replica;

static void require(bool condition)
{
    if (!condition) abort();
}

static void require_equal(const sdb_encoded *a, const sdb_encoded *b)
{
    require(!compare_bytes(a->data, a->size, b->data, b->size));
}

static void merge_clocks(sdb_slice message)
{
    sdb_vclock context = {0};

    if (sdb_vclock_decode(message, &context) == SDB_OK)
        require(sdb_dvv_put(sdb_encoded_slice(&siblings), 1, &context, &message, &siblings) !=
                SDB_INVALID);
    if (sdb_dvv_merge(message, sdb_encoded_slice(&siblings), &first) != SDB_OK) return;
    require(sdb_dvv_merge(sdb_encoded_slice(&siblings), message, &siblings) == SDB_OK);
    require(sdb_dvv_merge(sdb_encoded_slice(&siblings), message, &siblings) == SDB_OK);
    require_equal(&first, &siblings);
}

static sdb_status check_field(void *context, sdb_crdt_field field)
{
    (void)context;
    require(*field.name && sdb_crdt_type_name(field.type));
    return SDB_OK;
}

static void check_replica(void)
{
    sdb_crdt *copy;

    require(sdb_crdt_encode(replica, &first) == SDB_OK);
    require_equal(&first, &stored);
    require(sdb_crdt_decode(sdb_encoded_slice(&stored), 0, NULL, &copy) == SDB_OK);
    if (sdb_crdt_type_of(copy) == SDB_CRDT_MAP)
        require(sdb_crdt_fields(copy, NULL, check_field, NULL) == SDB_OK);
    if (sdb_crdt_text(copy, &first) == SDB_OK) {
        require(sdb_crdt_text(replica, &second) == SDB_OK);
        require_equal(&first, &second);
    }
    sdb_crdt_free(copy);
}

static void merge_crdt(sdb_slice message)
{
    sdb_slice base = sdb_encoded_slice(&stored);
    bool is_joined = base.size && sdb_crdt_join(message, base, &first) == SDB_OK && message.size;
    sdb_status status = sdb__crdt_evaluate(base.size ? &base : NULL, message, &stored);

    if (is_joined) require_equal(&first, &stored);
    if (!stored.size) return;
    base = sdb_encoded_slice(&stored);
    if (!replica) require(sdb_crdt_decode(base, 0, NULL, &replica) == SDB_OK);
    if (sdb_crdt_merge(replica, message) != SDB_OK && status == SDB_OK)
        require(sdb_crdt_merge(replica, base) == SDB_OK); /* an update travels as a state */
    if (sdb_crdt_delta(replica, message, &first) == SDB_OK)
        require(sdb_crdt_merge(replica, sdb_encoded_slice(&first)) == SDB_OK);
    check_replica();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct varint_reader input = {.rest = {data, size}};

    for (int i = 0; i < MESSAGES_MAX && input.rest.size; i++) {
        sdb_slice message = sdb__varint_read_string(&input);

        merge_clocks(message);
        merge_crdt(message);
    }
    sdb_crdt_free(replica);
    replica = NULL;
    sdb_encoded_done(&stored);
    sdb_encoded_done(&siblings);
    sdb_encoded_done(&first);
    sdb_encoded_done(&second);
    return 0;
}
