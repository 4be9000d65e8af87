/* SPDX-License-Identifier: Apache-2.0 */
/* server_settings.c: the settings of the core, value parsing, and the config file. */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/net/loop_threads.h"
#include "engine/text/duration.h"
#include "engine/text/removed_settings.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

#define MIB (UINT64_C(1) << 20)
#define DAY_MS UINT64_C(86400000)

/* A debug build is one without optimization. */
#ifdef __OPTIMIZE__
#define DEFAULT_SLOW_CALLBACK "0"
#else
#define DEFAULT_SLOW_CALLBACK "20ms"
#endif

enum { MAX_FILE_BYTES = 1 << 20, MAX_LINE_BYTES = 8192, MAX_NAME_BYTES = 128 };

/* clang-format off */
static const struct setting core_settings[] = {
    {"listen", SETTING_TEXT, "127.0.0.1:7070",
     "Address for HTTP; port 0 picks a free port", 0, 0, NULL},
    {"auth", SETTING_FLAG, "on",
     "Require tokens; off is accepted on loopback only", 0, 0, NULL},
    {"token_file", SETTING_TEXT, "",
     "File for the first admin token; default: FILE.token", 0, 0, NULL},
    {"allowed_hosts", SETTING_TEXT, "",
     "Host names, separated by commas, besides localhost and IP addresses", 0, 0, NULL},
    {"allowed_origins", SETTING_TEXT, "",
     "Origins, separated by commas, whose web pages may call the server", 0, 0, NULL},
    {"durability", SETTING_CHOICE, "always",
     "Sync before each reply to a write, or once a second", 0, 0, "always|everysec"},
    {"event_loop", SETTING_CHOICE, "epoll", /* a ring would interrupt the program's thread */
     "Back end of the event loop", 0, 0, "auto|io_uring|epoll"},
    {"io_threads", SETTING_COUNT, "0",
     "Threads for connections; 0: half the processors, at most 8", 0, NET_THREADS_MAX, NULL},
    {"workers", SETTING_COUNT, "0",
     "Threads for queries; 0: one for each processor, at least 4", 0, SDB_WORKERS_MOST, NULL},
    {"max_workers", SETTING_COUNT, "0",
     "Threads including those added for slow queries; 0: automatic, or workers if that is set", 0,
     SDB_WORKERS_MOST, NULL},
    {"max_queue", SETTING_COUNT, "1024",
     "Requests that may wait for a worker", 0, 1000000, NULL},
    {"max_connections", SETTING_COUNT, "20000",
     "Open connections for each listener", 1, 10000000, NULL},
    {"max_request_rate", SETTING_COUNT, "0",
     "Requests a second for each token; 0: no limit", 0, 1000000000, NULL},
    {"max_body", SETTING_BYTES, "16MiB",
     "Size of a request body, also after decompression", 1, 1024 * MIB, NULL},
    {"max_result", SETTING_BYTES, "16MiB",
     "Size of a row, of a value, and of a reply that is not streamed", 1024, 1024 * MIB, NULL},
    {"max_streams", SETTING_COUNT, "64",
     "Large replies that may be streamed at once", 1, 100000, NULL},
    {"max_stalled", SETTING_BYTES, "0",
     "Memory for all clients that have stopped reading; 0: no limit", 0, MIB * MIB, NULL},
    {"query_timeout", SETTING_DURATION, "30s",
     "Time that a request may wait for a worker and run", 1, DAY_MS, NULL},
    {"idle_timeout", SETTING_DURATION, "5m",
     "Time that an HTTP connection may stay open without a request", 1, DAY_MS, NULL},
    {"shutdown_timeout", SETTING_DURATION, "10s",
     "Time that running requests get to finish at shutdown", 0, DAY_MS, NULL},
    {"ready.min_free", SETTING_BYTES, "64MiB",
     "Free disk space below which /ready fails; 0: no check", 0, MIB * MIB, NULL},
    {"sql.memory", SETTING_BYTES, "256MiB",
     "Memory for one statement to sort, group and join in", MIB, MIB * MIB, NULL},
    {"sql.foreign_keys", SETTING_FLAG, "off",
     "Enforce foreign keys, unless a request says otherwise", 0, 0, NULL},
    {"tls.certificate", SETTING_TEXT, "",
     "PEM file with the certificate chain; turns TLS on", 0, 0, NULL},
    {"tls.key", SETTING_TEXT, "",
     "PEM file with the private key", 0, 0, NULL},
    {"tls.sni_certificates", SETTING_TEXT, "",
     "More certificate files, separated by commas, for clients that ask for their names", 0, 0,
     NULL},
    {"tls.sni_keys", SETTING_TEXT, "",
     "Their key files, in the same order", 0, 0, NULL},
    {"tls.client_ca", SETTING_TEXT, "",
     "PEM file with authorities; clients then need a certificate from one", 0, 0, NULL},
    {"log.level", SETTING_CHOICE, "info",
     "Least severe level that is logged", 0, 0, "error|warn|info|debug"},
    {"log.format", SETTING_CHOICE, "text",
     "Lines of name=value pairs, or JSON objects", 0, 0, "text|json"},
    {"log.buffer", SETTING_BYTES, "4MiB",
     "Size of the lines that may wait for the reader of the log", 4096, 1024 * MIB, NULL},
    {"log.requests", SETTING_FLAG, "off",
     "Log every HTTP request", 0, 0, NULL},
    {"log.slow_queries", SETTING_DURATION, "0",
     "Log the statements that take this long; 0: none", 0, DAY_MS, NULL},
    {"log.slow_callback", SETTING_DURATION, DEFAULT_SLOW_CALLBACK,
     "Log the callbacks that block the event loop this long; 0: none", 0, DAY_MS, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL},
};
/* clang-format on */

