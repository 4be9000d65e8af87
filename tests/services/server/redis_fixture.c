/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/services/server/redis_fixture.h"

#include <poll.h>
#include <sys/socket.h>

#include "services/core/server_parts.h"

int redis_open(void)
{
    const char *port = strrchr(sdb_server_address(served.server, "resp"), ':') + 1;

    return client_connect_to((uint16_t)strtoul(port, NULL, 10));
}

void redis_call(int fd, const char *commands, const char *replies)
{
    char text[256] = "";

    if (*commands) ck_assert_int_gt(send(fd, commands, strlen(commands), MSG_NOSIGNAL), 0);
    while (strlen(text) < strlen(replies))
        ck_assert_int_gt(recv(fd, text + strlen(text), strlen(replies) - strlen(text), 0), 0);
    ck_assert_str_eq(text, replies);
}

void redis_submit(int fd, const char *commands)
{
    const struct metric *writes = &served.server->parts->batcher.writes;
    const int64_t before = (int64_t)writes->value;

    redis_call(fd, commands, "");
    WAIT_UNTIL((int64_t)writes->value > before);
}

bool has_reply(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) > 0;
}
