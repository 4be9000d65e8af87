/* SPDX-License-Identifier: Apache-2.0 */
/* s3_config.c: finds each setting in the options, the environment or the profile, in that order. */
#include "engine/remote/s3/s3_config.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/ascii_text.h"
#include "engine/text/removed_settings.h"

enum {
    DEFAULT_THROTTLE_MS = 120000,
    R2_PART_MIB = 64, /* 10,000 equal parts then hold 625 GiB */
    PART_MIB_MAX = 2047,
    HEADER_SETTING_MAX = 2048
};

static bool consists_of(const char *text, const char *characters)
{
    return !text[strspn(text, characters)];
}

#define HOST_LABEL "abcdefghijklmnopqrstuvwxyz0123456789-"

static sdb_status choose_addressing(const sdb_s3_options *options, const struct s3_profile *profile,
                                    bool prefers_virtual, struct s3_config *config)
{
    static const char *const names[] = {NULL, "path", "virtual"};
    const char *style = s3_first(s3_variable("SDB_S3_ADDRESSING"), profile->addressing);

    if ((unsigned)options->addressing > SDB_S3_ADDRESS_VIRTUAL)
        return FAIL(SDB_INVALID, "sdb_s3_options.addressing is not an sdb_s3_addressing");
    style = s3_first(names[options->addressing], s3_first(style, "auto"));
    config->is_virtual_host = !strcmp(style, "auto") ? prefers_virtual : !strcmp(style, "virtual");
    if (!strcmp(style, "auto") || !strcmp(style, "path") || config->is_virtual_host) return SDB_OK;
    return FAIL(SDB_INVALID, "SDB_S3_ADDRESSING must be auto, path or virtual");
}

bool sdb__s3_is_region(const char *text)
{
    return *text && strlen(text) <= S3_REGION_MAX &&
           consists_of(text, HOST_LABEL "_ABCDEFGHIJKLMNOPQRSTUVWXYZ");
}

/* A group of regions with its own domains. */
struct aws_partition {
    const char *prefix, *domain, *dual_stack_domain;
    bool has_fips, is_sts_always_fips;
};

static const struct aws_partition *partition_of(const char *region)
{
    static const struct aws_partition partitions[] = {
        {"cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn", false, false},
        {"eusc-", "amazonaws.eu", "api.amazonwebservices.eu", true, false},
        {"us-gov-", "amazonaws.com", "api.aws", true, true},
        {"", "amazonaws.com", "api.aws", true, false}};
    const struct aws_partition *partition = partitions;

    while (strncmp(region, partition->prefix, strlen(partition->prefix)) != 0) partition++;
    return partition;
}

static struct s3_endpoint regional_endpoint(const char *service, const char *variant,
                                            const char *region, const char *domain)
{
    struct s3_endpoint endpoint = {.is_secure = true};

    assert(sdb__s3_is_region(region));
    (void)snprintf(endpoint.host, sizeof endpoint.host, "%s%s.%s.%s", service, variant, region,
                   domain);
    for (char *at = endpoint.host; *at; at++) *at = (char)ascii_to_lower(*at);
    return endpoint;
}

struct s3_endpoint sdb__s3_amazon_endpoint(const struct s3_config *config)
{
    return regional_endpoint(config->uses_fips ? "s3-fips" : "s3",
                             config->s3_uses_dual_stack ? ".dualstack" : "", config->region,
                             partition_of(config->region)->domain);
}

struct s3_endpoint sdb__s3_sts_endpoint(const struct s3_config *config)
{
    const struct aws_partition *partition = partition_of(config->region);
    const bool is_dual = config->sts_uses_dual_stack;
    const bool names_fips = config->uses_fips && (is_dual || !partition->is_sts_always_fips);

    return regional_endpoint("sts", names_fips ? "-fips" : "", config->region,
                             is_dual ? partition->dual_stack_domain : partition->domain);
}

sdb_status sdb__s3_choose_flag(const char *variable, const char *text, bool *out_flag)
{
    text = s3_first(s3_variable(variable), s3_first(text, "false"));
    *out_flag = !ascii_casecmp(text, "true");
    if (*out_flag || !ascii_casecmp(text, "false") || !strcmp(text, "0")) return SDB_OK;
    return FAIL(SDB_INVALID, "%s, or its setting in the profile, must be true or false", variable);
}