struct config_value {
    struct config_value *replaced; /* by a reload; other threads may still read it */
    uint64_t number;
    char text[];
};

struct config_entry {
    const struct setting *setting;
    struct config_value *_Atomic value;
};

struct sdb_server_config {
    const sdb_allocator *allocator;
    size_t count;
    struct config_entry entries[];
};

/* ---- values ------------------------------------------------------------------------------- */

struct unit {
    const char *name;
    uint64_t factor;
};

static const struct unit no_units[] = {{"", 1}, {NULL, 0}};
static const struct unit byte_units[] = {
    {"", 1},    {"B", 1},     {"K", 1024},       {"KiB", 1024},       {"M", MIB},
    {"MiB", MIB}, {"G", 1024 * MIB}, {"GiB", 1024 * MIB}, {NULL, 0}};

/* A number that is too large becomes UINT64_MAX, so that the range check reports it. */
static bool parse_scaled(const char *text, const struct unit *units, uint64_t *out_number)
{
    uint64_t number = 0;

    if (!ascii_is_digit(*text)) return false;
    for (; ascii_is_digit(*text); text++)
        number = number >= UINT64_MAX / 10 ? UINT64_MAX : number * 10 + (uint64_t)(*text - '0');
    while (*text == ' ') text++;
    for (; units->name; units++) {
        if (ascii_casecmp(text, units->name) != 0) continue;
        if (__builtin_mul_overflow(number, units->factor, out_number)) *out_number = UINT64_MAX;
        return true;
    }
    return false;
}

static bool parse_choice(const char *text, const char *choices, uint64_t *out_index)
{
    const size_t size = strlen(text);

    for (uint64_t index = 0;; index++) {
        const size_t length = strcspn(choices, "|");

        if (length == size && ascii_ncasecmp(text, choices, size) == 0) {
            *out_index = index;
            return true;
        }
        if (!choices[length]) return false;
        choices += length + 1;
    }
}

