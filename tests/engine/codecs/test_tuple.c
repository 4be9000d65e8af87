/* SPDX-License-Identifier: Apache-2.0 */
/* test_tuple.c: the tuple codec matches its golden vectors, and keeps the order of tuples. */
#include <math.h>
#include <sdb/tuple.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/text/hex.h"
#include "tests/lib/suite.h"

enum { FIELDS_MAX = 4, CONTENT_MAX = 8, KEY_MAX = 128 };

struct sample {
    sdb_tuple_field fields[FIELDS_MAX];
    uint8_t content[FIELDS_MAX][CONTENT_MAX], key[KEY_MAX];
    size_t count, size;
};

static int sign_of(int number)
{
    return (number > 0) - (number < 0);
}

/* Exact, also where a long double is only a double. */
static int compare_integer_to_real(int64_t integer, double real)
{
    if (real >= 0x1p63 || real < -0x1p63) return real > 0 ? -1 : 1;
    if (integer != (int64_t)real) return integer < (int64_t)real ? -1 : 1;
    return (trunc(real) > real) - (trunc(real) < real);
}

static int compare_values(const sdb_tuple_field *a, const sdb_tuple_field *b)
{
    if (a->type == SDB_TUPLE_INTEGER && b->type == SDB_TUPLE_REAL)
        return compare_integer_to_real(a->integer, b->real);
    if (a->type == SDB_TUPLE_REAL && b->type == SDB_TUPLE_INTEGER)
        return -compare_integer_to_real(b->integer, a->real);
    if (a->type != b->type) return a->type < b->type ? -1 : 1;
    switch (a->type) {
    case SDB_TUPLE_NULL: return 0;
    case SDB_TUPLE_INTEGER: return (a->integer > b->integer) - (a->integer < b->integer);
    case SDB_TUPLE_REAL: return (a->real > b->real) - (a->real < b->real);
    default:
        return sign_of(compare_bytes(a->bytes.data, a->bytes.size, b->bytes.data, b->bytes.size));
    }
}

/* The order that sdb/tuple.h documents, for the first `count` fields. */
static int compare_fields(const sdb_tuple_field *a, const sdb_tuple_field *b, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const int order = compare_values(&a[i], &b[i]);

        if (a[i].descending != b[i].descending) return a[i].descending ? 1 : -1;
        if (order) return a[i].descending ? -order : order;
    }
    return 0;
}

/* Encodes the sample, and checks that it decodes to equal fields. */
static void encode(struct sample *s)
{
    sdb_tuple_field decoded[FIELDS_MAX];
    uint8_t buffer[KEY_MAX];
    size_t size = 0, count = 0;

    ck_assert_int_eq(sdb_tuple_encode(s->fields, s->count, NULL, 0, &size), SDB_OK);
    memset(s->key, 0xaa, sizeof s->key);
    ck_assert_int_eq(sdb_tuple_encode(s->fields, s->count, s->key, size, &s->size), SDB_OK);
    ck_assert(s->size == size && s->key[size] == 0xaa);
    ck_assert_int_eq(
        sdb_tuple_decode((sdb_slice){s->key, size}, buffer, decoded, s->count, &count), SDB_OK);
    ck_assert(count == s->count && compare_fields(decoded, s->fields, count) == 0);
    for (size_t i = 0; i < count; i++) {
        const double real = decoded[i].real;

        if (decoded[i].type == SDB_TUPLE_REAL)
            ck_assert(real != trunc(real) || real >= 0x1p63 || real < -0x1p63);
    }
}

static void add_golden_field(struct sample *s, const char *token)
{
    sdb_tuple_field *field = &s->fields[s->count];
    const char *text = strchr(token, ':');
    uint8_t *content = s->content[s->count++];

    field->descending = *token == '-';
    switch (token[field->descending]) {
    case 'n': field->type = SDB_TUPLE_NULL; break;
    case 'i':
        field->type = SDB_TUPLE_INTEGER;
        field->integer = strtoll(text + 1, NULL, 10);
        break;
    case 'r':
        field->type = SDB_TUPLE_REAL;
        field->real = strtod(text + 1, NULL);
        break;
    default:
        field->type = token[field->descending] == 't' ? SDB_TUPLE_TEXT : SDB_TUPLE_BYTES;
        field->bytes = (sdb_slice){content, hex_decode(text + 1, SIZE_MAX, content)};
    }
}

