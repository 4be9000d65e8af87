/* SPDX-License-Identifier: Apache-2.0 */
/* blob_model.c: makes the versions of large values, and compares what is read with them. */
#include "tests/engine/sim/workload/blob_model.h"

#include <stdio.h>
#include <string.h>

/* As in schema/chunks.h, whose names clash with the workload's. They only guide the choices. */
enum { CHUNK_BYTES = 16384, CHUNKED_VALUE_MIN = 4096 };
enum { WINDOW_BYTES = 4096, LETTERS = 23, CHUNKS_MAX = 3 };

const char *const file_columns[FILE_VALUES] = {"data", "note"};

/* ---- versions ---- */

size_t value_bytes_max(void)
{
    return (size_t)CHUNKS_MAX * CHUNK_BYTES + 1;
}

/* A position up to `max`, often at or beside the edge of a chunk. */
static size_t choose_position(size_t max)
{
    const size_t near_edge = sim_below(CHUNKS_MAX + 1) * CHUNK_BYTES + sim_below(3);

    return sim_one_in(2) && near_edge && near_edge - 1 <= max ? near_edge - 1 : sim_below(max + 1);
}

static struct patch choose_patch(size_t size, bool may_be_zero)
{
    const size_t a = choose_position(size), b = choose_position(size);

    return (struct patch){a < b ? a : b, a < b ? b - a : a - b, may_be_zero && sim_one_in(4)};
}

static unsigned add_version(struct blob_model *model, struct blob_version version)
{
    if (model->last_version + 1 == VERSIONS_MAX) sim_fail("raise VERSIONS_MAX");
    model->versions[++model->last_version] = version;
    return model->last_version;
}

unsigned new_version(struct blob_model *model, bool is_text)
{
    struct blob_version v = {.size = sim_one_in(3) ? CHUNKED_VALUE_MIN - 1 + sim_below(3)
                                                   : choose_position(value_bytes_max())};

    if (v.size < VERSION_DIGITS) v.size = VERSION_DIGITS;
    if (is_text || sim_one_in(2)) v.patches[v.patch_count++] = (struct patch){.size = v.size};
    if (sim_one_in(2)) v.patches[v.patch_count++] = choose_patch(v.size, !is_text);
    return add_version(model, v);
}

unsigned patched_version(struct blob_model *model, unsigned parent, bool is_text)
{
    struct blob_version v = {parent, model->versions[parent].depth + 1,
                             .size = model->versions[parent].size};

    for (uint64_t left = sim_below(PATCHES_MAX + 1); left; left--)
        v.patches[v.patch_count++] = choose_patch(v.size, !is_text);
    return add_version(model, v);
}

static void apply_patches(const struct blob_model *model, unsigned version, size_t offset,
                          size_t size, uint8_t *out)
{
    const struct blob_version *v = &model->versions[version];

    if (v->parent) apply_patches(model, v->parent, offset, size, out);
    for (const struct patch *p = v->patches; p < v->patches + v->patch_count; p++) {
        const size_t patch_end = p->offset + p->size;
        const size_t end = patch_end < offset + size ? patch_end : offset + size;

        for (size_t at = p->offset > offset ? p->offset : offset; at < end; at++)
            out[at - offset] = p->is_zero ? 0 : (uint8_t)('a' + (at + version) % LETTERS);
    }
}

void version_bytes(const struct blob_model *model, unsigned version, size_t offset, size_t size,
                   uint8_t *out)
{
    char digits[VERSION_DIGITS + 4];

    memset(out, 0, size);
    apply_patches(model, version, offset, size, out);
    (void)snprintf(digits, sizeof digits, "%0*u", VERSION_DIGITS, version);
    for (size_t at = offset; at < VERSION_DIGITS && at < offset + size; at++)
        out[at - offset] = (uint8_t)digits[at];
}

/* ---- reading ---- */

