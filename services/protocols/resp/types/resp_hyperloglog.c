/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_hyperloglog.c: PFADD, PFCOUNT and PFMERGE.
 *
 * A sketch is a string in Redis's format, with its hash function, so that an imported one can be
 * continued. After a header, 16,384 registers follow with 6 bits each, or as runs while those are
 * short. The estimator is that of Ertl, "New cardinality estimation algorithms for HyperLogLog
 * sketches" (2017).
 */
#include <math.h>

#include "services/protocols/resp/resp_store.h"

enum {
    INDEX_BITS = 14,
    REGISTERS = 1 << INDEX_BITS,
    RANK_BITS = 64 - INDEX_BITS,
    HEADER_SIZE = 16,
    DENSE_SIZE = HEADER_SIZE + REGISTERS * 6 / 8,
    SPARSE_SIZE_MAX = 3000,
    SPARSE_VALUE_MAX = 32
};

/* MurmurHash64A, by Austin Appleby, with Redis's seed. */
static uint64_t hash_element(sdb_slice element)
{
    const uint64_t factor = UINT64_C(0xc6a4a7935bd1e995);
    const uint8_t *bytes = element.data;
    uint64_t hash = 0xadc83b19 ^ element.size * factor, word = 0;
    size_t left = element.size;

    for (; left >= 8; left -= 8, bytes += 8) {
        const uint64_t mixed = get_u64(bytes) * factor;

        hash = (hash ^ (mixed ^ mixed >> 47) * factor) * factor;
    }
    if (left) {
        memcpy(&word, bytes, left);
        hash = (hash ^ word) * factor;
    }
    hash = (hash ^ hash >> 47) * factor;
    return hash ^ hash >> 47;
}

static void raise_register(uint8_t *registers, size_t index, unsigned value)
{
    if (value > registers[index]) registers[index] = (uint8_t)value;
}

/* A run is 00LLLLLL or 01LLLLLL LLLLLLLL for zeros, and 1VVVVVLL for a value; both less 1. */
static bool merge_runs(uint8_t *registers, const uint8_t *at, const uint8_t *end)
{
    size_t index = 0;

    while (at < end) {
        const unsigned code = *at++, value = code & 0x80 ? (code >> 2 & 0x1f) + 1 : 0;
        size_t length = code & (value ? 3 : 0x3f);

        if (code >> 6 == 1 && at == end) return false;
        if (code >> 6 == 1) length = length << 8 | *at++;
        if (length >= REGISTERS - index) return false;
        for (size_t i = 0; value && i <= length; i++) raise_register(registers, index + i, value);
        index += length + 1;
    }
    return index == REGISTERS;
}

/* Merges the sketch of a key, if there is one, into the registers. */
static sdb_status merge_sketch(struct resp_call *call, sdb_slice key, uint8_t *registers,
                               struct resp_entry *out_entry)
{
    const uint8_t *bytes;
    sdb_slice value;

    TRY(sdb__resp_open_key(call, key, RESP_STRING, out_entry));
    if (out_entry->type == RESP_NONE) return SDB_OK;
    TRY(sdb__string_read(call, out_entry, 0, out_entry->id ? 0 : out_entry->count, &value));
    bytes = value.data;
    if (value.size < HEADER_SIZE || memcmp(bytes, "HYLL", 4) != 0 || bytes[4] > 1 ||
        (!bytes[4] && value.size != DENSE_SIZE))
        return REFUSE(call, "WRONGTYPE Key is not a valid HyperLogLog string value.");
    if (bytes[4])
        return merge_runs(registers, bytes + HEADER_SIZE, bytes + value.size)
                   ? SDB_OK
                   : REFUSE(call, "INVALIDOBJ Corrupted HLL object detected");
    bytes += HEADER_SIZE;
    for (size_t i = 0; i < REGISTERS; i += 4, bytes += 3) {
        const uint32_t packed = get_u16(bytes) | (uint32_t)bytes[2] << 16;

        for (size_t k = 0; k < 4; k++) raise_register(registers, i + k, packed >> 6 * k & 0x3f);
    }
    return SDB_OK;
}

/* Returns the size with the header, or 0 if the registers need the dense form. */
static size_t encode_runs(const uint8_t *registers, uint8_t *to)
{
    size_t size = HEADER_SIZE;

    for (size_t i = 0, length; i < REGISTERS; i += length) {
        const unsigned value = registers[i];

        if (value > SPARSE_VALUE_MAX || size + 2 > SPARSE_SIZE_MAX) return 0;
        length = 1;
        while (!value && i + length + 8 <= REGISTERS && !get_u64(registers + i + length))
            length += 8;
        while (i + length < REGISTERS && registers[i + length] == value && (!value || length < 4))
            length++;
        if (length > 64) to[size++] = (uint8_t)(0x40 | (length - 1) >> 8);
        to[size++] = (uint8_t)((value ? 0x80 | (value - 1) << 2 : 0) | (length - 1));
    }
    return size;
}

