/* SPDX-License-Identifier: Apache-2.0 */
/* sim_report.c: the trace, call stacks, and the report of a failure. */
#include <execinfo.h>
#include <inttypes.h>
#include <stdarg.h>
#include <xxhash.h>

#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/run.h"

enum { LINE_BYTES = 1024, SIGNAL_STACK_BYTES = 256 * 1024, CPU_SECONDS_MAX = 300 };

/* ---- the trace ---- */

void trace_bytes(const void *data, size_t size)
{
    run_result->trace_hash = XXH3_64bits_withSeed(data, size, run_result->trace_hash);
}

void trace_switch(void)
{
    run_result->switches++;
    run_result->trace_hash =
        (run_result->trace_hash ^ now_ns ^ (uint64_t)current->id << 40) * UINT64_C(0x100000001b3);
}

void sim_trace(const char *format, ...)
{
    char line[LINE_BYTES];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    trace_bytes(line, strlen(line));
    if (!run_input->prints_trace) return;
    (void)printf("%4" PRIu64 ".%09" PRIu64 " %04x %s/%s/%d: %s\n", now_ns / SIM_SECOND,
                 now_ns % SIM_SECOND, (unsigned)(run_result->trace_hash >> 48),
                 current ? current->process->name : "", current ? current->name : "",
                 current ? current->id : 0, line);
}

/* ---- call stacks ---- */

void call_stack_capture(const struct sim_thread *thread, unsigned max, struct call_stack *out)
{
    const struct program *program = thread->process->program;
    void *const *frame = thread == current ? __builtin_frame_address(0) : thread->frame;
    const char *lowest = thread->stack;

    out->count = 0;
    while (out->count < max && (const char *)frame >= lowest &&
           (const char *)(frame + 2) <= thread->stack + STACK_BYTES) {
        if ((uintptr_t)frame[1] - program->base < program->end - program->base)
            out->addresses[out->count++] = frame[1];
        lowest = (const char *)(frame + 2);
        frame = frame[0];
    }
}

void call_stack_print(const struct call_stack *stack)
{
    char numbers[FRAMES_MAX][20], *arguments[FRAMES_MAX + 4] = {"addr2line", "-fipse"};
    unsigned count = 3;
    pid_t child;

    for (unsigned i = 0; i < stack->count; i++) {
        const struct program *program = program_at(stack->addresses[i]);

        if (!program) continue;
        (void)snprintf(numbers[i], sizeof numbers[i], "%" PRIxPTR,
                       (uintptr_t)stack->addresses[i] - program->base - 1);
        arguments[2] = (char *)program->path;
        arguments[count++] = numbers[i];
    }
    if (run_input->is_silent || count == 3) return;
    (void)fflush(stdout);
    if (posix_spawnp(&child, arguments[0], NULL, NULL, arguments, environ) == 0)
        (void)waitpid(child, NULL, 0);
    else
        (void)printf("(install binutils to see call stacks)\n");
}

static void report_thread(const struct sim_thread *thread)
{
    const bool waits = thread->state == THREAD_WAITING;
    const struct sim_thread *holder =
        waits && thread->wait.holder ? thread_find(*thread->wait.holder) : NULL;
    struct call_stack stack;

    (void)printf("\nthread %s/%d of %s%s %s%s", thread->name, thread->id, thread->process->name,
                 thread->process->stopped_until_ns > now_ns ? " (stopped)" : "",
                 waits ? "waits for " : "runs", waits ? thread->wait.what : "");
    if (holder) (void)printf(", which depends on thread %s/%d", holder->name, holder->id);
    if (waits && thread->wait.deadline_ns != SIM_FOREVER) (void)printf(", with a timeout");
    (void)printf("; it holds %u locks\n", thread->held_count);
    call_stack_capture(thread, FRAMES_MAX, &stack);
    call_stack_print(&stack);
}

void report_threads(void)
{
    for (const struct sim_thread *thread = threads; thread < threads + thread_limit; thread++)
        if (thread->state == THREAD_RUNNABLE || thread->state == THREAD_WAITING)
            report_thread(thread);
}

/* ---- the end of a run ---- */

void run_end(int status)
{
    run_result->has_passed = status == 0;
    run_result->simulated_ns = now_ns;
    programs_dump_coverage();
    if (run_input->is_debugged)
        (void)printf("%s - seed %" PRIu64 ": trace %016" PRIx64 "\n", status ? "not ok" : "ok",
                     run_input->seed, run_result->trace_hash);
    (void)fflush(stdout);
    if (status && run_input->is_debugged && signal(SIGABRT, SIG_DFL) != SIG_ERR) abort();
    _exit(status);
}

static _Noreturn void end_with_failure(const char *kind)
{
    struct call_stack stack;

    (void)snprintf(run_result->failure_kind, FAILURE_BYTES, "%s", kind);
    if (current) {
        (void)printf("\nfailure at %.9f s in thread %s/%d of %s: %s\n", (double)now_ns / 1e9,
                     current->name, current->id, current->process->name, run_result->failure);
        stack.count = (unsigned)backtrace(stack.addresses, FRAMES_MAX);
        call_stack_print(&stack);
    }
    run_end(1);
}

void sim_fail(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(run_result->failure, FAILURE_BYTES, format, arguments);
    va_end(arguments);
    end_with_failure(format);
}

void sim_fail_invariant(const char *file, int line, const char *condition)
{
    (void)snprintf(run_result->failure, FAILURE_BYTES, "%s:%d: assertion failed: %s", file, line,
                   condition);
    end_with_failure(run_result->failure);
}

/* NOLINTBEGIN(bugprone-signal-handler,cert-sig30-c): the process ends here in any case */
static void on_signal(int number)
{
    if (number == SIGXCPU) sim_fail("the run has used %d s of processor time", CPU_SECONDS_MAX);
    sim_fail("crash: %s", strsignal(number));
}
/* NOLINTEND(bugprone-signal-handler,cert-sig30-c) */

void report_catch_crashes(void)
{
    static char stack[SIGNAL_STACK_BYTES];
    static const int signals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGXCPU};
    const struct sigaction action = {.sa_handler = on_signal,
                                     .sa_flags = (int)(SA_ONSTACK | SA_RESETHAND)};

    (void)sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
        (void)sigaction(signals[i], &action, NULL);
    (void)setrlimit(RLIMIT_CPU, &(struct rlimit){CPU_SECONDS_MAX, 2 * (rlim_t)CPU_SECONDS_MAX});
}