static sdb_status choose_variants(const struct s3_profile *profile, struct s3_config *config)
{
    static const char dual_stack[] = "AWS_USE_DUALSTACK_ENDPOINT";

    TRY(sdb__s3_choose_flag("AWS_USE_FIPS_ENDPOINT", profile->fips, &config->uses_fips));
    TRY(sdb__s3_choose_flag(dual_stack, profile->dual_stack, &config->sts_uses_dual_stack));
    TRY(sdb__s3_choose_flag(dual_stack, s3_first(profile->s3_dual_stack, profile->dual_stack),
                            &config->s3_uses_dual_stack));
    return sdb__s3_choose_flag("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS",
                               profile->ignores_endpoint_urls, &config->ignores_endpoint_urls);
}

static sdb_status choose_endpoint(struct arena *arena, const sdb_s3_options *options,
                                  const struct s3_profile *profile, const char *bucket,
                                  struct s3_config *config)
{
    const char *region = s3_first(s3_variable("AWS_REGION"), s3_variable("AWS_DEFAULT_REGION"));
    const char *url = s3_first(s3_variable("AWS_ENDPOINT_URL_S3"), s3_variable("AWS_ENDPOINT_URL"));

    region = s3_first(options->region, s3_first(region, s3_first(profile->region, "us-east-1")));
    if (!sdb__s3_is_region(region))
        return FAIL(SDB_INVALID, "AWS_REGION must be at most %d letters, digits and hyphens",
                    S3_REGION_MAX);
    TRY(s3_copy_setting(arena, region, &config->region));
    url = s3_first(url, profile->s3_service_endpoint);
    url = s3_first(url, s3_first(profile->s3_endpoint, profile->endpoint));
    url = s3_first(options->endpoint, config->ignores_endpoint_urls ? NULL : url);
    /* Amazon's wildcard certificate does not cover a bucket whose name has a dot. */
    TRY(choose_addressing(options, profile, !url && consists_of(bucket, HOST_LABEL), config));
    if (url) return sdb__s3_parse_endpoint(url, &config->endpoint);
    config->is_amazon = true;
    config->endpoint = sdb__s3_amazon_endpoint(config);
    if (!config->uses_fips || partition_of(region)->has_fips) return SDB_OK;
    return FAIL(SDB_INVALID, "AWS_USE_FIPS_ENDPOINT is set, but %s has no FIPS endpoint", region);
}

sdb_status sdb__s3_choose_number(const char *name, unsigned option, const char *text, unsigned max,
                                 unsigned *value)
{
    uint64_t number = option ? option : *value;

    if ((!option && text && (!ascii_read_number(&text, &number) || *text)) || !number ||
        number > max)
        return FAIL(SDB_INVALID, "%s must be a number from 1 to %u", name, max);
    *value = (unsigned)number;
    return SDB_OK;
}

static bool is_in_domain(const char *host, const char *domain)
{
    const size_t size = strcspn(host, ":"), length = strlen(domain);

    return size >= length && !strncmp(host + size - length, domain, length) &&
           (size == length || host[size - length - 1] == '.');
}

static sdb_status choose_provider(struct s3_config *config)
{
    const char *host = config->endpoint.host, *part = s3_variable("SDB_S3_PART_MIB");
    const char *name = s3_first(s3_variable("SDB_S3_PROVIDER"),
                                is_in_domain(host, "r2.cloudflarestorage.com") ? "r2"
                                : is_in_domain(host, "storage.googleapis.com") ? "gcs"
                                                                               : "aws");

    if (!strcmp(name, "r2")) config->provider = S3_PROVIDER_R2;
    else if (!strcmp(name, "gcs")) config->provider = S3_PROVIDER_GCS;
    else if (strcmp(name, "aws") != 0)
        return FAIL(SDB_INVALID, "SDB_S3_PROVIDER must be aws, r2 or gcs");
    if (config->provider == S3_PROVIDER_R2) config->part_mib = R2_PART_MIB;
    if (!part) return SDB_OK;
    if (sdb__s3_choose_number("", 0, part, PART_MIB_MAX, &config->part_mib) == SDB_OK &&
        config->part_mib >= OBJECT_PART_MIN >> 20)
        return SDB_OK;
    return FAIL(SDB_INVALID, "SDB_S3_PART_MIB must be a number from %d to %d",
                OBJECT_PART_MIN >> 20, PART_MIB_MAX);
}

static sdb_status copy_header_setting(struct arena *arena, const char *name, const char **out_value)
{
    const char *value = s3_variable(name);

    for (size_t i = 0; value && value[i]; i++)
        if (!ascii_is_print(value[i]) || value[i] == ' ' || i == HEADER_SETTING_MAX)
            return FAIL(SDB_INVALID, "%s must be at most %d printable ASCII characters, without "
                                     "spaces", name, HEADER_SETTING_MAX);
    return s3_copy_setting(arena, value, out_value);
}

