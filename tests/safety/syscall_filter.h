/* SPDX-License-Identifier: Apache-2.0 */
/* syscall_filter.h: seccomp filters, as in a sandbox. New threads and children inherit them. */
#ifndef SDB_TESTS_SAFETY_SYSCALL_FILTER_H
#define SDB_TESTS_SAFETY_SYSCALL_FILTER_H

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

/* Gives each call in a list that ends with -1 this action. False if the system has no filters. */
static inline bool filter_calls(const int *calls, unsigned action)
{
    for (; *calls >= 0; calls++) {
        struct sock_filter rules[] = {
            BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
            BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (unsigned)*calls, 0, 1),
            BPF_STMT(BPF_RET | BPF_K, action), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};

        if (prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) != 0 ||
            prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){4, rules}) != 0)
            return false;
    }
    return true;
}

static inline bool kill_at_io_uring(void)
{
    return filter_calls(
        (const int[]){__NR_io_uring_setup, __NR_io_uring_enter, __NR_io_uring_register, -1},
        SECCOMP_RET_KILL_PROCESS);
}

#endif