static sdb_status parse_number(const struct setting *setting, const char *text, const char *form,
                               uint64_t *out_number)
{
    const bool is_duration = setting->type == SETTING_DURATION;
    const bool is_size = setting->type == SETTING_BYTES;
    const char *unit = is_duration ? " ms" : is_size ? " bytes" : "";

    if (is_duration ? !sdb__duration_parse_ms(text, strlen(text), DURATION_CAPITAL_M, out_number)
                    : !parse_scaled(text, is_size ? byte_units : no_units, out_number))
        return FAIL(SDB_INVALID, "%s must be %s, got '%.80s'", setting->name, form, text);
    if (*out_number < setting->min || *out_number > setting->max)
        return FAIL(SDB_INVALID, "%s must be between %" PRIu64 " and %" PRIu64 "%s, got '%.80s'",
                    setting->name, setting->min, setting->max, unit, text);
    return SDB_OK;
}

static sdb_status parse_value(const struct setting *setting, const char *text, uint64_t *out_number)
{
    *out_number = 0;
    switch (setting->type) {
    case SETTING_FLAG:
        if (!parse_choice(text, "off|on|false|true|no|yes|0|1", out_number))
            return FAIL(SDB_INVALID, "%s must be on or off, got '%.80s'", setting->name, text);
        *out_number %= 2;
        return SDB_OK;
    case SETTING_CHOICE:
        if (parse_choice(text, setting->choices, out_number)) return SDB_OK;
        return FAIL(SDB_INVALID, "%s must be one of %s, got '%.80s'", setting->name,
                    setting->choices, text);
    case SETTING_COUNT: return parse_number(setting, text, "a whole number", out_number);
    case SETTING_BYTES:
        return parse_number(setting, text, "a size such as 4096, 64K or 16MiB", out_number);
    case SETTING_DURATION:
        return parse_number(setting, text, "a duration such as 500ms, 30s or 1h30m", out_number);
    default: return SDB_OK;
    }
}

/* ---- configs ------------------------------------------------------------------------------ */

static size_t count_settings(const struct setting *settings)
{
    size_t count = 0;

    while (settings && settings[count].name) count++;
    return count;
}

static void free_config_values(const sdb_allocator *allocator, struct config_value *value)
{
    for (struct config_value *replaced; value; value = replaced) {
        replaced = value->replaced;
        sdb__mem_free(allocator, value);
    }
}

static sdb_status set_config_entry(const sdb_server_config *config, struct config_entry *entry,
                                   const char *text)
{
    const size_t size = strlen(text) + 1;
    struct config_value *value;
    uint64_t number;

    TRY(parse_value(entry->setting, text, &number));
    value = sdb__mem_zalloc(config->allocator, 1, sizeof *value + size);
    if (!value) return SDB_NOMEM;
    value->number = number;
    memcpy(value->text, text, size);
    free_config_values(config->allocator, atomic_exchange(&entry->value, value));
    return SDB_OK;
}

static sdb_status add_settings(sdb_server_config *config, const struct setting *setting)
{
    for (; setting && setting->name; setting++) {
        struct config_entry *entry = &config->entries[config->count++];

        entry->setting = setting;
        TRY(set_config_entry(config, entry, setting->default_value));
    }
    return SDB_OK;
}

sdb_status sdb__config_new(const sdb_allocator *allocator, const struct service *const *services,
                           sdb_server_config **out_config)
{
    size_t count = count_settings(core_settings);
    sdb_server_config *config;
    sdb_status status;

    for (size_t i = 0; services[i]; i++) count += count_settings(services[i]->settings);
    config = sdb__mem_zalloc(allocator, 1, sizeof *config + count * sizeof *config->entries);
    if (!config) return SDB_NOMEM;
    config->allocator = allocator;
    status = add_settings(config, core_settings);
    for (size_t i = 0; services[i] && status == SDB_OK; i++)
        status = add_settings(config, services[i]->settings);
    if (status == SDB_OK)
        *out_config = config;
    else
        sdb_server_config_free(config);
    return status;
}

void sdb_server_config_free(sdb_server_config *config)
{
    if (!config) return;
    for (size_t i = 0; i < config->count; i++)
        free_config_values(config->allocator, config->entries[i].value);
    sdb__mem_free(config->allocator, config);
}

/* Returns config->count if there is no such setting. */
static size_t find_setting(const sdb_server_config *config, const char *name)
{
    size_t i = 0;

    while (i < config->count && strcmp(config->entries[i].setting->name, name) != 0) i++;
    return i;
}

