/* SPDX-License-Identifier: Apache-2.0 */
/* s3_profile.c: reads the AWS config and credentials files. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/remote/s3/s3_config.h"

enum { PROFILE_FILE_MAX = 1 << 20 };

static char *trim(char *text)
{
    size_t size = strlen(text);

    while (size && ascii_is_space(text[size - 1])) text[--size] = '\0';
    while (ascii_is_space(*text)) text++;
    return text;
}

static bool names_section(char *section, const char *name, enum s3_section kind)
{
    const char *word = kind == S3_SERVICES_SECTION ? "services" : "profile";
    const size_t size = strlen(word);

    if (kind == S3_CREDENTIALS_SECTION) return !strcmp(section, name);
    if (!strncmp(section, word, size) && ascii_is_space(section[size]))
        return !strcmp(trim(section + size), name);
    return kind == S3_PROFILE_SECTION && !strcmp(section, name) && !strcmp(name, "default");
}

/* `group` names the setting that this one is nested in, as in "s3 =", or is NULL. */
static void set_value(struct s3_profile *p, enum s3_section kind, const char *group,
                      const char *key, const char *value)
{
    const struct {
        bool is_in_services;
        const char *group, *key, **field;
    } settings[] = {{false, "", "aws_access_key_id", &p->keys.id},
                    {false, "", "aws_secret_access_key", &p->keys.secret},
                    {false, "", "aws_session_token", &p->keys.token},
                    {false, "", "region", &p->region},
                    {false, "", "endpoint_url", &p->endpoint},
                    {false, "", "ca_bundle", &p->ca_bundle},
                    {false, "", "max_attempts", &p->max_attempts},
                    {false, "", "role_arn", &p->role_arn},
                    {false, "", "role_session_name", &p->session_name},
                    {false, "", "web_identity_token_file", &p->token_file},
                    {false, "", "credential_process", &p->process},
                    {false, "", "sso_session", &p->sso},
                    {false, "", "sso_start_url", &p->sso},
                    {false, "", "ec2_metadata_service_endpoint", &p->instance_endpoint},
                    {false, "", "ec2_metadata_service_endpoint_mode", &p->instance_mode},
                    {false, "", "services", &p->services},
                    {false, "s3", "endpoint_url", &p->s3_endpoint},
                    {false, "s3", "addressing_style", &p->addressing},
                    {true, "s3", "endpoint_url", &p->s3_service_endpoint},
                    {true, "sts", "endpoint_url", &p->sts_service_endpoint}};

    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        if (settings[i].is_in_services == (kind == S3_SERVICES_SECTION) &&
            !ascii_casecmp(key, settings[i].key) &&
            !ascii_casecmp(group ? group : "", settings[i].group))
            *settings[i].field = value;
}

sdb_status sdb__s3_parse_profile(char *text, size_t size, const char *name, enum s3_section kind,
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
            is_selected = names_section(trim(line + 1), name, kind);
            profile->is_found |= is_selected;
        } else if (*trim(mark + 1)) {
            if (is_selected) set_value(profile, kind, group, trim(line), trim(mark + 1));
        } else if (!group) {
            group = trim(line);
            group_indent = indent;
        }
    }
    return SDB_OK;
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

sdb_status sdb__s3_read_text(struct arena *arena, const char *path, char **out_text,
                             size_t *out_size)
{
    struct buffer contents = {0};
    sdb_status status = read_file(arena->allocator, path, &contents);
    char *text = status == SDB_OK ? sdb__arena_alloc(arena, contents.size + 1) : NULL;

    if (text) {
        if (contents.size) memcpy(text, contents.data, contents.size);
        text[contents.size] = '\0';
        *out_text = text;
        *out_size = contents.size;
    } else if (status == SDB_OK) {
        status = SDB_NOMEM;
    }
    sdb__buffer_done(arena->allocator, &contents);
    return status;
}

static sdb_status load_section(struct arena *arena, const char *name, enum s3_section kind,
                               struct s3_profile *profile)
{
    const bool is_config = kind != S3_CREDENTIALS_SECTION;
    const char *path = s3_variable(is_config ? "AWS_CONFIG_FILE" : "AWS_SHARED_CREDENTIALS_FILE");
    const char *home = s3_variable("HOME");
    sdb_status status;
    char *text = NULL;
    size_t size = 0;

    if (!path) path = is_config ? "~/.aws/config" : "~/.aws/credentials";
    if (!strncmp(path, "~/", 2)) {
        if (!home) return SDB_OK;
        path = sdb__s3_format(arena, "%s%s", home, path + 1);
        if (!path) return SDB_NOMEM;
    }
    status = sdb__s3_read_text(arena, path, &text, &size);
    if (status == SDB_OK) status = sdb__s3_parse_profile(text, size, name, kind, profile);
    return status < 0 ? sdb__status_add(status, "cannot read %.200s", path) : SDB_OK;
}

sdb_status sdb__s3_load_profile(struct arena *arena, const char *name, struct s3_profile *profile)
{
    const char *configured_id;

    TRY(load_section(arena, name, S3_PROFILE_SECTION, profile));
    configured_id = profile->keys.id;
    TRY(load_section(arena, name, S3_CREDENTIALS_SECTION, profile));
    profile->has_shared_keys = profile->keys.id != configured_id;
    if (!profile->services) return SDB_OK;
    profile->is_found = false;
    TRY(load_section(arena, profile->services, S3_SERVICES_SECTION, profile));
    if (profile->is_found) return SDB_OK;
    return FAIL(SDB_INVALID, "the AWS config file has no section [services %.100s]",
                profile->services);
}
