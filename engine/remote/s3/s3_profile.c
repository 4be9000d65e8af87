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

/* Compares a name with a word that may have a shell's quotes and backslashes. */
static bool spells_name(const char *word, const char *name)
{
    char quote = '\0';

    for (; *word; word++) {
        if (*word == quote) {
            quote = '\0';
        } else if (!quote && (*word == '"' || *word == '\'')) {
            quote = *word;
        } else {
            if (*word == '\\' && word[1] && (!quote || (quote == '"' && strchr("\"\\", word[1]))))
                word++;
            if (*word != *name++) return false;
        }
    }
    return !quote && !*name;
}

static bool names_section(char *section, const char *name, enum s3_section kind)
{
    const char *word = kind == S3_SERVICES_SECTION ? "services" : "profile";
    const size_t size = strlen(word);

    if (kind == S3_CREDENTIALS_SECTION) return !strcmp(section, name);
    if (!strncmp(section, word, size) && ascii_is_space(section[size])) {
        section = trim(section + size);
        return !strcmp(section, name) || spells_name(section, name);
    }
    return kind == S3_PROFILE_SECTION && !strcmp(section, name) && !strcmp(name, "default");
}

static const struct profile_setting {
    bool is_in_services;
    const char *group, *key;
    size_t offset;
} profile_settings[] = {
    {false, "", "aws_access_key_id", offsetof(struct s3_profile, keys.id)},
    {false, "", "aws_secret_access_key", offsetof(struct s3_profile, keys.secret)},
    {false, "", "aws_session_token", offsetof(struct s3_profile, keys.token)},
    {false, "", "aws_security_token", offsetof(struct s3_profile, security_token)},
    {false, "", "region", offsetof(struct s3_profile, region)},
    {false, "", "endpoint_url", offsetof(struct s3_profile, endpoint)},
    {false, "", "ca_bundle", offsetof(struct s3_profile, ca_bundle)},
    {false, "", "max_attempts", offsetof(struct s3_profile, max_attempts)},
    {false, "", "role_arn", offsetof(struct s3_profile, role_arn)},
    {false, "", "role_session_name", offsetof(struct s3_profile, session_name)},
    {false, "", "web_identity_token_file", offsetof(struct s3_profile, token_file)},
    {false, "", "credential_process", offsetof(struct s3_profile, process)},
    {false, "", "sso_session", offsetof(struct s3_profile, sso)},
    {false, "", "sso_start_url", offsetof(struct s3_profile, sso)},
    {false, "", "sso_account_id", offsetof(struct s3_profile, sso)},
    {false, "", "sso_role_name", offsetof(struct s3_profile, sso)},
    {false, "", "login_session", offsetof(struct s3_profile, login)},
    {false, "", "use_fips_endpoint", offsetof(struct s3_profile, fips)},
    {false, "", "use_dualstack_endpoint", offsetof(struct s3_profile, dual_stack)},
    {false, "", "ignore_configured_endpoint_urls",
     offsetof(struct s3_profile, ignores_endpoint_urls)},
    {false, "", "ec2_metadata_v1_disabled", offsetof(struct s3_profile, requires_imdsv2)},
    {false, "", "ec2_metadata_service_endpoint", offsetof(struct s3_profile, instance_endpoint)},
    {false, "", "ec2_metadata_service_endpoint_mode", offsetof(struct s3_profile, instance_mode)},
    {false, "", "services", offsetof(struct s3_profile, services)},
    {false, "s3", "endpoint_url", offsetof(struct s3_profile, s3_endpoint)},
    {false, "s3", "addressing_style", offsetof(struct s3_profile, addressing)},
    {false, "s3", "use_dualstack_endpoint", offsetof(struct s3_profile, s3_dual_stack)},
    {true, "s3", "endpoint_url", offsetof(struct s3_profile, s3_service_endpoint)},
    {true, "sts", "endpoint_url", offsetof(struct s3_profile, sts_service_endpoint)},
    {0}};

static const char **field_of(struct s3_profile *profile, const struct profile_setting *setting)
{
    return (const char **)(void *)((char *)profile + setting->offset);
}

/* `group` names the setting that this one is nested in, as in "s3 =", or is NULL. */
static void set_value(struct s3_profile *profile, enum s3_section kind, const char *group,
                      const char *key, const char *value)
{
    for (const struct profile_setting *setting = profile_settings; setting->key; setting++) {
        const char **field = field_of(profile, setting);

        /* An identity that was left blank must fail, and not give way to the next source. */
        if (!*value && field != &profile->keys.id && field != &profile->role_arn) continue;
        if (setting->is_in_services == (kind == S3_SERVICES_SECTION) &&
            !ascii_casecmp(key, setting->key) && !ascii_casecmp(group ? group : "", setting->group))
            *field = value;
    }
}

