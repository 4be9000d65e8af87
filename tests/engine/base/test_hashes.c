/* SPDX-License-Identifier: Apache-2.0 */
/* test_hashes.c: MD5, SHA-1 and SHA-256 give the digests of their standards. */
#include <stdio.h>

#include "engine/base/md.h"
#include "engine/base/sha256.h"
#include "tests/lib/suite.h"

enum { LONGEST = 300 };

/* `of_all_lengths` is the digest of the digests of every prefix of `message`, by hashlib. */
static const struct algorithm {
    void (*hash)(const void *a, size_t a_size, const void *b, size_t b_size, uint8_t *out);
    size_t size;
    const char *of_abc, *of_all_lengths;
} algorithms[] = {
    {sdb__md5, MD5_SIZE, "900150983cd24fb0d6963f7d28e17f72",
     "bbc8219ce2f09cb1b1235ce3b7ef018c"},
    {sdb__sha1, SHA1_SIZE, "a9993e364706816aba3e25717850c26c9cd0d89d",
     "43debf5006166594c976375f1c06253e43d53ddf"},
    {sdb__sha256, SHA256_SIZE, "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
     "7d917fbd2cf49ddff9ad0a8706bba32d204e92e71d2e369c5a03d6af29278c9f"},
};

static void expect_digest(const struct algorithm *algorithm, const void *data, size_t size,
                          const char *expected)
{
    uint8_t digest[SHA256_SIZE];
    char hex[2 * SHA256_SIZE + 1];

    algorithm->hash(data, size, NULL, 0, digest);
    for (size_t i = 0; i < algorithm->size; i++) (void)snprintf(hex + 2 * i, 3, "%02x", digest[i]);
    ck_assert_str_eq(hex, expected);
}

START_TEST(matches_the_published_example)
{
    expect_digest(&algorithms[_i], "abc", 3, algorithms[_i].of_abc);
}
END_TEST

START_TEST(every_length_and_split_matches_another_implementation)
{
    const struct algorithm *algorithm = &algorithms[_i];
    uint8_t message[LONGEST], digests[(LONGEST + 1) * SHA256_SIZE];

    for (size_t i = 0; i < LONGEST; i++) message[i] = (uint8_t)(i * 7 + 3);
    for (size_t split = 0; split <= LONGEST; split++) {
        for (size_t size = 0; size <= LONGEST; size++) {
            const size_t first = split < size ? split : size;

            algorithm->hash(message, first, message + first, size - first,
                            digests + size * algorithm->size);
        }
        expect_digest(algorithm, digests, (LONGEST + 1) * algorithm->size,
                      algorithm->of_all_lengths);
    }
}
END_TEST

int main(void)
{
    const int count = sizeof algorithms / sizeof *algorithms;
    Suite *suite = suite_create("hashes");
    TCase *digests = tcase_create("digests");

    tcase_add_loop_test(digests, matches_the_published_example, 0, count);
    tcase_add_loop_test(digests, every_length_and_split_matches_another_implementation, 0, count);
    suite_add_tcase(suite, digests);
    return suite_run(suite);
}
