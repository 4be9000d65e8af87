/* SPDX-License-Identifier: Apache-2.0 */
/* server_log.c: formats log lines, and queues them for the program's callback. */
#include <inttypes.h>
#include <sdb/server_log.h>
#include <stdio.h>
#include <time.h>

#include "engine/base/ascii.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "services/core/log/log_queue.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/core/token_store.h"

enum { MAX_VALUE_BYTES = 512, PROBLEMS_PER_SECOND = 20 };

/*
 * Copies at most MAX_VALUE_BYTES, without the secrets of tokens. DEL and the C1 controls, which
 * JSON leaves unescaped but terminals obey, become '?'.
 */
static size_t clean_value(const char *text, char out[MAX_VALUE_BYTES])
{
    const size_t size = strlen(text);
    size_t length = 0;

    for (size_t at = 0; at < size && length < MAX_VALUE_BYTES; length++) {
        const uint8_t byte = (uint8_t)text[at], next = (uint8_t)text[at + 1];

        if (at >= TOKEN_SECRET_AT &&
            sdb__token_has_prefix(text + at - TOKEN_SECRET_AT, TOKEN_SECRET_AT, NULL)) {
            at += 1 + strspn(text + at + 1, "0123456789abcdef");
            out[length] = '*';
        } else if (byte == 0x7f || (byte == 0xc2 && next >= 0x80 && next < 0xa0)) {
            at += byte == 0x7f ? 1 : 2;
            out[length] = '?';
        } else {
            out[length] = text[at++];
        }
    }
    return length;
}

static bool needs_quotes(const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (!ascii_is_print(text[i]) || strchr(" \"=\\", text[i])) return true;
    return size == 0;
}

static void write_field(struct text_writer *line, bool is_json, struct log_field field)
{
    const bool is_first = line->buffer.size == 0;
    char value[MAX_VALUE_BYTES];
    size_t size;

    if (is_json)
        sdb__write_format(line, "%s\"%s\":", is_first ? "{" : ",", field.name);
    else
        sdb__write_format(line, "%s%s=", is_first ? "" : " ", field.name);
    if (!field.text) {
        sdb__write_format(line, "%" PRIu64, field.number);
        return;
    }
    size = clean_value(field.text, value);
    if (is_json || needs_quotes(value, size))
        sdb__write_string(line, value, size);
    else
        sdb__write_bytes(line, value, size);
}

static void write_time(struct text_writer *line, bool is_json)
{
    struct timespec now;
    struct tm utc;
    char text[96];

    (void)clock_gettime(CLOCK_REALTIME, &now);
    (void)gmtime_r(&now.tv_sec, &utc);
    (void)snprintf(text, sizeof text, "%04d-%02d-%02dT%02d:%02d:%02d.%03dZ", utc.tm_year + 1900,
                   utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec,
                   (int)(now.tv_nsec / 1000000));
    write_field(line, is_json, (struct log_field)LOG_TEXT("time", text));
}

static void count_dropped_line(struct logger *logger)
{
    ASSERT_HELD(&logger->lock);
    logger->dropped_lines++;
    metric_add(&logger->dropped, 1);
}

static void emit(struct logger *logger, enum log_level level, const char *message,
                 const struct log_field *fields)
{
    static const char *const level_names[] = {"error", "warn", "info", "debug"};
    const bool is_problem = level <= LEVEL_WARN;
    /* A buffer that is full of requests still has room for warnings and errors. */
    const size_t limit_bytes = logger->buffer_bytes + (is_problem ? logger->buffer_bytes / 8 : 0);
    struct text_writer *line = &logger->line;

    ASSERT_HELD(&logger->lock);
    writer_reset(line);
    write_time(line, logger->is_json);
    write_field(line, logger->is_json, (struct log_field)LOG_TEXT("level", level_names[level]));
    write_field(line, logger->is_json, (struct log_field)LOG_TEXT("message", message));
    for (; fields && fields->name; fields++) write_field(line, logger->is_json, *fields);
    if (logger->dropped_lines)
        write_field(line, logger->is_json,
                    (struct log_field)LOG_NUMBER("dropped_lines", logger->dropped_lines));
    if (logger->is_json) write_text(line, "}");
    sdb__write_bytes(line, "", 1);
    if (!line->failed &&
        sdb__log_queue_push(logger->queue, (char *)line->buffer.data, limit_bytes, is_problem))
        logger->dropped_lines = 0;
    else
        count_dropped_line(logger);
}

