/* SPDX-License-Identifier: Apache-2.0 */
/* serve_missing.c: the server's commands in a build without libsdb-server. */
#include "tools/commands/cluster/members/cluster_tool.h"
#include "tools/commands/cluster/members/shard_tool.h"
#include "tools/commands/messaging/events/events_tool.h"
#include "tools/commands/cluster/locks/lock_tool.h"
#include "tools/commands/objects/objects_tool.h"
#include "tools/commands/messaging/queue/queue_tool.h"
#include "tools/commands/replication/replica/replica_tool.h"
#include "tools/commands/messaging/notify/notify_tool.h"
#include "tools/commands/messaging/saga/saga_tool.h"
#include "tools/commands/messaging/scheduler/jobs_tool.h"
#include "tools/commands/web/search/search_tool.h"
#include "tools/commands/server/serve_tool.h"
#include "tools/commands/messaging/topic/topic_tool.h"

static int fail_without_server(struct tool *tool, const struct args *args)
{
    (void)args;
    return tool_fail(tool, "this sdb was built without the server, which needs OpenSSL and zlib; "
                           "install libssl-dev and zlib1g-dev, and build it again");
}

int cmd_serve(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_events(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_events_project(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_jobs(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_lock(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_objects(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_queue(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_notify(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_search(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_saga(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_topic(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_replica_status(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_replica_promote(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_replica_remove(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_token_create(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_token_list(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_s3_env(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_token_revoke(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_cluster_status(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_cluster_remove(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_cluster_transfer(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_cluster_sharding(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int cmd_cluster_demo(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int remote_shell_open(struct tool *tool, const struct args *args)
{
    return fail_without_server(tool, args);
}

int remote_shell_close(struct tool *tool, int status)
{
    (void)tool;
    return status;
}
