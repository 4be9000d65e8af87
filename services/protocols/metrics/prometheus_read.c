/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prometheus_read.c: remote read, with replies of the type SAMPLES.
 *
 * A query lists the series that have samples in its range, tests the matchers on their labels, and
 * reads the samples of those that pass.
 *
 * Snappy and Protocol Buffers put each size before its content, so there are two passes over one
 * snapshot. The first finds the sizes, and keeps the labels and up to max_result of samples. The
 * second streams the reply, and reads the other samples again.
 */
#include <assert.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_codec.h"
#include "engine/text/json.h"
#include "engine/text/regex.h"
#include "engine/value/value.h"
#include "index/series/series_time.h"
#include "services/core/settings.h"
#include "services/protocols/metrics/prometheus.h"

enum { READ_QUERY = 1, READ_RESPONSE_TYPES = 2, READ_RESULT = 1, RESULT_SERIES = 1 };
enum { QUERY_START = 1, QUERY_END, QUERY_MATCHER, MATCHERS_MAX = 100 };
enum { MATCHER_TYPE = 1, MATCHER_NAME, MATCHER_VALUE };
enum matcher_type { MATCH_EQUAL, MATCH_UNEQUAL, MATCH_REGEX, MATCH_NOT_REGEX };

struct label_matcher {
    enum matcher_type type;
    sdb_slice name, value;
    struct regex *regex;
};

/* A run of the reply's bytes, followed by the samples of a series if they were too many to keep. */
struct reply_piece {
    struct reply_piece *next;
    sdb_slice bytes;
    uint64_t unread_size; /* of those samples */
    sdb_slice query, name, labels;
};

struct remote_read {
    struct prometheus_request request;
    struct label_matcher matchers[MATCHERS_MAX];
    unsigned matcher_count;
    sdb_stmt *series, *samples;
    struct arena scratch; /* for one series */
    struct text_writer encoded, compressed;
    struct reply_piece *pieces, **end; /* not sent yet */
    uint64_t reply_size, max_kept;     /* before compression */
    size_t labels_size;
    bool has_snapshot, is_long; /* a long reply exceeds `max_kept`, and is streamed */
};

static int compare_label_text(sdb_slice a, sdb_slice b)
{
    return compare_bytes(a.data, a.size, b.data, b.size);
}

static const sdb_slice name_label = {PROMETHEUS_NAME_LABEL, sizeof PROMETHEUS_NAME_LABEL - 1};

/* ---- matchers ----------------------------------------------------------------------------- */

static void end_query(struct remote_read *r)
{
    while (r->matcher_count) sdb__regex_free(r->matchers[--r->matcher_count].regex);
    sdb_stmt_free(r->series);
    r->series = NULL;
}

static sdb_status read_matchers(struct api_job *job, struct remote_read *r, sdb_slice query)
{
    struct pb_reader reader = {.rest = query};

    while (sdb__pb_next(&reader)) {
        const sdb_slice bytes = pb_bytes(reader.record);
        struct label_matcher *m = &r->matchers[r->matcher_count];
        uint64_t type;

        if (reader.record.number != QUERY_MATCHER) continue;
        if (r->matcher_count == MATCHERS_MAX)
            return FAIL(SDB_LIMIT, "a query can have at most %d matchers", MATCHERS_MAX);
        type = sdb__pb_last(bytes, MATCHER_TYPE, PB_VARINT).value;
        if (type > MATCH_NOT_REGEX) return FAIL(SDB_INVALID, "a matcher has an unknown type");
        *m = (struct label_matcher){(enum matcher_type)type,
                                    pb_bytes(sdb__pb_last(bytes, MATCHER_NAME, PB_LEN)),
                                    pb_bytes(sdb__pb_last(bytes, MATCHER_VALUE, PB_LEN)), NULL};
        if (m->type >= MATCH_REGEX)
            TRY(sdb__regex_new(job->server->allocator, m->value, REGEX_WHOLE | REGEX_DOT_ALL,
                               &m->regex));
        r->matcher_count++;
    }
    return reader.is_malformed ? sdb__prometheus_malformed() : SDB_OK;
}

