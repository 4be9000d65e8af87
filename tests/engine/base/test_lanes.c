/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_lanes.c: sixteen bytes at once against one after the other. It is built twice: as
 * test_lanes_portable it does not know of SSE2, and has the code that other processors get.
 */
#include "engine/base/clock.h"
#include "engine/base/lanes.h"
#include "tests/lib/suite.h"

enum { LANES = 16, ROUNDS = 2000 };

START_TEST(each_lane_has_its_bit_whatever_the_others_are)
{
    for (unsigned bits = 0; bits < 1 << LANES; bits++) {
        uint8_t bytes[LANES];

        for (unsigned i = 0; i < LANES; i++) bytes[i] = bits >> i & 1 ? 255 : 0;
        ck_assert_uint_eq(lanes_bits(lanes_at(bytes)), bits);
    }
}
END_TEST

START_TEST(bytes_are_compared_without_a_sign_wherever_they_stand)
{
    uint64_t random = 1;

    for (unsigned round = 0; round < ROUNDS; round++) {
        uint8_t room[2 * LANES], *bytes = room + round % LANES;

        for (unsigned i = 0; i < LANES; i++) bytes[i] = (uint8_t)random_next(&random);
        for (unsigned byte = 0; byte < 256; byte++) {
            unsigned equal = 0, from = 0;

            for (unsigned i = 0; i < LANES; i++) {
                equal |= (unsigned)(bytes[i] == byte) << i;
                from |= (unsigned)(bytes[i] >= byte) << i;
            }
            ck_assert_uint_eq(lanes_equal(bytes, (uint8_t)byte), equal);
            ck_assert_uint_eq(lanes_equal_four(bytes, byte * 0x01010101u), equal);
            ck_assert_uint_eq(lanes_from(bytes, (uint8_t)byte), from);
        }
    }
}
END_TEST

START_TEST(one_byte_is_cleared_and_no_other)
{
    for (size_t at = 0; at < LANES; at++) {
        uint8_t bytes[1 + LANES + 1];

        memset(bytes, 255, sizeof bytes);
        lanes_clear(bytes + 1, at);
        for (size_t i = 0; i < sizeof bytes; i++)
            ck_assert_uint_eq(bytes[i], i == 1 + at ? 0 : 255);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lanes");
    TCase *cases = tcase_create("lanes");

    tcase_add_test(cases, each_lane_has_its_bit_whatever_the_others_are);
    tcase_add_test(cases, bytes_are_compared_without_a_sign_wherever_they_stand);
    tcase_add_test(cases, one_byte_is_cleared_and_no_other);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
