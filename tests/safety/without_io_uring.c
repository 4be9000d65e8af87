/* SPDX-License-Identifier: Apache-2.0 */
/* without_io_uring.c: runs a command that is killed if it calls io_uring. Status 77: it cannot. */
#include <unistd.h>

#include "tests/safety/syscall_filter.h"

int main(int argc, char **argv)
{
    if (argc < 2 || !kill_at_io_uring()) return 77;
    (void)execvp(argv[1], argv + 1);
    return 127;
}
