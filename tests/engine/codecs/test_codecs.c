/* SPDX-License-Identifier: Apache-2.0 */
/* test_codecs.c: known answers of the codecs, the writer and the JSON member look-up. */
#include "engine/text/ascii_text.h"
#include "engine/text/base64.h"
#include "engine/text/json_fields.h"
#include "engine/text/percent.h"
#include "engine/text/text_writer.h"
#include "engine/text/utf8.h"
#include "tests/lib/suite.h"

static char text[64];

static const char *from_base64(const char *digits, unsigned flags)
{
    size_t size = 0;

    if (!sdb__base64_read(digits, strlen(digits), flags, text, &size)) return "refused";
    text[size] = '\0';
    return text;
}

START_TEST(base64_matches_rfc_4648)
{
    static const char *const encoded[] = {"", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE="};

    for (size_t i = 0; i < sizeof encoded / sizeof *encoded; i++) {
        ck_assert_uint_eq(sdb__base64_write("foobar", i, text), BASE64_LENGTH(i));
        ck_assert_str_eq(text, encoded[i]);
        ck_assert_uint_eq(strlen(from_base64(encoded[i], BASE64_PADDING)), i);
        ck_assert(memcmp(text, "foobar", i) == 0);
    }
    sdb__base64_write_url("\xfb\xff", 2, text);
    ck_assert_str_eq(text, "-_8");
}
END_TEST

START_TEST(base64_accepts_only_what_its_flags_allow)
{
    static const char *const malformed[] = {"Z", "Zg=", "Z===", "====", "Zg==Zg==", "Z g", "-_8"};

    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++)
        ck_assert_str_eq(from_base64(malformed[i], BASE64_STANDARD | BASE64_PADDING), "refused");
    ck_assert_str_eq(from_base64("+_8", BASE64_STANDARD | BASE64_URL), "\xfb\xff");
    ck_assert_str_eq(from_base64("+/8", BASE64_URL), "refused");
    ck_assert_str_eq(from_base64("Zg==", BASE64_URL), "refused");
    ck_assert_str_eq(from_base64("Zh", BASE64_URL), "f");
    ck_assert_str_eq(from_base64("Zh", BASE64_CANONICAL), "refused");
    ck_assert_str_eq(from_base64("Zm9", BASE64_CANONICAL), "refused");
}
END_TEST

START_TEST(hex_and_percent_stop_at_bad_digits)
{
    size_t size = 0;

    ck_assert_uint_eq(hex_decode("4aFf4g", SIZE_MAX, text), 2);
    ck_assert_mem_eq(text, "J\xff", 2);
    ck_assert_uint_eq(hex_decode("4142", 3, text), 1);
    ck_assert(sdb__percent_decode("a+%2f", 5, true, text, &size));
    ck_assert_str_eq(text, "a /");
    ck_assert(sdb__percent_decode("a+", 2, false, text, &size));
    ck_assert_str_eq(text, "a+");
    ck_assert(!sdb__percent_decode("%41", 2, false, text, &size));
    ck_assert(!sdb__percent_decode_form((char[]){"a%00"}));
}
END_TEST

START_TEST(utf8_holds_exactly_the_scalar_values)
{
    size_t wrong = 0;

    for (uint32_t code = 0; code <= 0x110000; code++) {
        const size_t size = utf8_put((uint8_t *)text, code);
        uint32_t again = 0;
        const size_t length = utf8_decode(text, size, &again);

        if (code == 0x110000 || (code >= 0xd800 && code < 0xe000)) wrong += length;
        else wrong += length != size || again != code || utf8_decode(text, size - 1, NULL);
    }
    ck_assert_uint_eq(wrong, 0);
    ck_assert_uint_eq(utf8_valid_size("123456789\xe0\x9f\xbf", 12), 9);
}
END_TEST

START_TEST(numbers_end_below_2_to_the_63)
{
    const char *largest = "9223372036854775807 ", *beyond = "9223372036854775808";
    uint64_t number = 0;

    ck_assert(ascii_read_number(&largest, &number) && number == INT64_MAX && *largest == ' ');
    ck_assert(!ascii_read_number(&beyond, &number));
}
END_TEST

START_TEST(the_writer_appends_each_encoding)
{
    struct text_writer out = {.allocator = &sdb__mem_default};

    sdb__write_int(&out, INT64_MIN);
    sdb__write_percent(&out, "/ \0\xff", 4, "/");
    sdb__write_hex(&out, "\xab", 1);
    write_cstring(&out, "\x1f\xff");
    sdb__write_base64(&out, "f", 1);
    sdb__write_bytes(&out, "", 1);
    ck_assert_str_eq((char *)out.buffer.data,
                     "-9223372036854775808/%20%00%FFab\"\\u001f\\ufffd\"\"Zg==\"");
    writer_done(&out);
}
END_TEST

START_TEST(members_take_the_last_repeat_and_sql_paths_the_first)
{
    static const uint8_t json[] = "{\"a\":1,\"\\u0061\":2}";
    struct json object;

    ck_assert(sdb__json_whole(json, sizeof json - 1, &object));
    ck_assert_int_eq(*json_member(object, "a").from, '2');
    ck_assert(!json_member(json_member(object, "a"), "a").from);
    ck_assert(!json_member(json_member(object, "b"), "a").from);
}
END_TEST

START_TEST(the_writer_stops_exactly_at_its_limit)
{
    static const char expected[] = "\"\xff\\n\"61%20\"YQ==\"7";
    struct text_writer out = {.allocator = &sdb__mem_default, .has_max_size = true};

    for (; out.max_size < sizeof expected; out.max_size++) {
        writer_reset(&out);
        sdb__write_string_replacing(&out, "\xff\n", 2, NULL);
        sdb__write_hex(&out, "a", 1);
        sdb__write_percent(&out, " ", 1, PERCENT_UNRESERVED);
        sdb__write_base64(&out, "a", 1);
        sdb__write_format(&out, "%d", 7);
        ck_assert_uint_le(out.buffer.size, out.max_size);
        ck_assert_int_eq(out.failed, out.max_size < strlen(expected));
        ck_assert_int_eq(out.is_too_long, out.failed);
    }
    ck_assert_mem_eq(out.buffer.data, expected, strlen(expected));
    writer_done(&out);
}
END_TEST

START_TEST(the_writer_grows_in_an_arena)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    struct text_writer out = {.arena = &arena};

    for (size_t size = 1; size < 2000; size++) {
        sdb__write_terminated(&out, "x", 1);
        ck_assert_uint_eq(strspn((const char *)out.buffer.data, "x"), size);
        ck_assert_uint_eq(out.buffer.data[size], 0);
    }
    writer_done(&out);
    sdb__arena_done(&arena);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("codecs");
    TCase *cases = tcase_create("codecs");

    tcase_add_test(cases, base64_matches_rfc_4648);
    tcase_add_test(cases, base64_accepts_only_what_its_flags_allow);
    tcase_add_test(cases, hex_and_percent_stop_at_bad_digits);
    tcase_add_test(cases, utf8_holds_exactly_the_scalar_values);
    tcase_add_test(cases, numbers_end_below_2_to_the_63);
    tcase_add_test(cases, the_writer_appends_each_encoding);
    tcase_add_test(cases, the_writer_stops_exactly_at_its_limit);
    tcase_add_test(cases, the_writer_grows_in_an_arena);
    tcase_add_test(cases, members_take_the_last_repeat_and_sql_paths_the_first);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