START_TEST(golden_vectors_match)
{
    const char *top = getenv("srcdir");
    char line[1024];
    unsigned valid = 0, invalid = 0;
    FILE *file;

    (void)snprintf(line, sizeof line, "%s/tests/golden/tuples.txt", top ? top : ".");
    file = fopen(line, "r");
    ck_assert_ptr_nonnull(file);
    while (fgets(line, sizeof line, file)) {
        uint8_t key[KEY_MAX];
        const sdb_slice golden = {key, hex_decode(line, SIZE_MAX, key)};
        struct sample s = {.count = 0};
        char *rest = line + 2 * golden.size;

        if (*line == '#') continue;
        if (strcmp(rest, " invalid\n") == 0) {
            ck_assert_msg(sdb_tuple_decode(golden, NULL, NULL, 0, &s.count) == SDB_INVALID, "%s",
                          line);
            invalid++;
            continue;
        }
        for (const char *token; (token = strsep(&rest, " \n"));)
            if (*token) add_golden_field(&s, token);
        encode(&s);
        ck_assert_msg(s.size == golden.size && memcmp(s.key, key, s.size) == 0, "%s", line);
        valid++;
    }
    (void)fclose(file);
    ck_assert(valid > 90 && invalid > 30);
}
END_TEST

/* Mostly near powers of two, where the encoded size changes and doubles run out of digits. */
static int64_t random_integer(uint64_t *state)
{
    const uint64_t bits = random_next(state);
    const uint64_t near = (UINT64_C(1) << bits % 64) + (bits >> 8) % 5 - 2;

    return (int64_t)(bits >> 16 & 1 ? near : bits >> 17 & 1 ? -near : random_next(state));
}

static double random_real(uint64_t *state)
{
    const uint64_t bits = random_next(state);
    double real = (double)random_integer(state);

    switch (random_next(state) % 5) {
    case 0: return real;
    case 1: return real + 0.5;
    case 2: return nextafter(real, bits & 1 ? HUGE_VAL : -HUGE_VAL);
    case 3: return copysign(bits & 1 ? 0 : HUGE_VAL, real);
    default: memcpy(&real, &bits, sizeof real); return isnan(real) ? 0 : real;
    }
}

static void add_random_field(struct sample *s, uint64_t *state)
{
    static const uint8_t alphabet[] = {0, 1, 'a', 0xfe, 0xff}; /* text uses the first 3 */
    const sdb_tuple_type type = (sdb_tuple_type)(random_next(state) % 5);
    const size_t size = random_next(state) % 4;
    sdb_tuple_field *field = &s->fields[s->count];
    uint8_t *content = s->content[s->count++];

    for (size_t i = 0; i < size; i++)
        content[i] = alphabet[random_next(state) % (type == SDB_TUPLE_TEXT ? 3 : 5)];
    *field = (sdb_tuple_field){.type = type, .bytes = {content, size}};
    field->descending = random_next(state) % 2;
    field->integer = random_integer(state);
    field->real = random_real(state);
}

static void check_pair(struct sample *a, const struct sample *b)
{
    const size_t common = a->count < b->count ? a->count : b->count;
    const int order = compare_fields(a->fields, b->fields, common);
    const bool extends = !order && b->count >= a->count;

    ck_assert_int_eq(sign_of(compare_bytes(a->key, a->size, b->key, b->size)),
                     order ? order : (a->count > b->count) - (a->count < b->count));
    ck_assert(extends == (b->size >= a->size && memcmp(a->key, b->key, a->size) == 0));
    a->key[a->size] = 0xff;
    ck_assert((compare_bytes(b->key, b->size, a->key, a->size + 1) < 0) == (order >= 0));
}

