/* SPDX-License-Identifier: Apache-2.0 */
/* resp_info.c: INFO, ROLE and TIME. Every node that accepts writes is a master. */
#include <stdio.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "engine/text/text_writer.h"
#include "services/core/leadership.h"
#include "services/protocols/resp/resp_store.h"

typedef sdb_status section_fn(struct resp_call *call, struct text_writer *out);

struct resp_stats sdb__resp_stats(const struct resp_service *service)
{
    if (service->origin) return service->stats;
    return (struct resp_stats){
        .uptime_ns = sdb__loop_now_ns(service->server->loop) - service->started_ns,
        .clients = (uint64_t)service->connection_count.value,
        .max_clients = service->server->max_connections,
        .blocked_clients = (uint64_t)service->blocked_count.value,
        .total_connections = service->last_id,
        .total_commands = (uint64_t)service->command_count.value,
        .evicted_keys = (uint64_t)service->evicted_count.value,
        .channels = service->channels.count,
        .patterns = service->patterns.count,
        .used_bytes = service->stats.used_bytes,
        .has_used_bytes = service->stats.has_used_bytes};
}

static void write_fact(struct text_writer *out, const char *name, uint64_t value)
{
    sdb__write_format(out, "%s:%llu\r\n", name, (unsigned long long)value);
}

static void write_size(struct text_writer *out, const char *name, uint64_t bytes)
{
    write_fact(out, name, bytes);
    sdb__write_format(out, "%s_human:%llu.%02uM\r\n", name, (unsigned long long)(bytes >> 20),
                       (unsigned)((bytes & 0xfffff) * 100 >> 20));
}

static sdb_status write_server(struct resp_call *call, struct text_writer *out)
{
    const uint64_t seconds = sdb__resp_stats(call->service).uptime_ns / NET_SECOND;

    sdb__write_format(out, "redis_version:%s\r\nsdb_version:%s\r\nredis_mode:standalone\r\n",
                       RESP_REDIS_VERSION, PACKAGE_VERSION);
    write_fact(out, "arch_bits", 64);
    write_fact(out, "process_id", (uint64_t)getpid());
    write_fact(out, "uptime_in_seconds", seconds);
    write_fact(out, "uptime_in_days", seconds / 86400);
    return SDB_OK;
}

bool sdb__resp_is_master(const sdb_server *server)
{
    return sdb__server_is_leader(server) || sdb__server_forwards(server);
}

static sdb_status write_replication(struct resp_call *call, struct text_writer *out)
{
    sdb__write_format(out, "role:%s\r\nconnected_slaves:0\r\n",
                      sdb__resp_is_master(call->service->server) ? "master" : "slave");
    return SDB_OK;
}

static sdb_status write_clients(struct resp_call *call, struct text_writer *out)
{
    const struct resp_stats stats = sdb__resp_stats(call->service);

    write_fact(out, "connected_clients", stats.clients);
    write_fact(out, "maxclients", stats.max_clients);
    write_fact(out, "blocked_clients", stats.blocked_clients);
    return SDB_OK;
}

/* Gives 0 without /proc. */
static uint64_t resident_bytes(void)
{
    FILE *file = fopen("/proc/self/statm", "re");
    char line[128] = "";
    const char *pages;
    int64_t count = 0;

    if (!file) return 0;
    pages = fgets(line, sizeof line, file) ? strchr(line, ' ') : NULL;
    (void)fclose(file);
    if (!pages || !sdb__resp_parse_integer((sdb_slice){pages + 1, strcspn(pages + 1, " ")}, &count))
        return 0;
    return (uint64_t)count * (uint64_t)sysconf(_SC_PAGESIZE);
}

static sdb_status write_memory(struct resp_call *call, struct text_writer *out)
{
    const uint64_t resident = resident_bytes();
    const struct resp_stats stats = sdb__resp_stats(call->service);
    struct rusage usage = {0};
    struct resp_config config;

    TRY(sdb__resp_read_config(call, &config));
    (void)getrusage(RUSAGE_SELF, &usage);
    write_size(out, "used_memory", stats.has_used_bytes ? stats.used_bytes : resident);
    write_size(out, "used_memory_rss", resident);
    write_size(out, "used_memory_peak", (uint64_t)usage.ru_maxrss * 1024);
    write_size(out, "maxmemory", config.max_bytes);
    sdb__write_format(out, "maxmemory_policy:%s\r\n", resp_policy_name(config.policy));
    return SDB_OK;
}

