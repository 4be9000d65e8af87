/* SPDX-License-Identifier: Apache-2.0 */
/* resp_counters.c: counters, which are strings that hold a decimal number, and CL.THROTTLE. */
#include <errno.h>
#include <math.h>
#include <sdb/limit.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "services/protocols/resp/resp_store.h"

static bool parse_float(sdb_slice given, long double *out_value)
{
    char text[RESP_NUMBER_MAX], *end;

    if (!given.size || given.size >= sizeof text) return false;
    memcpy(text, given.data, given.size);
    text[given.size] = '\0';
    errno = 0;
    *out_value = c_strtold(text, &end);
    if (errno == ERANGE && (isinf(*out_value) || *out_value == 0)) return false;
    return !ascii_is_space(text[0]) && end == text + given.size && !isnan(*out_value);
}

/* Like Redis, this computes in extended precision and prints 17 decimals, so 0.1 + 0.2 is 0.3. */
static const char *add_floats(const sdb_slice *value, sdb_slice increment, unsigned form,
                              struct resp_sum *sum)
{
    static const char not_float[] = "ERR value is not a valid float";
    long double a = 0, b;
    size_t size;

    if (!parse_float(increment, &b)) return not_float;
    if (form & RESP_OF_FIELD && isinf(b)) return "ERR value is NaN or Infinity";
    sum->is_value_wrong = value && !parse_float(*value, &a);
    if (sum->is_value_wrong) return not_float;
    if (!isfinite(a + b)) return "ERR increment would produce NaN or Infinity";
    size = (size_t)c_snprintf(sum->text, sizeof sum->text, "%.17Lf", a + b);
    while (sum->text[size - 1] == '0') size--;
    if (sum->text[size - 1] == '.') size--;
    if (size == 2 && !memcmp(sum->text, "-0", 2)) sum->text[--size - 1] = '0';
    sum->size = size;
    return NULL;
}

const char *sdb__resp_add(const sdb_slice *value, sdb_slice increment, unsigned form,
                          struct resp_sum *out_sum)
{
    int64_t a = 0, b;

    out_sum->is_value_wrong = false;
    if (form & RESP_FLOAT) return add_floats(value, increment, form, out_sum);
    if (!sdb__resp_parse_integer(increment, &b)) return RESP_NOT_INTEGER;
    if (form & RESP_SUBTRACT && b == INT64_MIN) return "ERR decrement would overflow";
    out_sum->is_value_wrong = value && !sdb__resp_parse_integer(*value, &a);
    if (out_sum->is_value_wrong) return RESP_NOT_INTEGER;
    if (__builtin_add_overflow(a, form & RESP_SUBTRACT ? -b : b, &out_sum->integer))
        return "ERR increment or decrement would overflow";
    out_sum->size = (size_t)snprintf(out_sum->text, sizeof out_sum->text, "%lld",
                                     (long long)out_sum->integer);
    return NULL;
}

static sdb_status run_increment(struct resp_call *call)
{
    sdb_slice key = call->args[1], text;
    sdb_slice increment = call->count == 3 ? call->args[2] : (sdb_slice){"1", 1};
    unsigned form = call->command->variant;
    struct resp_entry entry;
    struct resp_sum sum;
    uint64_t expiry_ms;
    const char *error;

    TRY(sdb__resp_lookup(call, key, &entry));
    error = sdb__resp_add(entry.type == RESP_STRING ? &entry.value : NULL, increment, form, &sum);
    if (resp_is_wrong(&entry, RESP_STRING) && (!error || form & RESP_FLOAT))
        error = RESP_WRONG_TYPE;
    if (error) return sdb__reply_error(call->reply, "%s", error);
    text = (sdb_slice){sum.text, sum.size};
    TRY(sdb__resp_get_expiry(call, &entry, &expiry_ms));
    TRY(sdb__resp_put_string(call, key, text, expiry_ms));
    TRY(sdb__resp_notify(call, '$', form & RESP_FLOAT ? "incrbyfloat" : "incrby", key));
    if (form & RESP_FLOAT) return sdb__reply_bulk(call->reply, text);
    return sdb__reply_integer(call->reply, sum.integer);
}

static int64_t whole_seconds(uint64_t ns)
{
    return (int64_t)(ns / SDB_SECOND_NS + (ns % SDB_SECOND_NS != 0));
}

/*
 * CL.THROTTLE key max_burst count period [quantity], as in the redis-cell module. The reply is:
 * 1 if refused, the limit, what remains, seconds until a retry or -1, and seconds until a reset.
 */
static sdb_status run_throttle(struct resp_call *call)
{
    enum { BURST, COUNT, PERIOD, QUANTITY, NUMBER_MAX = 1000000000 };
    int64_t numbers[4] = {[QUANTITY] = 1};
    sdb_rate rate = {.kind = SDB_RATE_BUCKET};
    sdb_rate_answer answer;
    sdb_keyspace *keyspace;
    sdb_slice key;
    int passes;

    if (call->count > 6) return sdb__resp_wrong_arity(call);
    for (size_t i = 0; i + 2 < call->count; i++)
        if (!sdb__resp_parse_integer(call->args[i + 2], &numbers[i]) ||
            numbers[i] < (i == COUNT || i == PERIOD) || numbers[i] > NUMBER_MAX)
            return sdb__reply_error(call->reply, "ERR count and period must be integers from 1, "
                                    "and max_burst and quantity from 0, up to %d", NUMBER_MAX);
    rate.burst = (uint64_t)numbers[BURST] + 1;
    rate.count = (uint64_t)numbers[COUNT];
    rate.period_ns = (uint64_t)numbers[PERIOD] * SDB_SECOND_NS;
    TRY(sdb__resp_open_to_write(call, RESP_PRIVATE, &keyspace));
    TRY(sdb__resp_private_key(call, RESP_TAG_LIMITER, call->args[1], (sdb_slice){0}, &key));
    TRY(sdb_limit_take(call->txn, keyspace, key, &rate, (uint64_t)numbers[QUANTITY], &passes,
                       &answer));
    (void)sdb__reply_begin(call->reply, RESP_ARRAY, 5);
    (void)sdb__reply_integer(call->reply, !passes);
    (void)sdb__reply_integer(call->reply, (int64_t)rate.burst);
    (void)sdb__reply_integer(call->reply, (int64_t)answer.left);
    (void)sdb__reply_integer(call->reply, passes || answer.wait_ns == UINT64_MAX
                                              ? -1
                                              : whole_seconds(answer.wait_ns));
    return sdb__reply_integer(call->reply, whole_seconds(answer.free_ns));
}

const struct resp_command sdb__resp_counter_commands[] = {
    {"cl.throttle", run_throttle, -5, RESP_WRITE, 1, 1, 1, 0},
    {"decr", run_increment, 2, RESP_WRITE, 1, 1, 1, RESP_SUBTRACT},
    {"decrby", run_increment, 3, RESP_WRITE, 1, 1, 1, RESP_SUBTRACT},
    {"incr", run_increment, 2, RESP_WRITE, 1, 1, 1, 0},
    {"incrby", run_increment, 3, RESP_WRITE, 1, 1, 1, 0},
    {"incrbyfloat", run_increment, 3, RESP_WRITE, 1, 1, 1, RESP_FLOAT},
    {0}};