START_TEST(keys_have_the_order_and_prefixes_of_tuples)
{
    enum { SAMPLES = 200 };
    static struct sample samples[SAMPLES];
    uint64_t state = suite_seed("tuple order", 1);

    for (unsigned round = suite_counts(5, 40, 4000); round--;) {
        for (size_t i = 0; i < SAMPLES; i++) {
            struct sample *s = &samples[i];

            s->count = 0;
            if (i) { /* start with some fields of an earlier sample */
                const struct sample *earlier = &samples[random_next(&state) % i];

                s->count = random_next(&state) % (earlier->count + 1);
                memcpy(s->fields, earlier->fields, sizeof s->fields);
            }
            while (s->count < FIELDS_MAX && random_next(&state) % 3) add_random_field(s, &state);
            encode(s);
        }
        for (size_t i = 0; i < SAMPLES; i++)
            for (size_t j = 0; j < SAMPLES; j++) check_pair(&samples[i], &samples[j]);
    }
}
END_TEST

static void assert_refused(sdb_tuple_field field, sdb_status status, const char *message)
{
    const sdb_tuple_field fields[] = {{.type = SDB_TUPLE_NULL}, field};
    uint8_t key[4] = {0};
    size_t size = 99;

    ck_assert_int_eq(sdb_tuple_encode(fields, 2, key, sizeof key, &size), status);
    ck_assert_msg(strstr(sdb_errmsg(), message), "%s", sdb_errmsg());
    ck_assert(size == 99 && key[0] == 0);
}

START_TEST(bad_fields_leave_the_outputs_untouched)
{
    assert_refused((sdb_tuple_field){.type = SDB_TUPLE_REAL, .real = NAN}, SDB_INVALID, "2 is NaN");
    assert_refused((sdb_tuple_field){.type = SDB_TUPLE_TEXT, .bytes = {"\xff", 1}}, SDB_INVALID,
                   "UTF-8");
    assert_refused((sdb_tuple_field){.type = (sdb_tuple_type)9}, SDB_INVALID, "unknown type 9");
    assert_refused((sdb_tuple_field){.type = SDB_TUPLE_BYTES, .bytes = {NULL, 1}}, SDB_INVALID,
                   "no data");
    assert_refused((sdb_tuple_field){.type = SDB_TUPLE_BYTES, .bytes = {"a", 1}}, SDB_LIMIT,
                   "needs 5 bytes");
    assert_refused((sdb_tuple_field){.type = SDB_TUPLE_BYTES, .bytes = {"", SIZE_MAX}}, SDB_LIMIT,
                   "65536");
}
END_TEST

START_TEST(limits_are_exact)
{
    static uint8_t bytes[SDB_KEY_MAX + 1];
    sdb_tuple_field field = {.type = SDB_TUPLE_BYTES, .bytes = {bytes, SDB_KEY_MAX - 3}};
    uint8_t buffer[2];
    size_t size = 0;

    memset(bytes, 0x10, sizeof bytes); /* as a key, each byte is a NULL */
    ck_assert_int_eq(sdb_tuple_encode(&field, 1, NULL, 0, &size), SDB_OK);
    ck_assert_uint_eq(size, SDB_KEY_MAX);
    field.bytes.size++;
    ck_assert_int_eq(sdb_tuple_encode(&field, 1, NULL, 0, &size), SDB_LIMIT);
    ck_assert_int_eq(sdb_tuple_decode((sdb_slice){bytes, size}, NULL, NULL, 0, &size), SDB_OK);
    ck_assert_uint_eq(size, SDB_KEY_MAX);
    ck_assert_int_eq(sdb_tuple_decode((sdb_slice){bytes, size + 1}, NULL, NULL, 0, &size),
                     SDB_LIMIT);
    ck_assert_int_eq(sdb_tuple_decode((sdb_slice){bytes, 2}, buffer, &field, 1, &size), SDB_LIMIT);
    ck_assert(field.type == SDB_TUPLE_BYTES && size == SDB_KEY_MAX);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("tuple");
    TCase *cases = tcase_create("tuple");

    tcase_set_timeout(cases, 300);
    tcase_add_test(cases, golden_vectors_match);
    tcase_add_test(cases, keys_have_the_order_and_prefixes_of_tuples);
    tcase_add_test(cases, bad_fields_leave_the_outputs_untouched);
    tcase_add_test(cases, limits_are_exact);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
