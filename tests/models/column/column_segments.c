/* SPDX-License-Identifier: Apache-2.0 */
/* column_segments.c: random values must read back from a segment exactly, within its zone map. */
#include <math.h>

#include "index/column/encoding/segment.h"
#include "tests/models/column/column_tests.h"

enum shape {
    SHAPE_INTS, SHAPE_RISING, SHAPE_RUNS, SHAPE_FEW_INTS, SHAPE_DECIMALS, SHAPE_NUMERIC,
    SHAPE_DOUBLES, SHAPE_DATES, SHAPE_TIMESTAMPS, SHAPE_FEW_TEXTS, SHAPE_WORDS, SHAPE_BYTES,
    SHAPE_MICROS, SHAPE_DECIMAL_TEXTS, SHAPE_COUNT
};

struct generator {
    uint64_t random, base;
    unsigned width;
    uint8_t text[300];
};

static uint64_t random_bits(struct generator *g)
{
    return g->width ? random_next(&g->random) >> (64 - g->width) : 0;
}

static struct value random_text(struct generator *g, enum shape shape)
{
    static const char *const words[] = {"", "a", "the ", "column", "\xff\xff", "segments of ", "é"};
    size_t size = 0;

    if (shape == SHAPE_MICROS) {
        const int64_t ticks = (int64_t)((g->base + random_bits(g)) % 200000000000);

        return value_text(g->text,
                          sdb__vector_format(VECTOR_TIMESTAMP, g->width % 16,
                                             ticks * sdb__powers_of_ten[g->base % 7], g->text));
    }
    if (shape == SHAPE_DECIMAL_TEXTS)
        return value_text(g->text, sdb__vector_format(VECTOR_DECIMAL, g->width % 19,
                                                      (int64_t)(random_bits(g) - 99), g->text));
    if (shape == SHAPE_DATES || shape == SHAPE_TIMESTAMPS) {
        sdb__vector_date_format(VECTOR_DATE_MIN + (int64_t)((g->base + random_bits(g)) % 3652425),
                                g->text);
        memcpy(g->text + VECTOR_DATE_SIZE, format(" %02u:59:%02u", (unsigned)(g->random % 24),
                                                  (unsigned)(g->random % 60)), 9);
        return value_text(g->text, shape == SHAPE_DATES ? VECTOR_DATE_SIZE : TIMESTAMP_SIZE);
    }
    for (uint64_t n = random_below(&g->random, shape == SHAPE_FEW_TEXTS ? 3 : 20); n; n--) {
        const char *word = words[random_below(&g->random, sizeof words / sizeof *words)];

        for (; shape != SHAPE_BYTES && *word; word++) g->text[size++] = (uint8_t)*word;
        if (shape == SHAPE_BYTES || (shape == SHAPE_WORDS && !random_below(&g->random, 30)))
            g->text[size++] = (uint8_t)random_next(&g->random);
    }
    return shape == SHAPE_BYTES ? value_blob(g->text, size) : value_text(g->text, size);
}

static struct value random_value(struct generator *g, enum shape shape)
{
    static const double odd[] = {-0.0, INFINITY, -INFINITY, 5e-324, 1e300, 0.1 + 0.2, 0x1p53};
    const double cents = (double)((int64_t)(random_bits(g) % 100000000000) - 500) / 100;

    switch (shape) {
    case SHAPE_INTS: return value_int((int64_t)(g->base + random_bits(g)));
    case SHAPE_RISING: return value_int((int64_t)(g->base += 1000 + random_bits(g)));
    case SHAPE_RUNS:
        if (!random_below(&g->random, 50)) g->base = random_bits(g);
        return value_int((int64_t)g->base);
    case SHAPE_FEW_INTS: return value_int((int64_t)(g->base * random_below(&g->random, 40)));
    case SHAPE_DECIMALS:
        return value_real(random_below(&g->random, 200) ? cents : odd[g->random % 7]);
    case SHAPE_NUMERIC:
        return cents == floor(cents) ? value_int((int64_t)cents) : value_real(cents);
    case SHAPE_DOUBLES:
        return value_real((struct value){.i = (int64_t)(g->base + random_bits(g))}.r);
    default: return random_text(g, shape);
    }
}