static sdb_status store_sketch(struct resp_call *call, const struct resp_entry *entry,
                               const uint8_t *registers)
{
    /* The last bit of the header tells Redis that no estimate is cached. */
    uint8_t bytes[DENSE_SIZE] = {'H', 'Y', 'L', 'L', [HEADER_SIZE - 1] = 0x80};
    const size_t size = encode_runs(registers, bytes);
    uint8_t *to = bytes + HEADER_SIZE;
    uint64_t expiry_ms;

    bytes[4] = size != 0;
    for (size_t i = 0; !size && i < REGISTERS; i += 4, to += 3) {
        uint32_t packed = 0;

        for (size_t k = 0; k < 4; k++) packed |= (uint32_t)registers[i + k] << 6 * k;
        put_u16(to, (uint16_t)packed);
        to[2] = (uint8_t)(packed >> 16);
    }
    TRY(sdb__resp_get_expiry(call, entry, &expiry_ms));
    TRY(sdb__resp_put_string(call, entry->key, (sdb_slice){bytes, size ? size : DENSE_SIZE},
                             expiry_ms));
    return sdb__resp_notify(call, '$', "pfadd", entry->key);
}

static double ertl_sigma(double x)
{
    double sum = x, weight = 1, before;

    if (x == 1) return INFINITY;
    do {
        before = sum;
        x *= x;
        sum += x * weight;
        weight *= 2;
    } while (sum != before);
    return sum;
}

static double ertl_tau(double x)
{
    double sum = 1 - x, weight = 1, before;

    if (x == 0 || x == 1) return 0;
    do {
        before = sum;
        x = sqrt(x);
        weight /= 2;
        sum -= (1 - x) * (1 - x) * weight;
    } while (sum != before);
    return sum / 3;
}

static int64_t estimate_cardinality(const uint8_t *registers)
{
    const double count = REGISTERS;
    unsigned histogram[64] = {0};
    double sum, estimate;

    for (size_t i = 0; i < REGISTERS; i++) histogram[registers[i]]++;
    sum = count * ertl_tau((count - histogram[RANK_BITS + 1]) / count);
    for (int rank = RANK_BITS; rank; rank--) sum = (sum + histogram[rank]) / 2;
    sum += count * ertl_sigma(histogram[0] / count);
    estimate = count * count / (2 * M_LN2) / sum;
    return estimate < 9e18 ? llround(estimate) : INT64_MAX;
}

static sdb_status pfadd(struct resp_call *call)
{
    uint8_t registers[REGISTERS] = {0};
    struct resp_entry entry;
    bool has_changed;

    TRY(merge_sketch(call, call->args[1], registers, &entry));
    has_changed = entry.type == RESP_NONE;
    for (size_t i = 2; i < call->count; i++) {
        const uint64_t hash = hash_element(call->args[i]);
        const unsigned rank =
            (unsigned)__builtin_ctzll(hash >> INDEX_BITS | UINT64_C(1) << RANK_BITS) + 1;

        has_changed |= rank > registers[hash % REGISTERS];
        raise_register(registers, hash % REGISTERS, rank);
    }
    if (has_changed) TRY(store_sketch(call, &entry, registers));
    return sdb__reply_integer(call->reply, has_changed);
}

/* PFCOUNT and PFMERGE. */
static sdb_status unite_sketches(struct resp_call *call)
{
    uint8_t registers[REGISTERS] = {0};
    struct resp_entry first, other;

    TRY(merge_sketch(call, call->args[1], registers, &first));
    for (size_t i = 2; i < call->count; i++)
        TRY(merge_sketch(call, call->args[i], registers, &other));
    if (!(call->command->flags & RESP_WRITE))
        return sdb__reply_integer(call->reply, estimate_cardinality(registers));
    TRY(store_sketch(call, &first, registers));
    return sdb__reply_simple(call->reply, "OK");
}

RESP_COMMAND(pfadd)
RESP_COMMAND(unite_sketches)

const struct resp_command sdb__resp_hyperloglog_commands[] = {
    {"pfadd", run_pfadd, -2, RESP_WRITE, 1, 1, 1, 0},
    {"pfcount", run_unite_sketches, -2, RESP_READ, 1, -1, 1, 0},
    {"pfmerge", run_unite_sketches, -2, RESP_WRITE, 1, -1, 1, 0},
    {0}};