/* A label that a series lacks is empty. */
static sdb_status test_matchers(struct api_job *job, const struct remote_read *r,
                                const struct series_label *labels, size_t count, bool *out_passes)
{
    const struct cancel_check cancel = {api_job_poll, job};

    *out_passes = true;
    for (unsigned i = 0; i < r->matcher_count && *out_passes; i++) {
        const struct label_matcher *m = &r->matchers[i];
        sdb_slice value = {"", 0};
        bool matches;

        for (size_t j = 0; j < count; j++)
            if (!compare_label_text(labels[j].name, m->name)) value = labels[j].value;
        matches = !compare_label_text(value, m->value);
        if (m->regex) TRY(sdb__regex_match(m->regex, value, 0, cancel, &matches));
        *out_passes = matches == (m->type == MATCH_EQUAL || m->type == MATCH_REGEX);
    }
    return SDB_OK;
}

/* ---- series ------------------------------------------------------------------------------- */

/* Returns all labels, the name included, in the order of their names. */
static sdb_status parse_labels(struct remote_read *r, sdb_slice name, sdb_slice json,
                               struct series_label **out_labels, size_t *out_count)
{
    struct series_label *labels = sdb__arena_alloc(&r->scratch,
                                                   (json.size / 5 + 1) * sizeof *labels);
    uint8_t *text = sdb__arena_alloc(&r->scratch, json.size + 1);
    struct json_steps steps = {0};
    bool is_valid = json.size && sdb__json_whole(json.data, json.size, &steps.of) &&
                    *steps.of.from == '{';
    size_t count = 0;

    if (!labels || !text) return SDB_NOMEM;
    if (name.size) labels[count++] = (struct series_label){name_label, name};
    while (is_valid && sdb__json_next(&steps) && (is_valid = *steps.value.from == '"')) {
        labels[count].name = (sdb_slice){text, sdb__json_unescape(steps.key, text)};
        text += labels[count].name.size;
        labels[count].value = (sdb_slice){text, sdb__json_unescape(steps.value, text)};
        text += labels[count++].value.size;
    }
    if (!is_valid)
        return FAIL(SDB_INVALID, "the labels of a row of %s are not a JSON object of strings",
                    r->request.table);
    sdb__prometheus_sort_labels(labels, count);
    *out_labels = labels;
    *out_count = count;
    return SDB_OK;
}

static size_t encode_head(uint8_t *to, uint32_t number, enum pb_wire wire, uint64_t value)
{
    const size_t size = sdb__varint_put(to, (uint64_t)number << 3 | wire);

    if (wire == PB_I64) put_u64(to + size, value);
    return size + (wire == PB_I64 ? sizeof value : sdb__varint_put(to + size, value));
}

static void write_member(struct text_writer *to, uint32_t number, const void *data, size_t size)
{
    uint8_t head[2 * VARINT_MAX];

    sdb__write_bytes(to, head, encode_head(head, number, PB_LEN, size));
    if (size) sdb__write_bytes(to, data, size);
}

static int64_t query_time(sdb_slice query, uint32_t number)
{
    const int64_t ms = (int64_t)sdb__pb_last(query, number, PB_VARINT).value;

    return time_later(time_earlier(ms, TIME_MAX / PROMETHEUS_MS), TIME_MIN / PROMETHEUS_MS) *
           PROMETHEUS_MS;
}

static sdb_status bind_range(sdb_stmt *stmt, sdb_slice query)
{
    TRY(sdb__metrics_bind_time(stmt, 1, query_time(query, QUERY_START)));
    return sdb__metrics_bind_time(stmt, 2, query_time(query, QUERY_END));
}

static sdb_status seek_samples(struct remote_read *r, const struct reply_piece *piece)
{
    sdb_stmt_reset(r->samples);
    TRY(bind_range(r->samples, piece->query));
    TRY(sdb_stmt_bind_text(r->samples, 3, piece->name.data, piece->name.size));
    return sdb_stmt_bind_text(r->samples, 4, piece->labels.data, piece->labels.size);
}