sdb_status sdb_server_config_set(sdb_server_config *config, const char *name, const char *value)
{
    struct config_entry *entry;

    if (!config || !name || !value)
        return FAIL(SDB_INVALID, "sdb_server_config_set: an argument is NULL");
    entry = &config->entries[find_setting(config, name)];
    if (entry < &config->entries[config->count]) return set_config_entry(config, entry, value);
    /* A config file may still give a removed setting the value that has become the only one. */
    if (sdb__removed_setting_check(name, NULL) != SDB_OK)
        return sdb__removed_setting_check(name, value);
    return FAIL(SDB_INVALID, "unknown setting '%.80s'; sdb serve --show-config lists them", name);
}

static const char *text_of(const struct config_entry *entry)
{
    return atomic_load(&entry->value)->text;
}

static uint64_t number_of(const struct config_entry *entry)
{
    return atomic_load(&entry->value)->number;
}

sdb_status sdb__config_copy(sdb_server_config *to, const sdb_server_config *from)
{
    for (const struct config_entry *at = from->entries; at < from->entries + from->count; at++)
        if (strcmp(text_of(at), at->setting->default_value) != 0)
            TRY(sdb_server_config_set(to, at->setting->name, text_of(at)));
    return SDB_OK;
}

const char *sdb_server_config_at(const sdb_server_config *config, unsigned index,
                                 const char **out_value, const char **out_description)
{
    if (!config || index >= config->count) return NULL;
    if (out_value) *out_value = text_of(&config->entries[index]);
    if (out_description) *out_description = config->entries[index].setting->description;
    return config->entries[index].setting->name;
}

uint64_t sdb_server_config_number(const sdb_server_config *config, const char *name)
{
    const size_t index = find_setting(config, name);

    return index < config->count ? number_of(&config->entries[index]) : 0;
}

static const struct config_entry *declared_entry(const sdb_server_config *config, const char *name)
{
    const size_t index = find_setting(config, name);

    assert(index < config->count);
    return &config->entries[index];
}

const char *sdb__config_text(const sdb_server_config *config, const char *name)
{
    return text_of(declared_entry(config, name));
}

bool sdb__config_differs(const sdb_server_config *a, const sdb_server_config *b, const char *name)
{
    const struct config_entry *in_a = declared_entry(a, name), *in_b = declared_entry(b, name);

    if (in_a->setting->type != SETTING_TEXT) return number_of(in_a) != number_of(in_b);
    return strcmp(text_of(in_a), text_of(in_b)) != 0;
}

sdb_status sdb__config_clone(const sdb_allocator *allocator, const sdb_server_config *from,
                             sdb_server_config **out_config)
{
    sdb_server_config *config =
        sdb__mem_zalloc(allocator, 1, sizeof *config + from->count * sizeof *config->entries);
    sdb_status status = SDB_OK;

    if (!config) return SDB_NOMEM;
    config->allocator = allocator;
    config->count = from->count;
    for (size_t i = 0; i < from->count && status == SDB_OK; i++) {
        config->entries[i].setting = from->entries[i].setting;
        status = set_config_entry(config, &config->entries[i], text_of(&from->entries[i]));
    }
    if (status == SDB_OK) *out_config = config;
    else sdb_server_config_free(config);
    return status;
}

void sdb__config_move(sdb_server_config *to, sdb_server_config *from, const char *name)
{
    struct config_entry *target = &to->entries[find_setting(to, name)];
    struct config_value *value =
        atomic_exchange(&from->entries[find_setting(from, name)].value, NULL);

    assert(to->allocator == from->allocator && !value->replaced);
    value->replaced = target->value;
    target->value = value;
}

const char *sdb__setting_text(const sdb_server *server, const char *name)
{
    return sdb__config_text(server->parts->config, name);
}

uint64_t sdb__setting_number(const sdb_server *server, const char *name)
{
    return number_of(declared_entry(server->parts->config, name));
}

/* ---- the config file ---------------------------------------------------------------------- */

