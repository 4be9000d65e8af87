/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_config.c: finds each setting in the options, the environment or the profile, in that order.
 * The three parts of the credentials always come from one of these sources.
 */
#include "engine/remote/s3/s3_config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/ascii_text.h"

enum { PROFILE_FILE_MAX = 1 << 20, CREDENTIAL_MAX = 16384, REGION_MAX = 63 };

/* ---- profile files ------------------------------------------------------------------------ */

static char *trim(char *text)
{
    size_t size = strlen(text);

    while (size && ascii_is_space(text[size - 1])) text[--size] = '\0';
    while (ascii_is_space(*text)) text++;
    return text;
}

static bool names_profile(char *section, const char *name, bool is_config)
{
    if (is_config && !strncmp(section, "profile", 7) && ascii_is_space(section[7]))
        return !strcmp(trim(section + 7), name);
    return !strcmp(section, name) && (!is_config || !strcmp(name, "default"));
}

/* `group` names the setting that this one is nested in, as in "s3 =", or is NULL. */
static void set_value(struct s3_profile *p, const char *group, const char *key, const char *value)
{
    static const char *const unsupported[] = {"role_arn", "credential_process", "sso_session",
                                              "sso_start_url"};
    const struct {
        const char *group, *key, **field;
    } settings[] = {{NULL, "aws_access_key_id", &p->access_key_id},
                    {NULL, "aws_secret_access_key", &p->secret_access_key},
                    {NULL, "aws_session_token", &p->session_token},
                    {NULL, "region", &p->region},
                    {NULL, "endpoint_url", &p->endpoint},
                    {NULL, "ca_bundle", &p->ca_bundle},
                    {NULL, "max_attempts", &p->max_attempts},
                    {"s3", "endpoint_url", &p->s3_endpoint},
                    {"s3", "addressing_style", &p->addressing}};

    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        if (!ascii_casecmp(key, settings[i].key) &&
            !ascii_casecmp(group ? group : "", settings[i].group ? settings[i].group : ""))
            *settings[i].field = value;
    for (size_t i = 0; i < sizeof unsupported / sizeof *unsupported; i++)
        if (!ascii_casecmp(key, unsupported[i])) p->unsupported = unsupported[i];
}

sdb_status sdb__s3_parse_profile(char *text, size_t size, const char *name, bool is_config,
                                 struct s3_profile *profile)
{
    const char *group = NULL;
    size_t group_indent = 0;
    bool is_selected = false;

    if (strlen(text) != size) return FAIL(SDB_INVALID, "it has a NUL byte; save it as UTF-8");
    if (!strncmp(text, "\xef\xbb\xbf", 3)) text += 3;
    for (unsigned number = 1; *text; number++) {
        const size_t indent = strspn(text, " \t"), length = strcspn(text, "\r\n");
        char *line = text, *mark;

        text += length + (text[length] == '\r' && text[length + 1] == '\n') + (text[length] != 0);
        line[length] = '\0';
        line = trim(line);
        if (!*line || *line == '#' || *line == ';') continue;
        if (indent <= group_indent || *line == '[') group = NULL;
        mark = strpbrk(line, *line == '[' ? "]" : "=:");
        if (!mark && (is_selected || *line == '['))
            return FAIL(SDB_INVALID, "line %u is neither [SECTION] nor NAME = VALUE", number);
        if (!mark) continue;
        *mark = '\0';
        if (*line == '[') {
            is_selected = names_profile(trim(line + 1), name, is_config);
            profile->is_found |= is_selected;
        } else if (*trim(mark + 1)) {
            if (is_selected) set_value(profile, group, trim(line), trim(mark + 1));
        } else if (!group) {
            group = trim(line);
            group_indent = indent;
        }
    }
    return SDB_OK;
}

/* An empty variable counts as unset. A set-user-ID program sees none. */
static const char *variable(const char *name)
{
    const char *value = secure_getenv(name);

    return value && *value ? value : NULL;
}

static sdb_status read_file(const sdb_allocator *a, const char *path, struct buffer *contents)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    sdb_status status = SDB_OK;
    ssize_t got = 1;

    if (fd < 0)
        return errno == ENOENT || errno == ENOTDIR ? SDB_NOTFOUND
                                                   : FAIL(SDB_IO, "%s", strerror(errno));
    while (status == SDB_OK && got) {
        char chunk[4096];

        got = read(fd, chunk, sizeof chunk);
        if (got < 0 && errno != EINTR) status = FAIL(SDB_IO, "%s", strerror(errno));
        if (got > 0) status = sdb__buffer_append(a, contents, chunk, (size_t)got);
        if (contents->size > PROFILE_FILE_MAX)
            status = FAIL(SDB_INVALID, "it is larger than %d bytes", PROFILE_FILE_MAX);
    }
    (void)close(fd);
    return status;
}

