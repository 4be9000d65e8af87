/* SPDX-License-Identifier: Apache-2.0 */
/*
 * slow_owner.c: preloaded into an owner by guest_waits.py, to delay each frame that it sends to a
 * guest: by 3 ms while the file "slow" exists, and for as long as "silent" does. A channel calls
 * sched_getcpu just before it publishes a frame.
 */
#include <sched.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

__attribute__((visibility("default"))) int sched_getcpu(void)
{
    char name[16] = "";

    (void)prctl(PR_GET_NAME, name);
    if (strcmp(name, "sdb-guest") != 0) return 0;
    if (access("slow", F_OK) == 0) (void)usleep(3000);
    while (access("silent", F_OK) == 0) (void)usleep(1000);
    return 0;
}
