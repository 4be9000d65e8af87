/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_source.c: selects where the keys come from. It sends no request.
 *
 * The first source that is configured is the only one: if it fails, a later one could act under
 * another identity. The order is botocore's, with the exceptions in docs/files/s3.md.
 */
#include "engine/base/ascii.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/remote/s3/s3_config.h"

#define CONTAINER_HOST "169.254.170.2"

static sdb_status check_credential(const char *what, const char *value)
{
    for (size_t i = 0; value && value[i]; i++)
        if (!ascii_is_print(value[i]) || i == S3_CREDENTIAL_MAX)
            return FAIL(SDB_INVALID, "the %s must be at most %d printable ASCII characters", what,
                        S3_CREDENTIAL_MAX);
    return SDB_OK;
}

/* These values go into headers, where a line break would begin another header. */
sdb_status sdb__s3_copy_keys(struct arena *arena, const struct s3_keys *keys,
                             struct s3_keys *out_copy)
{
    if (!keys->id || !*keys->id || !keys->secret)
        return FAIL(SDB_INVALID, "incomplete credentials: %s is missing",
                    keys->id && *keys->id ? "AWS_SECRET_ACCESS_KEY" : "AWS_ACCESS_KEY_ID");
    TRY(check_credential("access key ID", keys->id));
    TRY(check_credential("secret access key", keys->secret));
    TRY(check_credential("session token", keys->token));
    out_copy->expires_ms = keys->expires_ms;
    TRY(s3_copy_setting(arena, keys->id, &out_copy->id));
    TRY(s3_copy_setting(arena, keys->secret, &out_copy->secret));
    return s3_copy_setting(arena, keys->token, &out_copy->token);
}

sdb_status sdb__s3_reread_keys(struct arena *arena, const struct s3_config *config,
                               struct s3_keys *out_keys)
{
    struct s3_profile profile = {0};

    TRY(sdb__s3_load_profile(arena, config, &profile));
    if (profile.role_arn || (config->source.has_shared_keys && !profile.has_shared_keys))
        return FAIL(SDB_INVALID, "the AWS profile no longer has the same source of keys");
    return sdb__s3_copy_keys(arena, &profile.keys, out_keys);
}

static sdb_status parse_source_url(const char *url, const char *setting, struct s3_source *source)
{
    if (!url) return SDB_NOMEM;
    if (sdb__s3_parse_endpoint(url, &source->endpoint) == SDB_OK) return SDB_OK;
    return FAIL(SDB_INVALID, "%s must have the form http[s]://HOST[:PORT][/PATH]", setting);
}

static sdb_status use_web_identity(struct arena *arena, const struct s3_profile *profile,
                                   const char *token_file, const char *role, const char *session,
                                   struct s3_config *config)
{
    const char *url =
        s3_first(s3_variable("AWS_ENDPOINT_URL_STS"), s3_variable("AWS_ENDPOINT_URL"));
    struct s3_source *source = &config->source;

    if (!role || !*role)
        return FAIL(SDB_INVALID, "a web identity token needs AWS_ROLE_ARN or role_arn");
    source->kind = S3_SOURCE_WEB_IDENTITY;
    if (!session)
        session = sdb__s3_format(arena, "sdb-%llu", (unsigned long long)sdb__clock_unix_ms());
    if (!session) return SDB_NOMEM;
    TRY(s3_copy_setting(arena, token_file, &source->token_file));
    TRY(s3_copy_setting(arena, role, &source->role_arn));
    TRY(s3_copy_setting(arena, session, &source->session_name));
    url = s3_first(url, s3_first(profile->sts_service_endpoint, profile->endpoint));
    if (url && !config->ignores_endpoint_urls)
        return parse_source_url(url, "AWS_ENDPOINT_URL_STS", source);
    source->endpoint = sdb__s3_sts_endpoint(config);
    return SDB_OK;
}

/* Without TLS, the token and the keys may travel only to this machine or its container agent. */
static bool is_container_agent(const struct s3_endpoint *endpoint)
{
    static const char *const hosts[] = {CONTAINER_HOST, "169.254.170.23", "[fd00:ec2::23]"};

    for (size_t i = 0; i < sizeof hosts / sizeof *hosts; i++) {
        const size_t size = strlen(hosts[i]);

        if (!strncmp(endpoint->host, hosts[i], size) && strchr(":", endpoint->host[size]))
            return true;
    }
    return endpoint->is_secure || endpoint->is_loopback;
}

static sdb_status use_container(struct arena *arena, const char *relative, const char *full,
                                struct s3_source *source)
{
    static const char setting[] = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
    const char *origin = "http://" CONTAINER_HOST, *path = relative;