static unsigned judge_version(const struct blob_reader *r, const char *digits, size_t size)
{
    const char *name = r->connection->client->name;
    const struct blob_version *v;
    unsigned version = 0;

    for (unsigned i = 0; i < VERSION_DIGITS; i++)
        version = version * 10 + (unsigned)(digits[i] - '0');
    if (!version || version > r->model->last_version)
        sim_fail("%s: a large value starts with \"%.8s\"", name, digits);
    v = &r->model->versions[version];
    if (size != v->size)
        sim_fail("%s: version %u has %zu bytes instead of %zu", name, version, size, v->size);
    if (v->is_undone) sim_fail("%s: version %u was rolled back", name, version);
    if (v->replaced_moment && v->replaced_moment < r->moment)
        sim_fail("%s: version %u was replaced before the read began", name, version);
    return version;
}

static void judge_bytes(const struct blob_reader *r, unsigned version, size_t offset,
                        sdb_slice bytes)
{
    uint8_t expected[WINDOW_BYTES];

    for (size_t at = 0; at < bytes.size; at += WINDOW_BYTES) {
        const size_t size = bytes.size - at < WINDOW_BYTES ? bytes.size - at : WINDOW_BYTES;

        version_bytes(r->model, version, offset + at, size, expected);
        if (memcmp((const uint8_t *)bytes.data + at, expected, size) != 0)
            sim_fail("%s: version %u is wrong in the %zu bytes from %zu",
                     r->connection->client->name, version, size, offset + at);
    }
}

struct table_read {
    const struct blob_reader *reader;
    struct file_rows *rows;
};

static void judge_file_row(void *context, sdb_stmt *row)
{
    const struct table_read *read = context;
    const int64_t id = sdb_stmt_int(row, 0);

    if (id < 0 || id >= FILE_ROWS) sim_fail("the table of files has row %ld", (long)id);
    read->rows->rows[id].tag = sdb_stmt_int(row, 1);
    for (unsigned i = 0; i < FILE_VALUES; i++) {
        const size_t size = (size_t)sdb_stmt_int(row, 2 + 2 * i);
        const sdb_slice bytes = sdb_stmt_text(row, 3 + 2 * i);
        unsigned *version = &read->rows->rows[id].versions[i];

        if (!size) continue;
        if (bytes.size != size && bytes.size != VERSION_DIGITS)
            sim_fail("a value with a length of %zu has %zu bytes", size, bytes.size);
        *version = judge_version(read->reader, bytes.data, size);
        judge_bytes(read->reader, *version, 0, bytes);
    }
}

bool read_file_rows(const struct blob_reader *reader, bool reads_values, struct file_rows *out)
{
    struct table_read read = {reader, out};
    const struct statement whole = {
        "SELECT id, tag, length(data), data, length(note), note FROM files",
        .on_row = judge_file_row, .context = &read};
    const struct statement numbers = {
        "SELECT id, tag, length(data), substr(data, 1, 8), length(note), substr(note, 1, 8) "
        "FROM files WHERE tag > 0", .on_row = judge_file_row, .context = &read};

    *out = (struct file_rows){0};
    return run_statement(reader->connection, reads_values ? &whole : &numbers) == SDB_OK;
}

bool read_handle_version(const struct blob_reader *reader, sdb_blob *blob, unsigned *out_version)
{
    char digits[VERSION_DIGITS];

    if (!SUCCEEDS(reader->connection->client, sdb_blob_read(blob, 0, digits, sizeof digits)))
        return false;
    *out_version = judge_version(reader, digits, sdb_blob_size(blob));
    return true;
}

bool read_handle_piece(const struct blob_reader *reader, sdb_blob *blob, unsigned version)
{
    const size_t start = choose_position(sdb_blob_size(blob)), left = sdb_blob_size(blob) - start;
    const size_t size = sim_below((left < WINDOW_BYTES ? left : WINDOW_BYTES) + 1);
    uint8_t piece[WINDOW_BYTES];

    if (!SUCCEEDS(reader->connection->client, sdb_blob_read(blob, start, piece, size)))
        return false;
    judge_bytes(reader, version, start, slice_of(piece, size));
    return true;
}