/* Appends to r->encoded until it has `limit` bytes. Returns SDB_END after the last sample. */
static sdb_status encode_samples(struct remote_read *r, size_t limit)
{
    while (r->encoded.buffer.size < limit && !r->encoded.failed) {
        TRY(sdb_stmt_step(r->samples));
        const double value = sdb_stmt_real(r->samples, 1);
        uint64_t bits = (uint64_t)sdb_stmt_int(r->samples, 2);
        uint8_t sample[4 * VARINT_MAX];
        size_t size;

        if (sdb_stmt_type(r->samples, 1) != SDB_NULL && (value != 0 || bits != (uint64_t)INT64_MIN))
            memcpy(&bits, &value, sizeof bits);
        else if (sdb_stmt_type(r->samples, 2) == SDB_NULL)
            continue;
        size = encode_head(sample, PROM_SAMPLE_VALUE, PB_I64, bits);
        size += encode_head(sample + size, PROM_SAMPLE_TIME, PB_VARINT,
                            (uint64_t)(sdb_stmt_int(r->samples, 0) / PROMETHEUS_MS));
        write_member(&r->encoded, PROM_SERIES_SAMPLE, sample, size);
    }
    return r->encoded.failed ? SDB_NOMEM : SDB_OK;
}

/* ---- the first pass ----------------------------------------------------------------------- */

static struct reply_piece *add_piece(struct api_job *job, struct remote_read *r)
{
    struct reply_piece *piece = sdb__arena_alloc(&job->arena, sizeof *piece);

    if (!piece) return NULL;
    *piece = (struct reply_piece){0};
    *r->end = piece;
    r->end = &piece->next;
    return piece;
}

/* Gives the piece the head of a member of `size` bytes, and those of them that r->encoded has. */
static sdb_status fill_piece(struct api_job *job, struct remote_read *r, struct reply_piece *piece,
                             uint32_t number, uint64_t size)
{
    const struct buffer *body = &r->encoded.buffer;
    uint8_t *bytes = sdb__arena_alloc(&job->arena, 1 + VARINT_MAX + body->size);
    size_t head_size;

    if (!bytes) return SDB_NOMEM;
    head_size = encode_head(bytes, number, PB_LEN, size);
    if (body->size) memcpy(bytes + head_size, body->data, body->size);
    piece->bytes = (sdb_slice){bytes, head_size + body->size};
    writer_reset(&r->encoded);
    r->reply_size += piece->bytes.size + piece->unread_size;
    if (r->reply_size <= UINT32_MAX) return SDB_OK;
    return FAIL(SDB_LIMIT, "the reply exceeds 4 GiB, the limit of Snappy's block format");
}

static sdb_status keep_text(struct api_job *job, sdb_slice text, sdb_slice *out_copy)
{
    char *copy = sdb__arena_alloc(&job->arena, text.size + 1);

    if (!copy) return SDB_NOMEM;
    if (text.size) memcpy(copy, text.data, text.size);
    *out_copy = (sdb_slice){copy, text.size};
    return SDB_OK;
}

/* r->encoded has the labels. The samples are added to it if they fit, or else only measured. */
static sdb_status measure_series(struct api_job *job, struct remote_read *r,
                                 struct reply_piece *piece)
{
    struct buffer *encoded = &r->encoded.buffer;
    const size_t labels_size = encoded->size;
    sdb_status status;

    r->labels_size += labels_size;
    if (sdb__api_job_check_size(job, r->labels_size) != SDB_OK)
        return FAIL(SDB_LIMIT, "the labels of the matching series are larger than max_result");
    TRY(seek_samples(r, piece));
    do {
        status = encode_samples(r, encoded->size + API_JOB_PART_BYTES);
        r->is_long |= r->reply_size + encoded->size > r->max_kept;
        if (!r->is_long) continue;
        piece->unread_size += encoded->size - labels_size;
        encoded->size = labels_size;
    } while (status == SDB_OK);
    if (status != SDB_END) return status;
    return fill_piece(job, r, piece, RESULT_SERIES, encoded->size + piece->unread_size);
}