    if (!relative) {
        const char *host = strstr(full, "://");

        path = host ? host + 3 + strcspn(host + 3, "/") : full;
        origin = sdb__s3_format(arena, "%.*s", (int)(path - full), full);
    } else if (*relative != '/') {
        return FAIL(SDB_INVALID, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must begin with '/'");
    }
    source->kind = S3_SOURCE_CONTAINER;
    TRY(parse_source_url(origin, setting, source));
    if (!is_container_agent(&source->endpoint))
        return FAIL(SDB_INVALID, "%s must use https, a loopback address, or the address of the "
                                 "ECS or EKS agent", setting);
    TRY(s3_copy_setting(arena, path, &source->path));
    TRY(s3_copy_setting(arena, s3_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"), &source->token));
    return s3_copy_setting(arena, s3_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
                           &source->token_file);
}

/* Any value but "false" or "0" disables the service, so that a variant spelling errs safely. */
static sdb_status use_instance(const struct s3_profile *profile, struct s3_source *source)
{
    static const char setting[] = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
    const char *disabled = s3_variable("AWS_EC2_METADATA_DISABLED");
    const char *url = s3_first(s3_variable(setting), profile->instance_endpoint);
    const char *mode = s3_first(s3_variable("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"),
                                s3_first(profile->instance_mode, "IPv4"));
    const bool is_v6 = !ascii_casecmp(mode, "IPv6");

    if (disabled && ascii_casecmp(disabled, "false") != 0 && strcmp(disabled, "0") != 0)
        return FAIL(SDB_INVALID, S3_NO_CREDENTIALS);
    if (!is_v6 && ascii_casecmp(mode, "IPv4") != 0)
        return FAIL(SDB_INVALID, "%s_MODE must be IPv4 or IPv6", setting);
    source->kind = S3_SOURCE_INSTANCE;
    TRY(sdb__s3_choose_flag("AWS_EC2_METADATA_V1_DISABLED", profile->requires_imdsv2,
                            &source->requires_imdsv2));
    TRY(sdb__s3_choose_number("AWS_METADATA_SERVICE_TIMEOUT", 0,
                              s3_first(s3_variable("AWS_METADATA_SERVICE_TIMEOUT"), "1"), 3600,
                              &source->timeout_ms));
    source->timeout_ms *= 1000;
    if (!url) url = is_v6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
    return parse_source_url(url, setting, source);
}

static sdb_status use_platform(struct arena *arena, const struct s3_profile *profile,
                               struct s3_source *source)
{
    const char *relative = s3_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    const char *full = s3_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");

    TRY(sdb__s3_refuse_legacy_files(arena));
    if (relative || full) return use_container(arena, relative, full, source);
    return use_instance(profile, source);
}

static sdb_status refuse_source(const char *name)
{
    return FAIL(SDB_INVALID, "the AWS profile uses %s, which is not supported; use a profile with "
                "'credential_process = aws configure export-credentials --profile NAME'", name);
}

static const char *identity_setting(bool reads_variable, const char *variable, const char *value)
{
    return reads_variable ? s3_first(s3_variable(variable), value) : value;
}

static sdb_status use_profile_or_platform(struct arena *arena, const struct s3_profile *profile,
                                          bool ignores_variables, struct s3_config *config)
{
    const bool has_keys = profile->has_shared_keys ||
                          ((profile->keys.id || profile->keys.secret) && !profile->process &&
                           !profile->sso && !profile->login);
    const bool reads_variables = !ignores_variables && !has_keys && !profile->token_file;
    const char *token_file =
        identity_setting(reads_variables, "AWS_WEB_IDENTITY_TOKEN_FILE", profile->token_file);
    const bool needs_sign_in = !has_keys && !profile->process;

    if (profile->unexpanded_path)
        return FAIL(SDB_INVALID, "%.200s does not exist; $NAME and ~USER are not supported in the "
                                 "path of an AWS file", profile->unexpanded_path);
    if (profile->has_stray_key && needs_sign_in)
        return FAIL(SDB_INVALID, "an AWS file has keys before its first section; add a line such "
                                 "as [default] above them");
    if (profile->role_arn && !profile->token_file) return refuse_source("role_arn");
    if (token_file)
        return use_web_identity(
            arena, profile, token_file,
            identity_setting(reads_variables, "AWS_ROLE_ARN", profile->role_arn),
            identity_setting(reads_variables, "AWS_ROLE_SESSION_NAME", profile->session_name),
            config);
    if (profile->sso && needs_sign_in) return refuse_source("SSO");
    if (has_keys) {
        config->source.kind = S3_SOURCE_FILES;
        config->source.has_shared_keys = profile->has_shared_keys;
        return sdb__s3_copy_keys(arena, &profile->keys, &config->keys);
    }
    if (profile->login && needs_sign_in) return refuse_source("login_session");
    if (!profile->process) return use_platform(arena, profile, &config->source);
    config->source.kind = S3_SOURCE_PROCESS;
    config->source.command = profile->process;
    return SDB_OK;
}

sdb_status sdb__s3_choose_source(struct arena *arena, const sdb_s3_options *options,
                                 const struct s3_profile *profile, struct s3_config *config)
{
    struct s3_keys keys = {s3_first(options->access_key_id, NULL),
                           s3_first(options->secret_access_key, NULL),
                           s3_first(options->session_token, NULL), 0};
    const char *anonymous = s3_variable("SDB_S3_ANONYMOUS");
    const char *older_token = s3_variable("AWS_SECURITY_TOKEN");
    const bool names_profile = s3_first(options->profile, NULL) != NULL;

    config->source.timeout_ms = config->timeout_ms;
    if (options->is_anonymous || (!keys.id && anonymous && strcmp(anonymous, "0") != 0))
        return SDB_OK;
    if (!keys.id && !keys.secret && !names_profile)
        keys = (struct s3_keys){s3_variable("AWS_ACCESS_KEY_ID"),
                                s3_variable("AWS_SECRET_ACCESS_KEY"),
                                s3_first(s3_variable("AWS_SESSION_TOKEN"), older_token), 0};
    if (keys.id || keys.secret) return sdb__s3_copy_keys(arena, &keys, &config->keys);
    return use_profile_or_platform(arena, profile, names_profile, config);
}