/* The store judges the values, so that it can add classes and kinds of encryption. */
static sdb_status choose_headers(struct arena *arena, struct s3_config *config)
{
    const char *pays = s3_variable("SDB_S3_REQUESTER_PAYS");

    if (pays && strcmp(pays, "0") != 0 && strcmp(pays, "1") != 0)
        return FAIL(SDB_INVALID, "SDB_S3_REQUESTER_PAYS must be 0 or 1");
    config->is_requester_pays = pays && *pays == '1';
    TRY(copy_header_setting(arena, "SDB_S3_STORAGE_CLASS", &config->storage_class));
    TRY(copy_header_setting(arena, "SDB_S3_SSE", &config->encryption));
    TRY(copy_header_setting(arena, "SDB_S3_SSE_KMS_KEY_ID", &config->kms_key_id));
    if (config->kms_key_id && !config->encryption) config->encryption = "aws:kms";
    if (config->provider != S3_PROVIDER_GCS || (!config->encryption && !config->is_requester_pays))
        return SDB_OK;
    return FAIL(SDB_INVALID, "SDB_S3_SSE and SDB_S3_REQUESTER_PAYS are not supported with GCS");
}

/* A limit on the attempts also limits throttled ones, unless those have a setting of their own. */
static sdb_status choose_retries(const sdb_s3_options *options, const struct s3_profile *profile,
                                 struct s3_config *config)
{
    const char *attempts = s3_first(s3_variable("AWS_MAX_ATTEMPTS"), profile->max_attempts);
    const char *throttle = s3_variable("SDB_S3_THROTTLE_MS");

    TRY(sdb__s3_choose_number("SDB_S3_TIMEOUT_MS", options->timeout_ms,
                              s3_variable("SDB_S3_TIMEOUT_MS"), 3600000, &config->timeout_ms));
    TRY(sdb__s3_choose_number("AWS_MAX_ATTEMPTS", options->max_attempts, attempts, 1000,
                              &config->max_attempts));
    if (!throttle && (attempts || options->max_attempts)) return SDB_OK;
    config->throttle_ms = DEFAULT_THROTTLE_MS;
    return sdb__s3_choose_number("SDB_S3_THROTTLE_MS", 0, throttle, 86400000, &config->throttle_ms);
}

static sdb_status refuse_removed_variables(void)
{
    const char *order = s3_variable("SDB_S3_CREDENTIAL_ORDER");
    const char *rules = s3_variable("SDB_S3_COMPATIBILITY");

    if (rules && sdb__removed_setting_check("compatibility", rules) != SDB_OK)
        return sdb__status_add(SDB_INVALID, "SDB_S3_COMPATIBILITY");
    return order ? sdb__removed_setting_check("SDB_S3_CREDENTIAL_ORDER", order) : SDB_OK;
}

static sdb_status choose_profile(struct arena *arena, const sdb_s3_options *options,
                                 struct s3_profile *profile, struct s3_config *config)
{
    const char *name = s3_variable("AWS_PROFILE");
    const char *older = s3_variable("AWS_DEFAULT_PROFILE");

    name = s3_first(options->profile, s3_first(name, older));
    TRY(s3_copy_setting(arena, s3_first(name, "default"), &config->source.profile));
    TRY(sdb__s3_load_profile(arena, config, profile));
    if (!name || profile->is_found || !strcmp(name, "default")) return SDB_OK;
    return FAIL(SDB_INVALID, "the AWS profile \"%.100s\" is in neither the credentials file "
                             "nor the config file", name);
}

sdb_status sdb__s3_config_load(struct arena *arena, const sdb_s3_options *options,
                               const char *bucket, struct s3_config *out_config)
{
    const char *bundle = s3_first(options->ca_bundle, s3_variable("AWS_CA_BUNDLE"));
    struct s3_profile profile = {0};

    *out_config = (struct s3_config){.timeout_ms = 10000, .max_attempts = 5};
    TRY(refuse_removed_variables());
    TRY(choose_profile(arena, options, &profile, out_config));
    TRY(choose_variants(&profile, out_config));
    TRY(choose_endpoint(arena, options, &profile, bucket, out_config));
    TRY(choose_retries(options, &profile, out_config));
    TRY(choose_provider(out_config));
    TRY(choose_headers(arena, out_config));
    TRY(sdb__s3_choose_source(arena, options, &profile, out_config));
    return s3_copy_setting(arena, s3_first(bundle, profile.ca_bundle), &out_config->ca_bundle);
}
