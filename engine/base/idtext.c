/* SPDX-License-Identifier: Apache-2.0 */
/*
 * idtext.c: UUIDs and ULIDs as text.
 *
 * Costs: some 20 ns. Source: RFC 9562, 4; Crockford's base 32, as ulid/spec has it, whose U is left
 *   out, and whose first digit is at most 7: 26 digits are 130 bits.
 */
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/ids.h"
#include "engine/base/status.h"

static const char hex[] = "0123456789abcdef";
static const char base32[] = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";

enum { HYPHENS = 1 << 4 | 1 << 6 | 1 << 8 | 1 << 10 }; /* before these bytes */

void sdb_uuid_text(const sdb_id *id, char out[SDB_UUID_TEXT])
{
    for (unsigned i = 0; i < sizeof id->bytes; i++) {
        if (HYPHENS >> i & 1) *out++ = '-';
        *out++ = hex[id->bytes[i] >> 4];
        *out++ = hex[id->bytes[i] & 15];
    }
    *out = 0;
}

void sdb_ulid_text(const sdb_id *id, char out[SDB_ULID_TEXT])
{
    unsigned bits = 2, value = 0; /* two zeros come first */

    for (unsigned i = 0; i < sizeof id->bytes; i++) {
        value = value << 8 | id->bytes[i];
        for (bits += 8; bits >= 5; bits -= 5) *out++ = base32[value >> (bits - 5) & 31];
    }
    *out = 0;
}

static int base32_digit(char c)
{
    const char *place;

    if (c >= 'a' && c <= 'z') c = (char)(c - 0x20);
    if (c == 'O') c = '0';
    if (c == 'I' || c == 'L') c = '1';
    place = c ? strchr(base32, c) : NULL;
    return place ? (int)(place - base32) : -1;
}

sdb_status sdb_uuid_parse(const char *text, size_t size, sdb_id *out_id)
{
    static const char urn[] = "urn:uuid:";
    size_t at = 0, end = size;
    bool hyphens;
    sdb_id id;

    if (!text || !out_id) return FAIL(SDB_INVALID, "sdb_uuid_parse: an argument is NULL");
    if (size > sizeof urn - 1 && memcmp(text, urn, sizeof urn - 1) == 0) {
        at = sizeof urn - 1;
    } else if (size > 2 && text[0] == '{' && text[size - 1] == '}') {
        at = 1;
        end--;
    }
    hyphens = end - at == SDB_UUID_TEXT - 1;
    if (!hyphens && end - at != 2 * sizeof id.bytes)
        return FAIL(SDB_INVALID, "a UUID must have 36 characters, or 32 without hyphens, got %zu",
                    end - at);
    for (unsigned i = 0; i < sizeof id.bytes; i++) {
        int high, low;

        if (hyphens && HYPHENS >> i & 1 && text[at++] != '-')
            return FAIL(SDB_INVALID, "expected a hyphen at character %zu of the UUID", at);
        high = ascii_hex_value(text[at++]);
        low = ascii_hex_value(text[at++]);
        if (high < 0 || low < 0)
            return FAIL(SDB_INVALID, "character %zu of the UUID is not a hexadecimal digit",
                        high < 0 ? at - 1 : at);
        id.bytes[i] = (uint8_t)(high << 4 | low);
    }
    *out_id = id;
    return SDB_OK;
}

sdb_status sdb_ulid_parse(const char *text, size_t size, sdb_id *out_id)
{
    unsigned bits = 0, value = 0, byte = 0;
    sdb_id id;

    if (!text || !out_id) return FAIL(SDB_INVALID, "sdb_ulid_parse: an argument is NULL");
    if (size != SDB_ULID_TEXT - 1)
        return FAIL(SDB_INVALID, "a ULID must have 26 characters, got %zu", size);
    for (size_t i = 0; i < size; i++) {
        int digit = base32_digit(text[i]);

        if (digit < 0)
            return FAIL(SDB_INVALID, "character %zu of the ULID is not a base-32 digit", i + 1);
        if (i == 0 && digit > 7)
            return FAIL(SDB_INVALID, "the ULID is too large: its first character must be 0 to 7");
        value = value << 5 | (unsigned)digit;
        bits += i ? 5 : 3;
        if (bits < 8) continue;
        bits -= 8;
        id.bytes[byte++] = (uint8_t)(value >> bits);
    }
    *out_id = id;
    return SDB_OK;
}