/* Most segments have one shape. Some have NULLs, or a few values of another shape. */
static void fill_builder(struct generator *g, struct segment_builder *builder, uint32_t rows)
{
    const enum shape shape = (enum shape)random_below(&g->random, SHAPE_COUNT);
    const enum shape other = (enum shape)random_below(&g->random, SHAPE_COUNT);
    const uint64_t null_share = random_below(&g->random, 3) ? 0 : random_below(&g->random, 11);
    const bool is_mixed = !random_below(&g->random, 6);

    g->base = random_next(&g->random) >> random_below(&g->random, 64);
    g->width = (unsigned)random_below(&g->random, 65);
    if (random_below(&g->random, 2))
        builder->coded_kind = shape == SHAPE_DECIMAL_TEXTS ? SEGMENT_DECIMAL : SEGMENT_MICROS;
    for (uint32_t i = 0; i < rows; i++) {
        const struct value v = random_below(&g->random, 10) < null_share ? value_null()
                               : random_value(g, is_mixed && i % 97 == 5 ? other : shape);

        MUST(sdb__segment_reserve(&sdb__mem_default, builder, 1, v.size));
        segment_add(builder, &v);
    }
}

static void compare_block(const struct segment_builder *builder, const struct segment *segment,
                          const struct vector_bounds *bounds, unsigned block, uint64_t *random)
{
    static struct vector_buffer buffer;
    const uint64_t one_in = 1 + random_below(random, 2) * random_below(random, 40);
    struct output texts = {.allocator = &sdb__mem_default};
    uint16_t rows[VECTOR_ROWS];
    struct selection s = {rows, 0};
    struct vector vector;

    for (unsigned i = 0; i < block_rows(builder->count, block); i++)
        if (!random_below(random, one_in)) rows[s.count++] = (uint16_t)i;
    MUST(sdb__segment_read(segment, block, s, &buffer, &texts, &vector));
    for (unsigned i = 0; i < s.count; i++) {
        uint8_t date[VECTOR_TEXT_MAX];
        const struct value want = segment_builder_value(builder, block * VECTOR_ROWS + rows[i]);
        const struct value got = sdb__vector_get(&vector, rows[i], date);

        if (got.type != want.type || sdb__value_compare(&got, &want, ORDERED_BYTES) ||
            (want.type == VALUE_REAL && got.i != want.i))
            ck_abort_msg("kind %u, block %u, row %u differs", segment->kind, block, rows[i]);
        if (want.type == VALUE_NULL ? !bounds->has_nulls
            : !bounds->has_values || sdb__value_compare(&want, &bounds->min, ORDERED_BYTES) < 0 ||
              (bounds->max.type && sdb__value_compare(&want, &bounds->max, ORDERED_BYTES) > 0))
            ck_abort_msg("kind %u, row %u is outside the zone map", segment->kind, rows[i]);
        if (want.type != VALUE_NULL && bounds->decimal_min.type != VALUE_NULL &&
            (sdb__value_compare(&want, &bounds->decimal_min, ORDERED_DECIMAL) < 0 ||
             sdb__value_compare(&want, &bounds->decimal_max, ORDERED_DECIMAL) > 0))
            ck_abort_msg("row %u is outside the decimal bounds", rows[i]);
    }
    sdb__buffer_done(&sdb__mem_default, &texts.buffer);
}

START_TEST(values_read_back_exactly)
{
    static const uint32_t sizes[] = {1, 2, 9, 700, 1023, 1024, 1025, 2500};
    struct generator g = {.random = suite_seed("column_segments", 1)};
    unsigned kinds = 0, encodings = 0, recoded = 0;

    for (unsigned round = 0; round < suite_count(400, 8000); round++) {
        const uint32_t rows = round % 200 ? sizes[round % 8] : SEGMENT_ROWS_MAX;
        struct output out = {.allocator = &sdb__mem_default};
        struct segment_builder builder = {0};
        struct segment_summary summary;
        struct segment *segment;

        fill_builder(&g, &builder, rows);
        sdb__segment_write(&out, &builder, &summary);
        MUST(out.status);
        MUST(sdb__segment_open(&sdb__mem_default, output_slice(&out), rows, &segment));
        if (round % 3) MUST(sdb__segment_recode(&sdb__mem_default, &segment));
        recoded += segment->kind != summary.kind;
        for (unsigned b = 0; b < block_count(rows); b++)
            compare_block(&builder, segment, &summary.bounds, b, &g.random);
        sdb__mem_free(&sdb__mem_default, segment);
        out.buffer.size = random_below(&g.random, out.buffer.size);
        IS(sdb__segment_open(&sdb__mem_default, output_slice(&out), rows, &segment), SDB_CORRUPT);
        kinds |= 1u << summary.kind;
        encodings |= 1u << summary.encoding;
        sdb__buffer_done(&sdb__mem_default, &out.buffer);
        sdb__segment_builder_done(&sdb__mem_default, &builder);
    }
    ck_assert_uint_gt(recoded, 0);
    ck_assert_uint_eq(kinds, (1u << SEGMENT_KIND_COUNT) - 1);
    ck_assert_uint_eq(encodings, (1u << ENCODING_COUNT) - 1);
}
END_TEST

void add_segment_cases(Suite *suite)
{
    tcase_add_test(new_case(suite, "segments"), values_read_back_exactly);
}