static sdb_status load_profile(struct arena *arena, const char *name, bool is_config,
                               struct s3_profile *profile)
{
    const char *path = variable(is_config ? "AWS_CONFIG_FILE" : "AWS_SHARED_CREDENTIALS_FILE");
    const char *home = variable("HOME");
    struct buffer contents = {0};
    sdb_status status;

    if (!path) path = is_config ? "~/.aws/config" : "~/.aws/credentials";
    if (!strncmp(path, "~/", 2)) {
        if (!home) return SDB_OK;
        path = sdb__s3_format(arena, "%s%s", home, path + 1);
        if (!path) return SDB_NOMEM;
    }
    status = read_file(arena->allocator, path, &contents);
    if (status == SDB_OK && contents.size) {
        char *text = sdb__arena_alloc(arena, contents.size + 1);

        if (text) {
            memcpy(text, contents.data, contents.size);
            text[contents.size] = '\0';
        }
        status = text ? sdb__s3_parse_profile(text, contents.size, name, is_config, profile)
                      : SDB_NOMEM;
    }
    sdb__buffer_done(arena->allocator, &contents);
    return status < 0 ? sdb__status_add(status, "cannot read %.200s", path) : SDB_OK;
}

/* ---- settings ----------------------------------------------------------------------------- */

static const char *first_of(const char *a, const char *b)
{
    return a && *a ? a : b;
}

static sdb_status copy_setting(struct arena *arena, const char *value, const char **out_copy)
{
    *out_copy = value ? sdb__s3_format(arena, "%s", value) : NULL;
    return value && !*out_copy ? SDB_NOMEM : SDB_OK;
}

/* These values go into headers, where a line break would begin another header. */
static sdb_status copy_credential(struct arena *arena, const char *what, const char *value,
                                  const char **out_copy)
{
    for (size_t i = 0; value && value[i]; i++)
        if (!ascii_is_print(value[i]) || i == CREDENTIAL_MAX)
            return FAIL(SDB_INVALID, "the %s must be at most %d printable ASCII characters", what,
                        CREDENTIAL_MAX);
    return copy_setting(arena, value, out_copy);
}

static sdb_status choose_credentials(struct arena *arena, const sdb_s3_options *options,
                                     const struct s3_profile *profile, struct s3_config *config)
{
    const char *id = first_of(options->access_key_id, NULL);
    const char *secret = first_of(options->secret_access_key, NULL);
    const char *token = first_of(options->session_token, NULL);
    const char *anonymous = variable("SDB_S3_ANONYMOUS");

    if (options->is_anonymous || (!id && anonymous && strcmp(anonymous, "0") != 0)) return SDB_OK;
    if (!id && !secret && !first_of(options->profile, NULL)) {
        id = variable("AWS_ACCESS_KEY_ID");
        secret = variable("AWS_SECRET_ACCESS_KEY");
        token = variable("AWS_SESSION_TOKEN");
    }
    if (!id && !secret) {
        if (profile->unsupported)
            return FAIL(SDB_INVALID,
                        "the AWS profile uses %s, which is not supported; set AWS_ACCESS_KEY_ID, "
                        "AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN",
                        profile->unsupported);
        id = profile->access_key_id;
        secret = profile->secret_access_key;
        token = profile->session_token;
    }
    if (!id && !secret)
        return FAIL(SDB_INVALID, "no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
                                 "or AWS_PROFILE, or SDB_S3_ANONYMOUS=1 for a public bucket");
    if (!id || !secret)
        return FAIL(SDB_INVALID, "incomplete credentials: %s is missing",
                    id ? "AWS_SECRET_ACCESS_KEY" : "AWS_ACCESS_KEY_ID");
    TRY(copy_credential(arena, "access key ID", id, &config->access_key_id));
    TRY(copy_credential(arena, "secret access key", secret, &config->secret_access_key));
    return copy_credential(arena, "session token", token, &config->session_token);
}

