/* SPDX-License-Identifier: Apache-2.0 */
/* resp_bitmaps.c: the commands on the bits of a string. Bit 0 is the highest of the first byte. */
#include <assert.h>

#include "services/protocols/resp/resp_store.h"

enum { BLOCK_SIZE = 64 * 1024, FIELD_BYTES_MAX = 9 };

#define BAD_OFFSET "ERR bit offset is not an integer or out of range"
#define BITS_MAX (UINT64_C(1) << 32)

static unsigned bit_at(const uint8_t *bytes, uint64_t offset)
{
    return bytes[offset / 8] >> (7 - offset % 8) & 1;
}

/* Copies bytes of a string, with zeros beyond its end. */
static sdb_status read_padded(struct resp_call *call, const struct resp_entry *string,
                              uint64_t offset, size_t size, uint8_t *to)
{
    const uint64_t left = offset < string->count ? string->count - offset : 0;
    sdb_slice part = RESP_EMPTY;

    if (left) TRY(sdb__string_read(call, string, offset, size < left ? size : left, &part));
    memcpy(to, part.data, part.size);
    memset(to + part.size, 0, size - part.size);
    return SDB_OK;
}

/* ---- fields of 1 to 64 bits --------------------------------------------------------------- */

enum field_action { FIELD_GET, FIELD_SET, FIELD_ADD };
enum overflow { OVERFLOW_WRAP, OVERFLOW_SATURATE, OVERFLOW_FAIL };

struct bit_field {
    enum field_action action;
    enum overflow overflow;
    bool is_signed;
    unsigned bits;
    uint64_t offset;
    int64_t operand;
};

/* With a width, "#N" is the offset of the Nth field. */
static sdb_status bit_offset_arg(struct resp_call *call, size_t at, unsigned width,
                                 uint64_t *out_offset)
{
    sdb_slice text = call->args[at];
    const bool is_scaled = width && text.size && *(const char *)text.data == '#';
    int64_t number;

    *out_offset = 0;
    text = (sdb_slice){(const char *)text.data + is_scaled, text.size - is_scaled};
    if (!sdb__resp_parse_integer(text, &number) || (uint64_t)number >= BITS_MAX)
        return REFUSE(call, BAD_OFFSET);
    *out_offset = (uint64_t)number * (is_scaled ? width : 1);
    return *out_offset + width <= BITS_MAX ? SDB_OK : REFUSE(call, BAD_OFFSET);
}

static int64_t wrap_to_field(const struct bit_field *field, uint64_t bits)
{
    const unsigned unused = 64 - field->bits;

    assert(field->bits >= 1 && field->bits <= 64);
    bits <<= unused;
    return field->is_signed ? (int64_t)bits >> unused : (int64_t)(bits >> unused);
}

/* Returns false if the result overflows and must not be stored. */
static bool compute_field(const struct bit_field *field, int64_t old, int64_t *out_value)
{
    const int64_t max = (int64_t)(UINT64_MAX >> 1 >> (63 - (field->bits - field->is_signed)));
    const int64_t min = field->is_signed ? -max - 1 : 0;
    const bool adds = field->action == FIELD_ADD;
    int64_t exact;
    const bool exceeds_64_bits = __builtin_add_overflow(adds ? old : 0, field->operand, &exact);
    /* Redis reads a negative value for an unsigned field as a large one. */
    const bool is_high = exceeds_64_bits ? field->operand > 0
                                         : exact > max || (exact < 0 && !adds && !field->is_signed);

    *out_value = wrap_to_field(field, (uint64_t)exact);
    if (!exceeds_64_bits && exact >= min && exact <= max) return true;
    if (field->overflow == OVERFLOW_SATURATE) *out_value = is_high ? max : min;
    return field->overflow != OVERFLOW_FAIL;
}

/* What a command has done to its string. Growth alone is not an event. */
struct bit_effects {
    bool has_grown, has_stored, has_changed;
};