void sdb__log(sdb_server *server, enum log_level level, const char *message,
              const struct log_field *fields)
{
    struct logger *logger = &server->parts->logger;

    if (!logger->queue || level > logger->level) return;
    sdb__status_aside_begin();
    (void)pthread_mutex_lock(&logger->lock);
    if (level > LEVEL_WARN || sdb_limiter_take(logger->limiter, 1, sdb_clock_ns(), NULL))
        emit(logger, level, message, fields);
    else
        count_dropped_line(logger);
    (void)pthread_mutex_unlock(&logger->lock);
    sdb__status_aside_end();
    if (MUTANT(log_blocks_caller))
        sdb__log_queue_flush(logger->queue, sdb_clock_ns() + 86400 * NET_SECOND);
}

void sdb__logger_flush(sdb_server *server)
{
    struct log_queue *queue = server->parts->logger.queue;

    if (queue && sdb__thread_may_wait()) sdb__log_queue_flush(queue, sdb_clock_ns() + NET_SECOND);
}

void sdb__logger_drain(sdb_server *server)
{
    if (server->parts->logger.queue) sdb__log_queue_drain(server->parts->logger.queue);
}

void sdb_server_log_error(sdb_server *server, const char *message, const char *error)
{
    if (!server || !message) return;
    if (error) SERVER_LOG(server, LEVEL_ERROR, message, LOG_TEXT("error", error));
    else sdb__log(server, LEVEL_ERROR, message, NULL);
    sdb__logger_flush(server);
}

static void deliver_log_line(void *context, const char *line)
{
    const sdb_server_options *options = &((const sdb_server *)context)->parts->options;

    options->log(options->context, line);
}

/* Reports the count even if no other line follows. */
static void report_dropped_lines(void *context)
{
    struct logger *logger = &((sdb_server *)context)->parts->logger;

    (void)pthread_mutex_lock(&logger->lock);
    if (logger->dropped_lines)
        emit(logger, logger->level == LEVEL_ERROR ? LEVEL_ERROR : LEVEL_WARN,
             "the reader of the log was too slow", NULL);
    (void)pthread_mutex_unlock(&logger->lock);
}

sdb_status sdb__logger_init(sdb_server *server)
{
    struct logger *logger = &server->parts->logger;
    const sdb_rate rate = {SDB_RATE_BUCKET, PROBLEMS_PER_SECOND, NET_SECOND, 0};
    const struct log_queue_options options = {server->allocator, deliver_log_line,
                                              report_dropped_lines, server};

    TRY(sdb_limiter_new(server->allocator, &rate, 1, &logger->limiter));
    (void)pthread_mutex_init(&logger->lock, NULL);
    logger->line.allocator = server->allocator;
    logger->buffer_bytes = sdb__setting_number(server, "log.buffer");
    sdb__metric_register(server, &logger->dropped, METRIC_COUNTER, "sdb_dropped_log_lines_total",
                         "Log lines dropped for a slow reader, or beyond 20 warnings a second.");
    return server->parts->options.log ? sdb__log_queue_new(&options, &logger->queue) : SDB_OK;
}

void sdb__logger_done(sdb_server *server)
{
    struct logger *logger = &server->parts->logger;

    if (!logger->limiter) return;
    sdb__log_queue_free(logger->queue);
    logger->queue = NULL;
    writer_done(&logger->line);
    (void)pthread_mutex_destroy(&logger->lock);
    sdb_limiter_free(logger->limiter);
    logger->limiter = NULL;
}
