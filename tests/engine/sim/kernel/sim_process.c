/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_process.c: processes.
 *
 * The engine and the workload are one shared object, which is loaded once for each process that can
 * exist at a time. A process thus has its own global variables. They are reset for the next process
 * that uses the copy.
 */
#include <link.h>

#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/descriptors.h"
#include "tests/engine/sim/kernel/site_table.h"

enum { FIRST_PID = 100, FAULT_FRAMES = 7 };

static struct program programs[SIM_PROCESSES_MAX];
static struct sim_process *processes[SIM_PROCESSES_MAX];
static pid_t next_pid = FIRST_PID;

/* ---- loading ---- */

static char *at(uintptr_t address)
{
    return (char *)address; /* NOLINT(performance-no-int-to-ptr): the loader gives numbers */
}

static int describe_program(struct dl_phdr_info *info, size_t size, void *context)
{
    struct program *program = context;
    uintptr_t data = 0, read_only_end = 0;

    (void)size;
    if (strcmp(info->dlpi_name, program->path) != 0) return 0;
    program->base = info->dlpi_addr;
    for (unsigned i = 0; i < info->dlpi_phnum; i++) {
        const ElfW(Phdr) *header = &info->dlpi_phdr[i];
        const uintptr_t start = info->dlpi_addr + header->p_vaddr;

        if (header->p_type == PT_LOAD) program->end = start + header->p_memsz;
        if (header->p_type == PT_LOAD && (header->p_flags & PF_W) && !data) data = start;
        if (header->p_type == PT_GNU_RELRO) read_only_end = start + header->p_memsz;
        if (header->p_type != PT_TLS) continue;
        program->tls_image = at(start);
        program->tls_image_size = header->p_filesz;
        program->tls_size = header->p_memsz;
    }
    if (data < read_only_end) data = read_only_end;
    program->data = at(data);
    program->data_size = program->end - data;
    return 1;
}

void programs_load(const char *folder)
{
    for (unsigned i = 0; i < SIM_PROCESSES_MAX; i++) {
        struct program *program = &programs[i];
        char *path;

        if (asprintf(&path, "%s/program%u.so", folder, i) < 0) abort();
        program->path = path;
        program->handle = dlopen(path, RTLD_NOW | RTLD_LOCAL);
        if (!program->handle || !dl_iterate_phdr(describe_program, program)) {
            (void)fprintf(stderr, "cannot load the simulated program: %s\n", dlerror());
            exit(2);
        }
        program->initial_data = malloc(program->data_size);
        if (!program->initial_data) abort();
        memcpy(program->initial_data, program->data, program->data_size);
    }
}

const struct program *program_at(const void *address)
{
    for (const struct program *p = programs; p < programs + SIM_PROCESSES_MAX; p++)
        if ((uintptr_t)address >= p->base && (uintptr_t)address < p->end) return p;
    return NULL;
}

static void dump_coverage(const struct program *program)
{
    void (*dump)(void);

    *(void **)&dump = dlsym(program->handle, "sim_dump_coverage");
    if (dump && program->is_dirty) dump();
}

void programs_dump_coverage(void)
{
    for (unsigned i = 0; i < SIM_PROCESSES_MAX; i++) dump_coverage(&programs[i]);
}

/* ---- starting and ending ---- */

static unsigned take_slot(void)
{
    for (unsigned slot = 0; slot < SIM_PROCESSES_MAX; slot++) {
        struct program *program = &programs[slot];

        if (program->is_used) continue;
        dump_coverage(program);
        if (program->is_dirty) memcpy(program->data, program->initial_data, program->data_size);
        program->is_used = program->is_dirty = true;
        return slot;
    }
    sim_fail("there are more than %d processes", SIM_PROCESSES_MAX);
}

struct sim_process *sim_process_start(const char *name, unsigned machine, void *(*body)(void *),
                                      void *argument)
{
    struct sim_process *process = sim_allocate(sizeof *process);
    const struct program *caller;
    void *address;

    (void)snprintf(process->name, sizeof process->name, "%s", name);
    process->pid = next_pid++;
    process->machine = machine;
    process->slot = take_slot();
    process->program = &programs[process->slot];
    process->is_alive = true;
    process->next_mapping = PROCESS_BASE(process->slot) + 2 * HEAP_BYTES;
    processes[process->slot] = process;
    heap_create(process);

    /* The same function, in the new process's copy of the program. */
    memcpy(&address, &body, sizeof address);
    caller = program_at(address);
    address = at((uintptr_t)address - caller->base + process->program->base);
    memcpy(&body, &address, sizeof address);
    thread_create(process, "main", body, argument)->is_main = true;
    sim_trace("start %s as process %d", name, process->pid);
    return process;
}

void process_start_first(void)
{
    void *(*body)(void *);

    *(void **)&body = dlsym(programs[0].handle, "sim_workload_main");
    (void)sim_process_start("supervisor", 0, body, NULL);
}

void process_end(struct sim_process *process)
{
    if (process->pid == FIRST_PID) run_end(0);
    sim_trace("%s ends", process->name);
    process->is_alive = false;
    for (struct sim_thread *thread = threads; thread < threads + thread_limit; thread++)
        if (thread->process == process) thread->state = THREAD_FREE;
    mappings_remove_all(process);
    descriptors_close_all(process);
    heap_destroy(process);
    process->program->is_used = false;
    processes[process->slot] = NULL;
    sim_signal(process);
}

void sim_process_kill(struct sim_process *process)
{
    if (process->is_alive) process_end(process);
    if (process == current->process) schedule();
}

void processes_kill_on(unsigned machine)
{
    for (unsigned slot = 0; slot < SIM_PROCESSES_MAX; slot++)
        if (processes[slot] && processes[slot]->machine == machine) process_end(processes[slot]);
}

struct sim_process *sim_process_self(void)
{
    return current->process;
}

unsigned sim_machine_self(void)
{
    return current->process->machine;
}

bool sim_process_is_alive(const struct sim_process *process)
{
    return process && process->is_alive;
}

void sim_process_stop(struct sim_process *process, uint64_t ns)
{
    process->stopped_until_ns = deadline_after(ns);
}

/* ---- faults ---- */

void sim_process_set_faults(struct sim_process *process, struct sim_fault_rates rates)
{
    process->faults = rates;
}

/* A call stack fails less often the more it is visited, so that rare ones get their share. */
bool is_fault_due(unsigned rate, const char *counter)
{
    static struct site_table stacks;
    struct call_stack stack;
    uint64_t hash = 1;

    if (!rate) return false;
    call_stack_capture(current, FAULT_FRAMES, &stack);
    for (unsigned i = 0; i < stack.count; i++)
        hash = (hash + (uintptr_t)stack.addresses[i] - current->process->program->base) *
               UINT64_C(0x9e3779b97f4a7c15);
    if (!sim_one_in((uint64_t)rate * (1 + site_find(&stacks, hash)->visits++ / 2))) return false;
    sim_count(counter);
    sim_trace("fault: %s", counter);
    return true;
}