static sdb_status add_result_series(struct api_job *job, struct remote_read *r, sdb_slice query)
{
    const sdb_slice name = sdb_stmt_text(r->series, 0), json = sdb_stmt_text(r->series, 1);
    struct series_label *labels = NULL;
    struct reply_piece *piece;
    size_t count = 0;
    bool passes;

    sdb__arena_reset(&r->scratch);
    TRY(sdb__api_job_check(job));
    TRY(parse_labels(r, name, json, &labels, &count));
    TRY(test_matchers(job, r, labels, count, &passes));
    if (!passes) return SDB_OK;
    for (size_t i = 0; i < count; i++) {
        struct text_writer label = {.arena = &r->scratch};

        write_member(&label, PROM_LABEL_NAME, labels[i].name.data, labels[i].name.size);
        write_member(&label, PROM_LABEL_VALUE, labels[i].value.data, labels[i].value.size);
        if (label.failed) return SDB_NOMEM;
        write_member(&r->encoded, PROM_SERIES_LABEL, label.buffer.data, label.buffer.size);
    }
    piece = add_piece(job, r);
    if (!piece) return SDB_NOMEM;
    piece->query = query;
    TRY(keep_text(job, name, &piece->name));
    TRY(keep_text(job, json, &piece->labels));
    return measure_series(job, r, piece);
}

static sdb_status select_range(struct api_job *job, const char *columns, const char *rest,
                               sdb_stmt **out)
{
    const struct remote_read *r = job->data;
    struct text_writer sql = {.arena = &job->arena};

    sdb__write_format(&sql, "SELECT %s FROM ", columns);
    sdb__metrics_write_name(&sql, r->request.table);
    sdb__write_format(&sql, " WHERE time >= ?1 AND time <= ?2%s", rest);
    return sdb__metrics_prepare(job, &sql, out);
}

static sdb_status run_read_query(struct api_job *job, struct remote_read *r, sdb_slice query)
{
    const struct label_matcher *name = NULL;
    sdb_status status;

    TRY(read_matchers(job, r, query));
    for (const struct label_matcher *m = r->matchers; m < r->matchers + r->matcher_count; m++)
        if (m->type == MATCH_EQUAL && !compare_label_text(m->name, name_label)) name = m;
    TRY(select_range(job, "DISTINCT name, labels", name ? " AND name = ?3" : "", &r->series));
    TRY(bind_range(r->series, query));
    if (name) TRY(sdb_stmt_bind_text(r->series, 3, name->value.data, name->value.size));
    while ((status = sdb_stmt_step(r->series)) == SDB_OK) TRY(add_result_series(job, r, query));
    end_query(r);
    return status == SDB_END ? SDB_OK : status;
}

/* SAMPLES is type 0, and the default if the request lists none. */
static sdb_status check_response_types(sdb_slice message)
{
    struct pb_reader reader = {.rest = message};
    bool has_list = false, has_samples = false;

    while (sdb__pb_next(&reader)) {
        const sdb_slice packed = pb_bytes(reader.record);

        if (reader.record.number != READ_RESPONSE_TYPES) continue;
        has_list |= packed.size || reader.record.wire == PB_VARINT;
        has_samples |= reader.record.wire == PB_VARINT ? !reader.record.value
                                                       : !!memchr(packed.data, 0, packed.size);
    }
    if (reader.is_malformed) return sdb__prometheus_malformed();
    if (!has_list || has_samples) return SDB_OK;
    return FAIL(SDB_INVALID, "STREAMED_XOR_CHUNKS is not supported; accept the type SAMPLES");
}

static sdb_status plan_reply(struct api_job *job, struct remote_read *r)
{
    struct pb_reader reader = {0};
    bool has_table = false;
    size_t queries = 0;

    TRY(sdb__prometheus_open(job, false, &r->request));
    TRY(check_response_types(r->request.message));
    TRY(sdb__sql_run(job->connection, "BEGIN"));
    r->has_snapshot = true;
    TRY(sdb__prometheus_has_table(job, r->request.table, &has_table));
    if (has_table)
        TRY(select_range(job, "epoch_ns(time), value, nan_bits",
                         " AND name = ?3 AND labels = ?4 ORDER BY time", &r->samples));
    for (reader.rest = r->request.message; sdb__pb_next(&reader);) {
        const uint64_t start = r->reply_size;
        struct reply_piece *head;

        if (reader.record.number != READ_QUERY) continue;
        TRY(sdb__api_job_check(job));
        TRY(sdb__api_job_check_size(job, ++queries * sizeof *head));
        head = add_piece(job, r);
        if (!head) return SDB_NOMEM;
        if (has_table) TRY(run_read_query(job, r, pb_bytes(reader.record)));
        TRY(fill_piece(job, r, head, READ_RESULT, r->reply_size - start));
    }
    return SDB_OK;
}