/* A key ID, its secret and its token belong together, so they all come from one file. */
static void merge_section(struct s3_profile *profile, struct s3_profile *section,
                          struct s3_profile *defaults)
{
    struct s3_keys keys = profile->keys;

    for (const struct profile_setting *setting = profile_settings; setting->key; setting++) {
        const char **field = field_of(section, setting);

        if (!*field) *field = *field_of(defaults, setting);
        if (*field) *field_of(profile, setting) = *field;
    }
    if (section->keys.id || (section->keys.secret && !keys.id)) {
        keys = section->keys;
        keys.token = s3_first(keys.token, section->security_token);
    }
    /* Only a secret that would otherwise be missing is taken from the other file. */
    keys.secret = s3_first(keys.secret, profile->keys.secret);
    profile->keys = keys;
    profile->is_found = true;
}

sdb_status sdb__s3_parse_profile(char *text, size_t size, const char *name, enum s3_section kind,
                                 struct s3_profile *profile)
{
    const char *group = NULL;
    size_t group_indent = 0;
    struct s3_profile section = {0}, defaults = {0}, stray = {0}, *target = &stray;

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
        if (!mark && (target == &section || *line == '['))
            return FAIL(SDB_INVALID, "line %u is neither [SECTION] nor NAME = VALUE", number);
        if (!mark) continue;
        *mark = '\0';
        if (*line == '[') {
            line = trim(line + 1);
            target = !strcmp(line, "DEFAULT") ? &defaults : NULL;
            if (!names_section(line, name, kind)) continue;
            section.is_found = true;
            target = &section;
            continue;
        }
        if (target) set_value(target, kind, group, trim(line), trim(mark + 1));
        if (!group && !*trim(mark + 1)) {
            group = trim(line);
            group_indent = indent;
        }
    }
    profile->has_stray_key |= stray.keys.id != NULL;
    if (section.is_found) merge_section(profile, &section, &defaults);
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

static sdb_status load_from_path(struct arena *arena, const char *path, const char *name,
                                 enum s3_section kind, struct s3_profile *profile)
{
    const bool needs_shell = strchr(path, '$') || (*path == '~' && path[1] != '/');
    const char *home = s3_variable("HOME");
    sdb_status status;
    char *text = NULL;
    size_t size = 0;

    if (!strncmp(path, "~/", 2)) {
        if (!home) return SDB_OK;
        path = sdb__s3_format(arena, "%s%s", home, path + 1);
        if (!path) return SDB_NOMEM;
    }
    status = sdb__s3_read_text(arena, path, &text, &size);
    if (status == SDB_NOTFOUND && needs_shell) profile->unexpanded_path = path;
    if (status == SDB_OK) status = sdb__s3_parse_profile(text, size, name, kind, profile);
    return status < 0 ? sdb__status_add(status, "cannot read %.200s", path) : SDB_OK;
}

static sdb_status load_section(struct arena *arena, const char *name, enum s3_section kind,
                               struct s3_profile *profile)
{
    const bool is_config = kind != S3_CREDENTIALS_SECTION;
    const char *path = s3_variable(is_config ? "AWS_CONFIG_FILE" : "AWS_SHARED_CREDENTIALS_FILE");

    if (!path) path = is_config ? "~/.aws/config" : "~/.aws/credentials";
    return load_from_path(arena, path, name, kind, profile);
}

static sdb_status refuse_boto_file(struct arena *arena, const char *path)
{
    struct s3_profile profile = {0};
    const sdb_status status =
        load_from_path(arena, path, "Credentials", S3_CREDENTIALS_SECTION, &profile);

    /* botocore also passes over a file that it cannot open. */
    if (!profile.keys.id) return status == SDB_IO ? SDB_OK : status;
    return FAIL(SDB_INVALID, "the keys in %.200s are not supported; move them to "
                             "~/.aws/credentials, or set BOTO_CONFIG=/dev/null", path);
}

sdb_status sdb__s3_refuse_legacy_files(struct arena *arena)
{
    const char *path = s3_variable("BOTO_CONFIG");

    if (s3_variable("AWS_CREDENTIAL_FILE"))
        return FAIL(SDB_INVALID, "AWS_CREDENTIAL_FILE is not supported; move its keys to "
                                 "~/.aws/credentials, or unset it");
    if (!path) TRY(refuse_boto_file(arena, "/etc/boto.cfg"));
    return refuse_boto_file(arena, s3_first(path, "~/.boto"));
}

sdb_status sdb__s3_load_profile(struct arena *arena, const struct s3_config *config,
                                struct s3_profile *profile)
{
    const char *name = config->source.profile, *configured_id;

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
