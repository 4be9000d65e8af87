/* SPDX-License-Identifier: Apache-2.0 */
/* rowfile.c */
#include "sql-lite-frontend/exec/rowfile.h"

#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"

enum { PAGE_ROWS_MOST = 512 };

static size_t within(uint64_t n, size_t most)
{
    return n < 1 ? 1 : n > most ? most : (size_t)n;
}

void sdb__rowfile_init(struct rowfile *f, struct run *run, unsigned width, size_t row_bytes)
{
    uint64_t rows = run->memory_most / 16 / (row_bytes + 2 * sizeof(struct value));

    *f = (struct rowfile){.run = run, .page_rows = within(rows / ROWFILE_PAGES, PAGE_ROWS_MOST),
                          .page_count = (unsigned)within(rows, ROWFILE_PAGES)};
    for (unsigned i = 0; i < f->page_count; i++) sdb__rowset_init(&f->pages[i].rows, run, width);
}

/* Counts a row that is added; returns the key of its page. */
static uint64_t next_key(struct rowfile *f)
{
    return htobe64(f->count++ / f->page_rows);
}

sdb_status sdb__rowfile_add_row(struct rowfile *f, const struct binding *bindings, unsigned row)
{
    uint64_t key = next_key(f);

    return sdb__spool_add(&f->spool, f->run, (sdb_slice){&key, sizeof key}, bindings,
                          f->pages[0].rows.width, row);
}

static bool has_row(const struct row_page *page, size_t number)
{
    return number - page->first < page->rows.count;
}

static sdb_status read_page(struct rowfile *f, size_t number, struct row_page *page)
{
    uint64_t word = htobe64(number / f->page_rows);
    sdb_slice key = {&word, sizeof word};
    const struct value *row;
    sdb_status status;

    rowset_empty(&page->rows);
    page->first = number - number % f->page_rows;
    TRY(run_check(f->run));
    TRY(sdb__spool_open(&f->spool));
    TRY(sdb__spool_seek(&f->spool, &key));
    while ((status = sdb__spool_next(&f->spool, &key, &row)) == SDB_OK)
        TRY(sdb__rowset_copy(&page->rows, f->run, row));
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__rowfile_get(struct rowfile *f, size_t number, const struct value **out_row)
{
    unsigned i = 0;

    assert(number < f->count);
    while (i + 1 < f->page_count && !has_row(&f->pages[i], number)) i++;
    if (i) {
        const struct row_page page = f->pages[i];

        memmove(f->pages + 1, f->pages, i * sizeof page);
        f->pages[0] = page;
    }
    if (!has_row(f->pages, number)) TRY(read_page(f, number, f->pages));
    *out_row = f->pages[0].rows.rows[number - f->pages[0].first];
    return SDB_OK;
}

void sdb__rowfile_done(struct rowfile *f)
{
    for (unsigned i = 0; i < f->page_count; i++) sdb__rowset_done(&f->pages[i].rows, f->run);
    sdb__spool_done(&f->spool);
    f->count = f->page_count = 0;
}