static char *trim(char *text)
{
    size_t size;

    while (ascii_is_space(*text)) text++;
    size = strlen(text);
    while (size && ascii_is_space(text[size - 1])) text[--size] = '\0';
    return text;
}

/* Ends the line at a '#' that starts a word outside double quotes. */
static void remove_comment(char *line)
{
    bool is_quoted = false;

    for (char *at = line; *at; at++) {
        if (*at == '"') is_quoted = !is_quoted;
        if (*at != '#' || is_quoted || (at != line && !ascii_is_space(at[-1]))) continue;
        *at = '\0';
        return;
    }
}

static sdb_status apply_line(sdb_server_config *config, char *line, char section[MAX_NAME_BYTES])
{
    char name[2 * MAX_NAME_BYTES], *value;
    size_t size;

    remove_comment(line);
    if (strstr(line, "\xc2\xa0"))
        return FAIL(SDB_INVALID, "the line has a no-break space; replace it with a plain one");
    line = trim(line);
    size = strlen(line);
    if (!size) return SDB_OK;
    if (line[0] == '[' && line[size - 1] == ']') {
        line[size - 1] = '\0';
        (void)snprintf(section, MAX_NAME_BYTES, "%s", trim(line + 1));
        return SDB_OK;
    }
    value = strchr(line, '=');
    if (!value) return FAIL(SDB_INVALID, "expected NAME = VALUE or [SECTION]");
    *value++ = '\0';
    (void)snprintf(name, sizeof name, "%s%s%.100s", section, *section ? "." : "", trim(line));
    value = trim(value);
    size = strlen(value);
    if (*value == '"') {
        if (size < 2 || value[size - 1] != '"')
            return FAIL(SDB_INVALID, "the value of %s has no closing quote", name);
        value[size - 1] = '\0';
        value++;
    }
    return sdb_server_config_set(config, name, value);
}

sdb_status sdb__config_parse(sdb_server_config *config, const char *text, size_t size)
{
    char line[MAX_LINE_BYTES + 1], section[MAX_NAME_BYTES] = "";
    size_t at = size >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;

    if (size && memchr(text, '\0', size))
        return FAIL(SDB_INVALID, "the file is UTF-16 or binary; convert it to UTF-8");
    for (unsigned number = 1; at < size; number++) {
        size_t length = 0;
        sdb_status status;

        while (at + length < size && text[at + length] != '\n' && text[at + length] != '\r')
            length++;
        if (length > MAX_LINE_BYTES)
            return FAIL(SDB_LIMIT, "line %u is longer than %d bytes", number, MAX_LINE_BYTES);
        memcpy(line, text + at, length);
        line[length] = '\0';
        status = apply_line(config, line, section);
        if (status != SDB_OK) return sdb__status_add(status, "line %u", number);
        at += length;
        at += at + 1 < size && text[at] == '\r' && text[at + 1] == '\n' ? 2 : 1;
    }
    return SDB_OK;
}

static sdb_status read_config_file(const sdb_allocator *allocator, int fd, struct buffer *out)
{
    for (;;) {
        char piece[4096];
        const ssize_t got = read(fd, piece, sizeof piece);

        if (got == 0) return SDB_OK;
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return FAIL(SDB_IO, "%s", strerror(errno));
        TRY(sdb__buffer_append(allocator, out, piece, (size_t)got));
        if (out->size > MAX_FILE_BYTES) return FAIL(SDB_LIMIT, "the file is larger than 1 MiB");
    }
}

sdb_status sdb_server_config_read(sdb_server_config *config, const char *path)
{
    struct buffer text = {0};
    sdb_status status;
    int fd;

    if (!config || !path) return FAIL(SDB_INVALID, "sdb_server_config_read: an argument is NULL");
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    if (fd < 0) return FAIL(SDB_IO, "cannot open %s: %s", path, strerror(errno));
    status = read_config_file(config->allocator, fd, &text);
    (void)close(fd);
    if (status == SDB_OK) status = sdb__config_parse(config, (const char *)text.data, text.size);
    sdb__buffer_done(config->allocator, &text);
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "%s", path);
}
