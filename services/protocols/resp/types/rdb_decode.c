/* SPDX-License-Identifier: Apache-2.0 */
/* rdb_decode.c: parses the lengths, strings and packed sequences of an RDB payload. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "services/protocols/resp/types/rdb.h"

enum { STRING_INT_8 = 0xc0, STRING_LZF = 0xc3, LZF_RATIO_MAX = 88 };
enum { ZIPLIST_HEAD = 10, ZIPLIST_LONG_PREVIOUS = 0xfe, INTSET_HEAD = 8 };

/* CRC-64 with the Jones polynomial, reflected, four bits at a time. */
uint64_t sdb__rdb_checksum(sdb_slice bytes)
{
    uint64_t table[16], crc = 0;

    for (unsigned i = 0; i < 16; i++) {
        table[i] = i;
        for (int bit = 0; bit < 4; bit++)
            table[i] = table[i] >> 1 ^ (table[i] & 1 ? UINT64_C(0x95ac9329ac4bc9b5) : 0);
    }
    for (size_t i = 0; i < bytes.size; i++) {
        crc ^= ((const uint8_t *)bytes.data)[i];
        crc = crc >> 4 ^ table[crc & 15];
        crc = crc >> 4 ^ table[crc & 15];
    }
    return crc;
}

sdb_status sdb__rdb_take_bytes(sdb_slice *input, uint64_t size, sdb_slice *out_bytes)
{
    *out_bytes = RESP_EMPTY;
    if (size > input->size) return rdb_fail_malformed();
    *out_bytes = (sdb_slice){input->data, size};
    *input = (sdb_slice){(const uint8_t *)input->data + size, input->size - size};
    return SDB_OK;
}

sdb_status sdb__rdb_take_fixed(sdb_slice *input, unsigned size, uint64_t *out_number)
{
    uint8_t padded[8] = {0};
    sdb_slice bytes;

    assert(size && size <= sizeof padded);
    *out_number = 0;
    TRY(sdb__rdb_take_bytes(input, size, &bytes));
    *out_number = get_u64(memcpy(padded, bytes.data, size));
    return SDB_OK;
}

static uint64_t extend_sign(uint64_t number, unsigned bits)
{
    const uint64_t sign = UINT64_C(1) << (bits - 1);

    return (number ^ sign) - sign;
}

static sdb_status take_signed(sdb_slice *input, unsigned size, uint64_t *out_number)
{
    TRY(sdb__rdb_take_fixed(input, size, out_number));
    *out_number = extend_sign(*out_number, 8 * size);
    return SDB_OK;
}

/* Reads the big-endian rest of a length whose first byte is `tag`. */
static sdb_status finish_length(sdb_slice *input, uint64_t tag, uint64_t *out_length)
{
    unsigned more = tag == RDB_LENGTH_32 ? 4 : 8;
    uint64_t byte;

    *out_length = tag < RDB_LENGTH_32 ? tag & 0x3f : 0;
    if (tag > RDB_LENGTH_64) return rdb_fail_malformed();
    if (tag < RDB_LENGTH_32) more = tag >= 0x40;
    for (; more; more--) {
        TRY(sdb__rdb_take_fixed(input, 1, &byte));
        *out_length = *out_length << 8 | byte;
    }
    return SDB_OK;
}

sdb_status sdb__rdb_take_length(sdb_slice *input, uint64_t *out_length)
{
    TRY(sdb__rdb_take_fixed(input, 1, out_length));
    return finish_length(input, *out_length, out_length);
}

static sdb_status spell_number(struct resp_call *call, uint64_t number, sdb_slice *out_text)
{
    char digits[24];
    sdb_slice text = {digits, (size_t)snprintf(digits, sizeof digits, "%" PRId64, (int64_t)number)};

    TRY(sdb__resp_copy_text(call, &text));
    *out_text = text;
    return SDB_OK;
}

/* In LZF, a control byte begins either up to 32 literal bytes or a reference to earlier output. */
static sdb_status expand_lzf(sdb_slice input, uint8_t *to, size_t size)
{
    size_t at = 0;

    while (input.size) {
        uint64_t control, length = 0, distance;
        sdb_slice literal;

        TRY(sdb__rdb_take_fixed(&input, 1, &control));
        if (control < 32) {
            TRY(sdb__rdb_take_bytes(&input, control + 1, &literal));
            if (literal.size > size - at) return rdb_fail_malformed();
            memcpy(to + at, literal.data, literal.size);
            at += literal.size;
            continue;
        }
        if (control >> 5 == 7) TRY(sdb__rdb_take_fixed(&input, 1, &length));
        TRY(sdb__rdb_take_fixed(&input, 1, &distance));
        length += (control >> 5) + 2;
        distance += ((control & 31) << 8) + 1;
        if (distance > at || length > size - at) return rdb_fail_malformed();
        for (; length; length--, at++) to[at] = to[at - distance];
    }
    return at == size ? SDB_OK : rdb_fail_malformed();
}