/* Replies with the field's result. */
static sdb_status apply_field(struct resp_call *call, struct resp_entry *string,
                              const struct bit_field *field, struct bit_effects *effects)
{
    const uint64_t at = field->offset / 8, skipped = field->offset % 8;
    const size_t size = (skipped + field->bits + 7) / 8;
    uint8_t bytes[FIELD_BYTES_MAX] = {0};
    uint64_t bits = 0;
    int64_t old, value;
    bool fits;

    TRY(read_padded(call, string, at, size, bytes));
    for (unsigned i = 0; i < field->bits; i++) bits = bits << 1 | bit_at(bytes, skipped + i);
    old = wrap_to_field(field, bits);
    if (field->action == FIELD_GET) return sdb__reply_integer(call->reply, old);
    fits = compute_field(field, old, &value);
    for (unsigned i = 0; fits && i < field->bits; i++)
        if (((uint64_t)value >> (field->bits - 1 - i) & 1) != bit_at(bytes, skipped + i))
            bytes[(skipped + i) / 8] ^= (uint8_t)(0x80 >> (skipped + i) % 8);
    effects->has_grown |= at + size > string->count;
    effects->has_stored |= fits;
    effects->has_changed |= fits && value != old;
    if ((fits && value != old) || at + size > string->count)
        TRY(sdb__string_write(call, string, at, (sdb_slice){bytes, size}, true));
    if (!fits) return sdb__reply_null(call->reply);
    return sdb__reply_integer(call->reply, field->action == FIELD_ADD ? value : old);
}

static sdb_status apply_fields(struct resp_call *call, const struct bit_field *fields, size_t count,
                               bool as_array)
{
    struct resp_entry string;
    struct bit_effects effects = {0};

    TRY(sdb__resp_open_key(call, call->args[1], RESP_STRING, &string));
    if (as_array) TRY(sdb__reply_begin(call->reply, RESP_ARRAY, count));
    for (size_t i = 0; i < count; i++) TRY(apply_field(call, &string, &fields[i], &effects));
    if (!effects.has_changed && !(effects.has_grown && effects.has_stored)) return SDB_OK;
    return sdb__resp_notify(call, '$', "setbit", string.key);
}

/* GETBIT and SETBIT. */
static sdb_status use_bit(struct resp_call *call)
{
    struct bit_field field = {.action = call->count == 4 ? FIELD_SET : FIELD_GET, .bits = 1};

    TRY(bit_offset_arg(call, 2, 0, &field.offset));
    if (field.action == FIELD_SET &&
        (!sdb__resp_parse_integer(call->args[3], &field.operand) || (uint64_t)field.operand > 1))
        return REFUSE(call, "ERR bit is not an integer or out of range");
    return apply_fields(call, &field, 1, false);
}

/* Reads the type and the offset at args[at], and the operand if there is one. */
static sdb_status read_field(struct resp_call *call, size_t at, struct bit_field *field)
{
    const sdb_slice type = call->args[at];
    const char *text = type.data;
    int64_t bits = 0;

    field->is_signed = type.size && text[0] == 'i';
    if (!type.size || (!field->is_signed && text[0] != 'u') ||
        !sdb__resp_parse_integer((sdb_slice){text + 1, type.size - 1}, &bits) || bits < 1 ||
        bits > 63 + field->is_signed)
        return REFUSE(call, "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 "
                            "is not supported but i64 is.");
    field->bits = (unsigned)bits;
    TRY(bit_offset_arg(call, at + 1, field->bits, &field->offset));
    if (field->action == FIELD_GET) return SDB_OK;
    return sdb__resp_integer_arg(call, at + 2, &field->operand);
}