static bool consists_of(const char *text, const char *characters)
{
    return !text[strspn(text, characters)];
}

#define HOST_LABEL "abcdefghijklmnopqrstuvwxyz0123456789-"

static sdb_status choose_addressing(const sdb_s3_options *options, const struct s3_profile *profile,
                                    bool prefers_virtual, struct s3_config *config)
{
    static const char *const names[] = {NULL, "path", "virtual"};
    const char *style = first_of(variable("SDB_S3_ADDRESSING"), profile->addressing);

    if ((unsigned)options->addressing > SDB_S3_ADDRESS_VIRTUAL)
        return FAIL(SDB_INVALID, "sdb_s3_options.addressing is not an sdb_s3_addressing");
    style = first_of(names[options->addressing], first_of(style, "auto"));
    config->is_virtual_host = !strcmp(style, "auto") ? prefers_virtual : !strcmp(style, "virtual");
    if (!strcmp(style, "auto") || !strcmp(style, "path") || config->is_virtual_host) return SDB_OK;
    return FAIL(SDB_INVALID, "SDB_S3_ADDRESSING must be auto, path or virtual");
}

static sdb_status choose_endpoint(struct arena *arena, const sdb_s3_options *options,
                                  const struct s3_profile *profile, const char *bucket,
                                  struct s3_config *config)
{
    const char *region = first_of(variable("AWS_REGION"), variable("AWS_DEFAULT_REGION"));
    const char *url = first_of(variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL"));

    region = first_of(options->region, first_of(region, first_of(profile->region, "us-east-1")));
    if (strlen(region) > REGION_MAX ||
        !consists_of(region, HOST_LABEL "_ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
        return FAIL(SDB_INVALID, "AWS_REGION must be at most %d letters, digits and hyphens",
                    REGION_MAX);
    TRY(copy_setting(arena, region, &config->region));
    url = first_of(options->endpoint,
                   first_of(url, first_of(profile->s3_endpoint, profile->endpoint)));
    /* Amazon's wildcard certificate does not cover a bucket whose name has a dot. */
    TRY(choose_addressing(options, profile, !url && consists_of(bucket, HOST_LABEL), config));
    if (!url)
        url = sdb__s3_format(arena, "https://s3.%s.amazonaws.com%s", region,
                             strncmp(region, "cn-", 3) != 0 ? "" : ".cn");
    return url ? sdb__s3_parse_endpoint(url, &config->endpoint) : SDB_NOMEM;
}

/* Leaves *value, the default, unchanged if neither the option nor the text is set. */
static sdb_status choose_number(const char *name, unsigned option, const char *text, unsigned max,
                                unsigned *value)
{
    uint64_t number = option ? option : *value;

    if ((!option && text && (!ascii_read_number(&text, &number) || *text)) || !number ||
        number > max)
        return FAIL(SDB_INVALID, "%s must be a number from 1 to %u", name, max);
    *value = (unsigned)number;
    return SDB_OK;
}

sdb_status sdb__s3_config_load(struct arena *arena, const sdb_s3_options *options,
                               const char *bucket, struct s3_config *out_config)
{
    const char *name = first_of(options->profile, variable("AWS_PROFILE"));
    struct s3_profile profile = {0};

    *out_config = (struct s3_config){.timeout_ms = 10000, .max_attempts = 5};
    TRY(load_profile(arena, first_of(name, "default"), true, &profile));
    TRY(load_profile(arena, first_of(name, "default"), false, &profile));
    if (name && strcmp(name, "default") != 0 && !profile.is_found)
        return FAIL(SDB_INVALID, "the AWS profile \"%.100s\" is in neither the credentials file "
                                 "nor the config file", name);
    TRY(choose_credentials(arena, options, &profile, out_config));
    TRY(choose_endpoint(arena, options, &profile, bucket, out_config));
    TRY(choose_number("SDB_S3_TIMEOUT_MS", options->timeout_ms, variable("SDB_S3_TIMEOUT_MS"),
                      3600000, &out_config->timeout_ms));
    TRY(choose_number("AWS_MAX_ATTEMPTS", options->max_attempts,
                      first_of(variable("AWS_MAX_ATTEMPTS"), profile.max_attempts), 1000,
                      &out_config->max_attempts));
    return copy_setting(
        arena, first_of(options->ca_bundle, first_of(variable("AWS_CA_BUNDLE"), profile.ca_bundle)),
        &out_config->ca_bundle);
}