static sdb_status write_stats(struct resp_call *call, struct text_writer *out)
{
    const struct resp_stats stats = sdb__resp_stats(call->service);

    write_fact(out, "total_connections_received", stats.total_connections);
    write_fact(out, "total_commands_processed", stats.total_commands);
    write_fact(out, "evicted_keys", stats.evicted_keys);
    write_fact(out, "pubsub_channels", stats.channels);
    write_fact(out, "pubsub_patterns", stats.patterns);
    return SDB_OK;
}

static sdb_status write_databases(struct resp_call *call, struct text_writer *out)
{
    for (int number = 0; number < RESP_DATABASES; number++) {
        struct resp_key_counts counts;

        sdb__resp_use_database(call, number);
        if (sdb__keyspace_check_local(call->service->server, call->space) != SDB_OK) continue;
        TRY(sdb__resp_count_keys(call, &counts));
        if (counts.keys)
            sdb__write_format(out, "db%d:keys=%llu,expires=%llu,avg_ttl=0\r\n", number,
                              (unsigned long long)counts.keys, (unsigned long long)counts.expiring);
    }
    return SDB_OK;
}

static sdb_status write_keyspace(struct resp_call *call, struct text_writer *out)
{
    const struct resp_selection selection = resp_selection_of(call);
    const sdb_status status =
        call->connection->credential.is_scoped ? SDB_OK : write_databases(call, out);

    sdb__resp_restore_selection(call, &selection);
    return status;
}

static bool wants_section(const struct resp_call *call, const char *name)
{
    for (size_t i = 1; i < call->count; i++)
        if (resp_arg_is(call, i, name) || resp_arg_is(call, i, "default") ||
            resp_arg_is(call, i, "all") || resp_arg_is(call, i, "everything"))
            return true;
    return call->count == 1;
}

static sdb_status run_info(struct resp_call *call)
{
    static const struct {
        const char *name, *text;
        section_fn *write;
    } sections[] = {{"server", "Server\r\n", write_server},
                    {"clients", "Clients\r\n", write_clients},
                    {"memory", "Memory\r\n", write_memory},
                    {"persistence", "Persistence\r\nloading:0\r\naof_enabled:1\r\n", NULL},
                    {"stats", "Stats\r\n", write_stats},
                    {"replication", "Replication\r\n", write_replication},
                    {"cluster", "Cluster\r\ncluster_enabled:0\r\n", NULL},
                    {"keyspace", "Keyspace\r\n", write_keyspace}};
    struct text_writer out = {.allocator = call->service->server->allocator};
    sdb_status status = SDB_OK;

    for (size_t i = 0; i < sizeof sections / sizeof *sections && status == SDB_OK; i++) {
        if (!wants_section(call, sections[i].name)) continue;
        sdb__write_format(&out, "%s# %s", out.buffer.size ? "\r\n" : "", sections[i].text);
        if (sections[i].write) status = sections[i].write(call, &out);
    }
    if (status == SDB_OK && out.failed)
        status = FAIL(SDB_NOMEM, "out of memory for a reply");
    if (status == SDB_OK)
        status = sdb__reply_verbatim(call->reply, (sdb_slice){out.buffer.data, out.buffer.size});
    writer_done(&out);
    return status;
}

static sdb_status run_role(struct resp_call *call)
{
    /* A replica's reply would name its primary's Redis port, which it does not know. */
    if (!sdb__resp_is_master(call->service->server)) {
        (void)sdb__server_refuse_write(call->service->server);
        return sdb__reply_error(call->reply, "READONLY %s", sdb_errmsg());
    }
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, 3));
    TRY(sdb__reply_text(call->reply, "master"));
    TRY(sdb__reply_integer(call->reply, 0));
    return sdb__reply_begin(call->reply, RESP_ARRAY, 0);
}

static sdb_status run_time(struct resp_call *call)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_REALTIME, &now);
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, 2));
    TRY(sdb__reply_decimal(call->reply, (uint64_t)now.tv_sec));
    return sdb__reply_decimal(call->reply, (uint64_t)now.tv_nsec / 1000);
}

const struct resp_command sdb__resp_info_commands[] = {
    {"info", run_info, -1, RESP_INSPECTS, 0, 0, 0, 0},
    {"role", run_role, 1, 0, 0, 0, 0, 0},
    {"time", run_time, 1, 0, 0, 0, 0, 0},
    {0}};