static sdb_status bitfield(struct resp_call *call)
{
    struct bit_field *fields, next = {0};
    bool writes = false;
    size_t count = 0;

    TRY(sdb__resp_alloc(call, call->count / 3, sizeof *fields, &fields));
    for (size_t i = 2; i < call->count;) {
        const size_t left = call->count - i - 1;

        if (left && resp_arg_is(call, i, "overflow")) {
            if (resp_arg_is(call, i + 1, "wrap")) next.overflow = OVERFLOW_WRAP;
            else if (resp_arg_is(call, i + 1, "sat")) next.overflow = OVERFLOW_SATURATE;
            else if (resp_arg_is(call, i + 1, "fail")) next.overflow = OVERFLOW_FAIL;
            else return REFUSE(call, "ERR Invalid OVERFLOW type specified");
            i += 2;
            continue;
        }
        if (left >= 2 && resp_arg_is(call, i, "get")) next.action = FIELD_GET;
        else if (left >= 3 && resp_arg_is(call, i, "set")) next.action = FIELD_SET;
        else if (left >= 3 && resp_arg_is(call, i, "incrby")) next.action = FIELD_ADD;
        else return REFUSE(call, RESP_SYNTAX_ERROR);
        TRY(read_field(call, i + 1, &next));
        fields[count++] = next;
        writes |= next.action != FIELD_GET;
        i += next.action == FIELD_GET ? 3 : 4;
    }
    if (writes && !(call->command->flags & RESP_WRITE))
        return REFUSE(call, "ERR BITFIELD_RO only supports the GET subcommand");
    return apply_fields(call, fields, count, true);
}

/* ---- ranges ------------------------------------------------------------------------------- */

/* Reads "[start [end [BYTE|BIT]]]" at args[at] as a span of bits. */
static sdb_status bit_span_args(struct resp_call *call, size_t at, const struct resp_entry *string,
                                struct resp_span *out_span)
{
    const bool has_unit = call->count == at + 3;
    const int64_t scale = has_unit && resp_arg_is(call, at + 2, "bit") ? 1 : 8;
    const int64_t size = (int64_t)string->count * 8 / scale;
    int64_t start = 0, end = -1;

    *out_span = (struct resp_span){0, 0};
    if (call->count > at + 3) return REFUSE(call, RESP_SYNTAX_ERROR);
    if (call->count > at) TRY(sdb__resp_integer_arg(call, at, &start));
    if (call->count > at + 1) TRY(sdb__resp_integer_arg(call, at + 1, &end));
    if (at == 2 && start < 0 && start > end) return SDB_OK; /* only BITCOUNT has this rule */
    if (has_unit && scale == 8 && !resp_arg_is(call, at + 2, "byte"))
        return REFUSE(call, RESP_SYNTAX_ERROR);
    if (start < 0) start = start + size < 0 ? 0 : start + size;
    if (end < 0) end = end + size < 0 ? 0 : end + size;
    if (end >= size) end = size - 1;
    if (start <= end)
        *out_span = (struct resp_span){(uint64_t)(start * scale), (uint64_t)((end + 1) * scale)};
    return SDB_OK;
}

/* Counts the bits of a value, or finds the first of them, which is otherwise span.end. */
static sdb_status scan_bits(struct resp_call *call, const struct resp_entry *string,
                            struct resp_span span, unsigned wanted, bool counts, uint64_t *out)
{
    const uint64_t end = (span.end + 7) / 8;
    sdb_slice block;

    *out = counts ? 0 : span.end;
    for (uint64_t at = span.first / 8; at < end;) {
        /* A plain string is read whole, however little of it is wanted. */
        TRY(sdb__string_read(call, string, at,
                             string->id && end - at > BLOCK_SIZE ? BLOCK_SIZE : end - at, &block));
        for (const uint8_t *bytes = block.data; block.size--; at++) {
            unsigned byte = (wanted ? *bytes++ : ~*bytes++) & 0xffU;

            if (at == span.first / 8) byte &= 0xffU >> span.first % 8;
            if (at + 1 == end) byte &= 0xffU << (8 * end - span.end);
            if (!byte) continue;
            if (!counts) {
                *out = 8 * at + (unsigned)__builtin_clz(byte) - 24;
                return SDB_OK;
            }
            *out += (unsigned)__builtin_popcount(byte);
        }
    }
    return SDB_OK;
}

static sdb_status bitcount(struct resp_call *call)
{
    struct resp_entry string;
    struct resp_span span;
    uint64_t count;

    TRY(sdb__resp_open_key(call, call->args[1], RESP_STRING, &string));
    if (string.type == RESP_NONE) return sdb__reply_integer(call->reply, 0);
    if (call->count == 3) return REFUSE(call, RESP_SYNTAX_ERROR);
    TRY(bit_span_args(call, 2, &string, &span));
    TRY(scan_bits(call, &string, span, 1, true, &count));
    return sdb__reply_integer(call->reply, (int64_t)count);
}

