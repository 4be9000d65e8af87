/* SPDX-License-Identifier: Apache-2.0 */
/* script_absent.c: the commands for scripts in a build without Lua. */
#include "services/protocols/resp/resp.h"

static sdb_status refuse_script(struct resp_call *call)
{
    return sdb__reply_error(call->reply, "ERR this build of sdb has no scripts, because it was "
                                         "configured without Lua 5.1");
}

void sdb__resp_free_scripts(struct resp_service *service)
{
    (void)service;
}

const struct resp_command sdb__resp_script_commands[] = {
    {"eval", refuse_script, -3, 0, 0, 0, 0, 0},
    {"eval_ro", refuse_script, -3, 0, 0, 0, 0, 0},
    {"evalsha", refuse_script, -3, 0, 0, 0, 0, 0},
    {"evalsha_ro", refuse_script, -3, 0, 0, 0, 0, 0},
    {"script", refuse_script, -2, 0, 0, 0, 0, 0},
    {0}};
