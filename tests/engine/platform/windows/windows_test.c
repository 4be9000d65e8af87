/* SPDX-License-Identifier: Apache-2.0 */
/* windows_test.c: see windows_test.h. */
#include <check.h>

#include "engine/platform/os.h"

void windows_test_skip(const char *call)
{
    ck_abort_msg("SKIP: it needs %s", call);
    abort();
}

const char *windows_test_leave(const char *folder)
{
    char current[PATH_MAX], named[PATH_MAX];

    while (os_is_absolute(folder) && realpath(folder, named) && realpath(".", current) &&
           strncmp(current, named, strlen(named)) == 0)
        ck_assert_int_eq(chdir(".."), 0);
    return folder;
}

int pthread_barrier_init(pthread_barrier_t *barrier, const void *attributes, unsigned count)
{
    (void)attributes;
    *barrier = (pthread_barrier_t){.count = count};
    return 0;
}

int pthread_barrier_wait(pthread_barrier_t *barrier)
{
    (void)pthread_mutex_lock(&barrier->mutex);
    const unsigned round = barrier->round;
    const bool is_last = ++barrier->waiting == barrier->count;

    if (is_last) {
        barrier->waiting = 0;
        barrier->round++;
        (void)pthread_cond_broadcast(&barrier->changed);
    }
    while (round == barrier->round) (void)pthread_cond_wait(&barrier->changed, &barrier->mutex);
    (void)pthread_mutex_unlock(&barrier->mutex);
    return is_last ? PTHREAD_BARRIER_SERIAL_THREAD : 0;
}

int sem_wait(sem_t *semaphore)
{
    (void)pthread_mutex_lock(&semaphore->mutex);
    while (!semaphore->count) (void)pthread_cond_wait(&semaphore->changed, &semaphore->mutex);
    semaphore->count--;
    return pthread_mutex_unlock(&semaphore->mutex);
}

int sem_post(sem_t *semaphore)
{
    (void)pthread_mutex_lock(&semaphore->mutex);
    semaphore->count++;
    (void)pthread_cond_signal(&semaphore->changed);
    return pthread_mutex_unlock(&semaphore->mutex);
}

static _Thread_local struct memory_stream {
    FILE *file;
    char **text;
    size_t *size;
    char *buffer; /* for fmemopen, in their place */
    size_t capacity;
} memory_streams[8];

static struct memory_stream *find_memory_stream(const FILE *file)
{
    for (size_t i = 0; i < sizeof memory_streams / sizeof *memory_streams; i++)
        if (memory_streams[i].file == file) return &memory_streams[i];
    return NULL;
}

FILE *open_memstream(char **out_text, size_t *out_size)
{
    struct memory_stream *stream = find_memory_stream(NULL);

    *stream = (struct memory_stream){.file = tmpfile(), .text = out_text, .size = out_size};
    return stream->file;
}

#undef fmemopen
FILE *windows_test_fmemopen(char *text, size_t capacity, const char *mode)
{
    struct memory_stream *stream = find_memory_stream(NULL);

    if (*mode == 'r') return fmemopen(text, capacity, mode);
    *stream = (struct memory_stream){.file = tmpfile(), .buffer = text, .capacity = capacity};
    return stream->file;
}

#undef fclose
int windows_test_fclose(FILE *stream)
{
    struct memory_stream *memory = find_memory_stream(stream);

    if (memory && memory->buffer) {
        ck_assert_int_eq(fseek(stream, 0, SEEK_SET), 0);
        memory->buffer[fread(memory->buffer, 1, memory->capacity - 1, stream)] = '\0';
    } else if (memory) {
        *memory->size = (size_t)ftell(stream);
        *memory->text = calloc(1, *memory->size + 1);
        ck_assert_int_eq(fseek(stream, 0, SEEK_SET), 0);
        ck_assert_uint_eq(fread(*memory->text, 1, *memory->size, stream), *memory->size);
    }
    if (memory) memory->file = NULL;
    return fclose(stream);
}

int rand_r(unsigned *state)
{
    *state = *state * 747796405u + 2891336453u;
    return (int)((*state ^ *state >> 15) * 2246822519u >> 1);
}

char *strsep(char **text, const char *separators)
{
    char *first = *text;

    if (first && (*text = strpbrk(first, separators))) *(*text)++ = '\0';
    return first;
}

char *stpncpy(char *to, const char *text, size_t size)
{
    return strncpy(to, text, size) + strnlen(text, size);
}
