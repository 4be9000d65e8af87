/* SPDX-License-Identifier: Apache-2.0 */
/* test_time_text.c: the syntax of durations, timestamps and HTTP dates. */
#include <string.h>

#include "engine/text/duration.h"
#include "engine/text/json_fields.h"
#include "engine/text/timestamp.h"
#include "tests/lib/suite.h"

START_TEST(durations_add_their_parts)
{
    static const struct {
        const char *text;
        uint64_t ms;
    } cases[] = {{"0", 0}, {"0h", 0}, {"5MS", 5}, {"1h30m", 5400000}, {"2 Weeks", 1209600000},
                 {"1 min 2 secs ", 62000}, {"999us1000ns", 1}, {"36500d", 3153600000000},
                 {"300000000000d", UINT64_MAX}, {"99999999999999999999ms1s", UINT64_MAX}};
    struct duration duration;
    uint64_t ms;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert(sdb__duration_parse_ms(cases[i].text, strlen(cases[i].text), 0, &ms));
        ck_assert_uint_eq(ms, cases[i].ms);
    }
    ck_assert(sdb__duration_parse_ms("5M", 2, DURATION_CAPITAL_M, &ms) && ms == 300000);
    ck_assert(sdb__duration_parse("1y2mo1500us", 11, 0, &duration));
    ck_assert(duration.months == 14 && duration.ms == 1 && duration.ns == 500000);
}
END_TEST

START_TEST(ambiguous_durations_are_refused)
{
    static const char *const texts[] = {"", "5", "s", "-1s", "1.5h", "1h0", "1M", "1mo", "1us",
                                        "1hs", "1 1s"};
    uint64_t ms;

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        ck_assert_msg(!sdb__duration_parse_ms(texts[i], strlen(texts[i]), 0, &ms), "%s", texts[i]);
}
END_TEST

START_TEST(a_ttl_is_seconds_or_a_duration)
{
    static const char *const texts[] = {"90", "\"1m30s\"", "91", "\"2m\"", "0", "1.5", "\"\""};
    const uint8_t *text = (const uint8_t *)texts[_i];
    const struct json_field field = {.name = "ttl", .value = {text, text + strlen(texts[_i])}};
    uint64_t ms = 0;

    ck_assert_int_eq(sdb__field_duration(&field, 90, &ms), _i < 2 ? SDB_OK : SDB_INVALID);
    ck_assert_uint_eq(ms, _i < 2 ? 90000 : 0);
}
END_TEST

START_TEST(timestamps_follow_their_syntax)
{
    static const struct {
        const char *text;
        int64_t ms; /* 0: malformed */
        bool is_exact;
    } cases[] = {{"2000-02-29", 951782400000, true},
                 {"1970-01-01 02:00 +0130", 1800000, true},
                 {"1970-01-01T00:00:01.25-01", 3601250, true},
                 {"1969-12-31T23:59:59.999999999Z", -1, true},
                 {"1970-01-01t00:00:01,5z", 1500, false},
                 {"1970-01-01T00:01.5", 60500, false},
                 {"1970-01-01T00:00:00.1234567891", 123, false},
                 {"1900-02-29", 0, false},
                 {"2000-01-01T24:00", 0, false},
                 {"2000-01-01T00:00:00.", 0, false},
                 {"2000-01-01T00:00+02:", 0, false}};
    struct timestamp time;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *text = cases[i].text;
        const size_t size = strlen(text);

        ck_assert(sdb__timestamp_parse(text, size, TIMESTAMP_EXACT, &time) == cases[i].is_exact);
        ck_assert(sdb__timestamp_parse(text, size, TIMESTAMP_LENIENT, &time) == !!cases[i].ms);
        if (cases[i].ms) ck_assert_int_eq(timestamp_ms(&time), cases[i].ms);
    }
}
END_TEST

START_TEST(http_dates_have_two_forms)
{
    ck_assert_uint_eq(sdb__http_date_ms("Sun, 6 Nov 1994 08:49:37 GMT"), 784111777000);
    ck_assert_uint_eq(sdb__http_date_ms("1994-11-06T08:49:37.25Z"), 784111777250);
    ck_assert_uint_eq(sdb__http_date_ms("Sun, 06 Nov 1994"), 0);
    ck_assert_uint_eq(sdb__http_date_ms("-1"), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("time_text");
    TCase *cases = tcase_create("time_text");

    tcase_add_test(cases, durations_add_their_parts);
    tcase_add_test(cases, ambiguous_durations_are_refused);
    tcase_add_test(cases, timestamps_follow_their_syntax);
    tcase_add_test(cases, http_dates_have_two_forms);
    tcase_add_loop_test(cases, a_ttl_is_seconds_or_a_duration, 0, 7);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