sdb_status sdb__rdb_take_string(struct resp_call *call, sdb_slice *input, sdb_slice *out_text)
{
    uint64_t tag, number, size;
    sdb_slice compressed;
    uint8_t *text;

    *out_text = RESP_EMPTY;
    TRY(sdb__rdb_take_fixed(input, 1, &tag));
    if (tag >= STRING_INT_8 && tag < STRING_LZF) {
        TRY(take_signed(input, 1U << (tag - STRING_INT_8), &number));
        return spell_number(call, number, out_text);
    }
    if (tag != STRING_LZF) {
        TRY(finish_length(input, tag, &size));
        return sdb__rdb_take_bytes(input, size, out_text);
    }
    TRY(sdb__rdb_take_length(input, &number));
    TRY(sdb__rdb_take_length(input, &size));
    TRY(sdb__rdb_take_bytes(input, number, &compressed));
    if (size / LZF_RATIO_MAX > compressed.size) return rdb_fail_malformed();
    TRY(sdb__resp_alloc(call, size, 1, &text));
    *out_text = (sdb_slice){text, size};
    return expand_lzf(compressed, text, size);
}

/* ---- packed sequences --------------------------------------------------------------------- */

sdb_status sdb__rdb_take_pack(struct resp_call *call, sdb_slice *input, enum rdb_packing packing,
                              struct rdb_pack *out_pack)
{
    sdb_slice *rest = &out_pack->rest, head;

    assert(packing != RDB_UNPACKED);
    *out_pack = (struct rdb_pack){.call = call, .packing = packing};
    TRY(sdb__rdb_take_string(call, input, rest));
    if (packing == RDB_IN_INTSET) {
        uint64_t width, count;

        TRY(sdb__rdb_take_fixed(rest, INTSET_HEAD / 2, &width));
        TRY(sdb__rdb_take_fixed(rest, INTSET_HEAD / 2, &count));
        if ((width != 2 && width != 4 && width != 8) || width * count != rest->size)
            return rdb_fail_malformed();
        out_pack->width = (unsigned)width;
        return SDB_OK;
    }
    TRY(sdb__rdb_take_bytes(rest, packing == RDB_IN_ZIPLIST ? ZIPLIST_HEAD : LISTPACK_HEAD, &head));
    if (!rest->size || get_u32(head.data) != head.size + rest->size) return rdb_fail_malformed();
    rest->size--;
    return ((const uint8_t *)rest->data)[rest->size] == PACK_END ? SDB_OK : rdb_fail_malformed();
}

struct pack_element {
    sdb_slice text; /* `data` is NULL for a number */
    uint64_t number;
};

static sdb_status take_listpack_element(sdb_slice *rest, struct pack_element *out)
{
    static const unsigned widths[] = {2, 3, 4, 8};
    uint64_t tag, low;

    TRY(sdb__rdb_take_fixed(rest, 1, &tag));
    out->number = tag;
    if (tag < 0x80) return SDB_OK;
    if (tag < 0xc0) return sdb__rdb_take_bytes(rest, tag & 0x3f, &out->text);
    if (tag > LISTPACK_INT_64) return rdb_fail_malformed();
    if (tag > LISTPACK_STRING_32)
        return take_signed(rest, widths[tag - LISTPACK_STRING_32 - 1], &out->number);
    TRY(sdb__rdb_take_fixed(rest, tag == LISTPACK_STRING_32 ? 4 : 1, &low));
    if (tag >= 0xe0) return sdb__rdb_take_bytes(rest, (tag & 15) << 8 | low, &out->text);
    out->number = extend_sign((tag & 31) << 8 | low, 13);
    return SDB_OK;
}

static sdb_status take_ziplist_element(sdb_slice *rest, struct pack_element *out)
{
    static const unsigned widths[] = {2, 4, 8, 3};
    uint64_t tag, size;

    TRY(sdb__rdb_take_fixed(rest, 1, &size));
    if (size == ZIPLIST_LONG_PREVIOUS) TRY(sdb__rdb_take_fixed(rest, 4, &size));
    TRY(sdb__rdb_take_fixed(rest, 1, &tag));
    if (tag < 0xc0) {
        TRY(finish_length(rest, tag, &size));
        return sdb__rdb_take_bytes(rest, size, &out->text);
    }
    if (!(tag & 15)) return take_signed(rest, widths[tag >> 4 & 3], &out->number);
    if (tag == 0xfe) return take_signed(rest, 1, &out->number);
    out->number = (tag & 15) - 1;
    return tag > 0xf0 && tag != PACK_END ? SDB_OK : rdb_fail_malformed();
}

static sdb_status unpack_element(struct rdb_pack *pack, struct pack_element *out)
{
    sdb_slice *rest = &pack->rest, trailer;
    const size_t before = rest->size;

    *out = (struct pack_element){{NULL, 0}, 0};
    if (pack->packing == RDB_IN_INTSET) return take_signed(rest, pack->width, &out->number);
    if (pack->packing == RDB_IN_ZIPLIST) return take_ziplist_element(rest, out);
    TRY(take_listpack_element(rest, out));
    return sdb__rdb_take_bytes(rest, listpack_trailer_size(before - rest->size), &trailer);
}

sdb_status sdb__rdb_unpack_text(struct rdb_pack *pack, sdb_slice *out_text)
{
    struct pack_element element;

    TRY(unpack_element(pack, &element));
    *out_text = element.text;
    return element.text.data ? SDB_OK : spell_number(pack->call, element.number, out_text);
}

sdb_status sdb__rdb_unpack_number(struct rdb_pack *pack, uint64_t *out_number)
{
    struct pack_element element;

    TRY(unpack_element(pack, &element));
    *out_number = element.number;
    return element.text.data ? rdb_fail_malformed() : SDB_OK;
}
