/* SPDX-License-Identifier: Apache-2.0 */
/* test_bulk.c: claims about pages that are made in rows, past the cache. */
#include <string.h>

#include "engine/base/clock.h"
#include "engine/pager/bulk.h"
#include "tests/lib/suite.h"
#include "tests/engine/pager/pager_fixture.h"

enum { PAGE = 4096, FRAMES = 64, PAGES = 3000, PLAIN_EACH = 50 };
enum { LARGE_FILE = 1 << 21 }; /* blocks */

static struct rig rig;
static uint64_t ids[PAGES];

static struct packing pack_all(void *context, const uint8_t *data, uint32_t page_size)
{
    (void)context;
    (void)data;
    (void)page_size;
    return (struct packing){.algorithm = PACK_LZ4};
}

static void setup(void)
{
    rig_init(&rig, false, 7, PAGE, FRAMES);
    rig_create(&rig);
    rig.pager->options.packing = pack_all;
}

static void teardown(void)
{
    rig_check_space(&rig);
    rig_done(&rig);
}

/* Page number i: some bytes that no packing makes smaller, and zeros; now and then no zeros. */
static void fill(uint8_t *page, uint64_t i)
{
    uint64_t state = i + 1;
    size_t dense = PAGE / 8 + (size_t)(random_next(&state) % (PAGE / 2));

    if (i % PLAIN_EACH == 0) dense = PAGE;

    for (size_t at = 0; at < PAGE; at++)
        page[at] = at < dense ? (uint8_t)random_next(&state) : 0;
}

static void make_pages(struct bulk *bulk, size_t count)
{
    struct page page;

    for (size_t i = 0; i < count; i++) {
        OK(sdb__bulk_page(bulk, &page));
        fill(page.data, i);
        ids[i] = page.id;
    }
    OK(sdb__bulk_write(bulk));
}

static void expect_pages(void)
{
    uint8_t wanted[PAGE];
    struct page page;

    for (size_t i = 0; i < PAGES; i++) {
        fill(wanted, i);
        OK(sdb__pager_latch_shared(rig.pager, ids[i], &page));
        ck_assert_msg(memcmp(page.data, wanted, PAGE) == 0, "page %zu of the row is another", i);
        sdb__pager_unlatch_shared(rig.pager, &page);
    }
}

START_TEST(pages_of_all_sizes_are_read_as_they_were_made)
{
    struct bulk bulk = {.pager = rig.pager};

    make_pages(&bulk, PAGES);
    OK(sdb__bulk_adopt(&bulk));
    sdb__bulk_done(&bulk);
    expect_pages();
    OK(rig_checkpoint(&rig));
    rig_check_space(&rig);
}
END_TEST

/* Two that take turns, as merges do: what one leaves must be of use to others. */
START_TEST(packed_pages_stand_one_behind_the_other)
{
    struct bulk bulk = {.pager = rig.pager}, other = {.pager = rig.pager};
    struct space *space = &rig.pager->map.space;
    uint64_t gaps = 0, end = 0;

    OK(sdb__space_claim(space, LARGE_FILE, 1)); /* a gigabyte: runs are a part of the file */
    for (size_t i = 0; i < PAGES; i += BULK_ROW) {
        struct page page;

        for (size_t k = i; k < i + BULK_ROW && k < PAGES; k++) {
            OK(sdb__bulk_page(&bulk, &page));
            fill(page.data, k);
            ids[k] = page.id;
            OK(sdb__bulk_page(&other, &page));
            fill(page.data, k + 1);
        }
    }
    OK(sdb__bulk_write(&bulk));
    OK(sdb__bulk_adopt(&bulk));
    sdb__bulk_done(&other); /* all of it is free again */
    sdb__bulk_done(&bulk);
    sdb__space_give(space, LARGE_FILE, 1);
    for (size_t i = 0; i < PAGES; i++) {
        uint64_t place = sdb__pool_entry(rig.pager, ids[i]).place;

        gaps += place_first(place) != end;
        end = place_first(place) + place_blocks(place);
    }
    /* those before whole pages, and some runs */
    ck_assert_uint_le(gaps, PAGES / PLAIN_EACH + 10);
    expect_pages();
}
END_TEST

START_TEST(what_is_not_adopted_was_never_there)
{
    struct bulk bulk = {.pager = rig.pager};
    uint64_t used = rig.pager->map.space.used;

    make_pages(&bulk, PAGES / 2);
    ck_assert_uint_gt(rig.pager->map.space.used, used);
    sdb__bulk_done(&bulk);
    ck_assert_uint_eq(rig.pager->map.space.used, used);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("bulk");
    TCase *tcase = tcase_create("bulk");

    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, pages_of_all_sizes_are_read_as_they_were_made);
    tcase_add_test(tcase, packed_pages_stand_one_behind_the_other);
    tcase_add_test(tcase, what_is_not_adopted_was_never_there);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