/* ---- the second pass ---------------------------------------------------------------------- */

static sdb_status encode_piece(struct remote_read *r)
{
    struct reply_piece *piece = r->pieces;
    const size_t start = r->encoded.buffer.size;

    assert(start < API_JOB_PART_BYTES);
    if (piece->bytes.size) {
        const size_t room = API_JOB_PART_BYTES - start;
        const size_t size = piece->bytes.size < room ? piece->bytes.size : room;

        sdb__write_bytes(&r->encoded, piece->bytes.data, size);
        piece->bytes.data = (const uint8_t *)piece->bytes.data + size;
        piece->bytes.size -= size;
        if (!piece->bytes.size && piece->unread_size) TRY(seek_samples(r, piece));
    } else {
        const sdb_status status = encode_samples(r, API_JOB_PART_BYTES);
        const size_t size = r->encoded.buffer.size - start;

        if (status != SDB_OK && status != SDB_END) return status;
        if (size > piece->unread_size || (status == SDB_END && size < piece->unread_size))
            return FAIL(SDB_CONFLICT, "the samples changed during the read");
        piece->unread_size -= size;
    }
    if (!piece->bytes.size && !piece->unread_size) r->pieces = piece->next;
    return r->encoded.failed ? SDB_NOMEM : SDB_OK;
}

/* A Snappy block is a size and then elements, so parts can be compressed apart and joined. */
static sdb_status write_reply_part(struct api_job *job, struct remote_read *r)
{
    const struct buffer *plain = &r->encoded.buffer;
    struct buffer *block = &r->compressed.buffer;
    uint8_t head[VARINT_MAX];
    size_t head_size;

    writer_reset(&r->encoded);
    writer_reset(&r->compressed);
    while (r->pieces && plain->size < API_JOB_PART_BYTES) TRY(encode_piece(r));
    TRY(sdb__parquet_compress(PARQUET_SNAPPY, 0, plain->data, plain->size, r->compressed.allocator,
                              block));
    head_size = sdb__varint_put(head, plain->size);
    assert(block->size > head_size && memcmp(block->data, head, head_size) == 0);
    sdb__write_bytes(&job->out, block->data + head_size, block->size - head_size);
    return SDB_OK;
}

static sdb_status step_remote_read(struct api_job *job)
{
    struct remote_read *r = job->data;
    uint8_t head[VARINT_MAX];

    if (!r->end) {
        r->end = &r->pieces;
        r->max_kept = sdb__setting_number(job->server, "max_result");
        r->scratch.allocator = r->encoded.allocator = job->server->allocator;
        r->compressed.allocator = job->server->allocator;
        TRY(plan_reply(job, r));
        sdb__write_bytes(&job->out, head, sdb__varint_put(head, r->reply_size));
        job->content_encoding = "snappy";
    }
    while (r->pieces && !(r->is_long && api_job_is_full(job))) TRY(write_reply_part(job, r));
    return r->pieces ? SDB_OK : SDB_END;
}

static void release_remote_read(struct api_job *job)
{
    struct remote_read *r = job->data;

    end_query(r);
    sdb_stmt_free(r->samples);
    if (r->has_snapshot && sdb__sql_run(job->connection, "ROLLBACK") != SDB_OK)
        job->connection->must_close = true;
    sdb__arena_done(&r->scratch);
    writer_done(&r->compressed);
    writer_done(&r->encoded);
}

const struct api_job_type sdb__prometheus_read_job = {step_remote_read, release_remote_read,
                                                      sizeof(struct remote_read), true};