static sdb_status bitpos(struct resp_call *call)
{
    struct resp_entry string;
    struct resp_span span;
    uint64_t found;
    int64_t bit;

    TRY(sdb__resp_integer_arg(call, 2, &bit));
    if ((uint64_t)bit > 1) return REFUSE(call, "ERR The bit argument must be 1 or 0.");
    TRY(sdb__resp_open_key(call, call->args[1], RESP_STRING, &string));
    if (string.type == RESP_NONE) return sdb__reply_integer(call->reply, -bit);
    TRY(bit_span_args(call, 3, &string, &span));
    TRY(scan_bits(call, &string, span, (unsigned)bit, false, &found));
    /* Without an end, the string continues with zeros. */
    if (found == span.end && (bit || call->count > 4 || !span.end))
        return sdb__reply_integer(call->reply, -1);
    return sdb__reply_integer(call->reply, (int64_t)found);
}

enum bit_operation { BITS_AND, BITS_OR, BITS_XOR, BITS_NOT };

static void combine_bytes(enum bit_operation operation, uint8_t *result, size_t size,
                          sdb_slice part)
{
    const uint8_t *bytes = part.data;

    if (operation == BITS_AND) {
        for (size_t i = 0; i < part.size; i++) result[i] &= bytes[i];
        memset(result + part.size, 0, size - part.size);
    } else if (operation == BITS_OR) {
        for (size_t i = 0; i < part.size; i++) result[i] |= bytes[i];
    } else {
        for (size_t i = 0; i < part.size; i++) result[i] ^= bytes[i];
    }
}

static sdb_status bitop(struct resp_call *call)
{
    static const char *const words[] = {"and", "or", "xor", "not"};
    enum bit_operation operation = BITS_AND;
    struct resp_entry string;
    uint8_t *result;
    sdb_slice part;
    size_t size = 0;
    bool existed;

    while (!resp_arg_is(call, 1, words[operation]))
        if (operation++ == BITS_NOT) return REFUSE(call, RESP_SYNTAX_ERROR);
    if (operation == BITS_NOT && call->count != 4)
        return REFUSE(call, "ERR BITOP NOT must be called with a single source key.");
    for (size_t i = 3; i < call->count; i++) {
        TRY(sdb__resp_open_key(call, call->args[i], RESP_STRING, &string));
        if (string.count > size) size = string.count;
    }
    TRY(sdb__resp_alloc(call, size, 1, &result));
    memset(result, operation == BITS_AND || operation == BITS_NOT ? 0xff : 0, size);
    for (size_t i = 3; i < call->count; i++) {
        TRY(sdb__resp_find(call, call->args[i], &string));
        TRY(sdb__string_read(call, &string, 0, string.count, &part));
        combine_bytes(operation, result, size, part);
    }
    TRY(size ? sdb__resp_delete(call, call->args[2], &existed)
             : sdb__resp_delete_event(call, call->args[2], &existed));
    if (size) {
        string = (struct resp_entry){.key = call->args[2]};
        TRY(sdb__string_write(call, &string, 0, (sdb_slice){result, size}, true));
        TRY(sdb__resp_notify(call, '$', "set", string.key));
    }
    return sdb__reply_integer(call->reply, (int64_t)size);
}

RESP_COMMAND(bitcount)
RESP_COMMAND(bitfield)
RESP_COMMAND(bitop)
RESP_COMMAND(bitpos)
RESP_COMMAND(use_bit)

const struct resp_command sdb__resp_bitmap_commands[] = {
    {"bitcount", run_bitcount, -2, RESP_READ, 1, 1, 1, 0},
    {"bitfield", run_bitfield, -2, RESP_WRITE, 1, 1, 1, 0},
    {"bitfield_ro", run_bitfield, -2, RESP_READ, 1, 1, 1, 0},
    {"bitop", run_bitop, -4, RESP_WRITE, 2, -1, 1, 0},
    {"bitpos", run_bitpos, -3, RESP_READ, 1, 1, 1, 0},
    {"getbit", run_use_bit, 3, RESP_READ, 1, 1, 1, 0},
    {"setbit", run_use_bit, 4, RESP_WRITE, 1, 1, 1, 0},
    {0}};
