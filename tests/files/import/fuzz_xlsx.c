/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_xlsx.c: any bytes as the XML parts of a workbook, with a NUL between them.
 *
 * The parts are put into a valid ZIP archive, whose checksums would otherwise stop the fuzzer.
 */
#include <sdb/import.h>

#include "engine/formats/xlsx/xlsx_cell.h"
#include "engine/formats/xlsx/xlsx_range.h"
#include "engine/text/text_writer.h"
#include "engine/value/value.h"
#include "tests/files/import/scratch_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void put_number(struct text_writer *out, uint64_t number, unsigned bytes)
{
    for (; bytes--; number >>= 8) sdb__write_bytes(out, &(uint8_t){(uint8_t)number}, 1);
}

/* The fields that a local header and a directory entry share, for an uncompressed file. */
static void put_fields(struct text_writer *out, const char *name, const uint8_t *data, size_t size)
{
    uint32_t crc = UINT32_MAX;

    for (size_t i = 0; i < size * 8; i++)
        crc = crc >> 1 ^ ((crc ^ (uint32_t)data[i / 8] >> i % 8) & 1 ? 0xedb88320 : 0);
    put_number(out, 20, 10);
    put_number(out, ~crc, 4);
    put_number(out, size << 32 | size, 8);
    put_number(out, strlen(name), 4);
}

static void put_archive(struct text_writer *out, const uint8_t *at, const uint8_t *end)
{
    static const char *const names[] = {"_rels/.rels", "x/book",    "x/_rels/book.rels",
                                        "x/styles",    "x/strings", "x/sheet"};
    const size_t count = sizeof names / sizeof *names;
    struct text_writer directory = {.arena = out->arena};
    size_t offset;

    for (size_t i = 0; i < count; i++) {
        const size_t size = strnlen((const char *)at, (size_t)(end - at));

        write_text(&directory, "PK\1\2\24\3");
        put_fields(&directory, names[i], at, size);
        put_number(&directory, 0, 10);
        put_number(&directory, out->buffer.size, 4);
        write_text(&directory, names[i]);
        write_text(out, "PK\3\4");
        put_fields(out, names[i], at, size);
        write_text(out, names[i]);
        sdb__write_bytes(out, at, size);
        at += size + (at + size < end);
    }
    offset = out->buffer.size;
    sdb__write_bytes(out, directory.buffer.data, directory.buffer.size);
    write_text(out, "PK\5\6");
    put_number(out, count << 48 | count << 32, 8);
    put_number(out, offset << 32 | directory.buffer.size, 10);
}

static int limit_blocks(void *context, uint64_t done, uint64_t total)
{
    (void)done, (void)total;
    return ++*(unsigned *)context > 64;
}

/* The input is also tried as a range, and as the text of an ISO cell. */
static void parse_short_texts(struct arena *arena, const uint8_t *data, size_t size)
{
    const char *text = sdb__string_keep(arena, data, size);
    struct xlsx_range range, corner;

    if (!text) return;
    sdb__xlsx_write_iso_time(&(struct text_writer){.arena = arena}, text);
    if (sdb__xlsx_range_parse(text, &range) != SDB_OK) return;
    if (sdb__xlsx_range_parse(sdb__xlsx_cell_name(range.last_row, range.last_column).text,
                              &corner) != SDB_OK ||
        corner.first_row != range.last_row || corner.first_column != range.last_column)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena = {.allocator = &sdb__mem_default};
    struct text_writer zip = {.arena = &arena};
    unsigned blocks = 0;
    const sdb_import_options options = {.size = sizeof options, .skip_footer = size % 2,
                                        .progress = limit_blocks, .context = &blocks};
    sdb_reader *reader = NULL;
    sdb_reader_row row;
    sdb_status status;

    if (!size) return 0;
    parse_short_texts(&arena, data, size);
    put_archive(&zip, data, data + size);
    status = sdb_reader_open(scratch_file(zip.buffer.data, zip.buffer.size), &options, &reader);
    while (status == SDB_OK) status = sdb_reader_next(reader, &row);
    if (reader && status != SDB_END && status != SDB_CANCELLED) abort();
    if (!reader && strstr(sdb_errmsg(), "truncated ZIP") && status == SDB_INVALID) abort();
    sdb_reader_close(reader);
    sdb__arena_done(&arena);
    return 0;
}
