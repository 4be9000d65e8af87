/* SPDX-License-Identifier: Apache-2.0 */
/*
 * windows_test.h: what the C tests use of POSIX beyond sdb's platform. It is included in each.
 *
 * A case that reaches a call which Windows lacks ends as "SKIP: it needs NAME", which check.sh
 * counts as skipped.
 */
#if !defined SDB_TESTS_ENGINE_PLATFORM_WINDOWS_WINDOWS_TEST_H && defined _WIN32
#define SDB_TESTS_ENGINE_PLATFORM_WINDOWS_WINDOWS_TEST_H

__attribute__((noreturn)) void windows_test_skip(const char *call);
#define WINDOWS_LACKS(call) (windows_test_skip(call), 0)

#define fork() WINDOWS_LACKS("fork")
#define wait(...) WINDOWS_LACKS("fork")
#define setrlimit(...) WINDOWS_LACKS("setrlimit")
#define symlink(...) WINDOWS_LACKS("symbolic links")
#define readlinkat(...) WINDOWS_LACKS("/proc")
#define mkfifo(...) WINDOWS_LACKS("FIFOs")
#define pthread_kill(...) WINDOWS_LACKS("signals")
#define socketpair(...) WINDOWS_LACKS("socketpair")
#define posix_spawnp(...) WINDOWS_LACKS("posix_spawnp")
#define strptime(...) (windows_test_skip("strptime"), NULL)
#define timegm _mkgmtime
#define mincore(...) WINDOWS_LACKS("mincore")
#define syscall(...) WINDOWS_LACKS("Linux's system calls")
#define prctl(...) WINDOWS_LACKS("prctl")
#define setgroups(...) WINDOWS_LACKS("other users")
#define chown(...) WINDOWS_LACKS("other users")
#define setuid(...) WINDOWS_LACKS("other users")
#define setgid(...) WINDOWS_LACKS("other users")
#define scandir(...) WINDOWS_LACKS("scandir")
#define aligned_alloc(...) (windows_test_skip("aligned_alloc"), NULL)
#define sched_getaffinity(...) WINDOWS_LACKS("sched_setaffinity")
#define sched_setaffinity(...) WINDOWS_LACKS("sched_setaffinity")
#define sched_getcpu() WINDOWS_LACKS("sched_setaffinity")
#define CPU_ZERO windows_ignore
#define CPU_SET(number, set) windows_ignore(set, number)
#define CPU_ISSET CPU_SET
#define glob(...) WINDOWS_LACKS("glob")
#define globfree windows_ignore
typedef struct {
    size_t gl_pathc;
    char **gl_pathv;
} glob_t, cpu_set_t;
enum { SIGCONT = 18, SIGSTOP, WUNTRACED = 2, WCONTINUED = 8,
       PTHREAD_STACK_MIN = 65536, O_PATH = O_RDONLY };

#define nftw(path, ...) nftw(windows_test_leave(path), __VA_ARGS__)
const char *windows_test_leave(const char *folder); /* the current folder cannot be removed */

#define mallopt(...) 0
#define malloc_usable_size _msize
#define pthread_rwlockattr_t int
#define pthread_rwlockattr_init windows_ignore
#define pthread_rwlockattr_destroy windows_ignore
#define pthread_rwlockattr_setkind_np(attributes, kind) windows_ignore(attributes)
#define fclose windows_test_fclose
int windows_test_fclose(FILE *stream);
FILE *open_memstream(char **out_text, size_t *out_size); /* both are set by fclose */
#define fmemopen windows_test_fmemopen
FILE *windows_test_fmemopen(char *text, size_t capacity, const char *mode); /* so is `text` */
int rand_r(unsigned *state);
char *strsep(char **text, const char *separators);
char *stpncpy(char *to, const char *text, size_t size);

#define alarm(seconds) 0
#define umask(mask) (windows_ignore(NULL, mask), 0)
#define pthread_attr_setguardsize windows_ignore
#define pipe(ends) pipe2(ends, 0)
#define dup(fd) fcntl(fd, F_DUPFD_CLOEXEC, 0)
#define sleep(seconds) usleep((seconds) * 1000000)
#define unsetenv(name) setenv(name, "", 1)
#define tzset _tzset
#define getuid geteuid

typedef struct {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    unsigned count, waiting, round;
} pthread_barrier_t, sem_t;
int pthread_barrier_init(pthread_barrier_t *barrier, const void *attributes, unsigned count);
int pthread_barrier_wait(pthread_barrier_t *barrier);
#define pthread_barrier_destroy windows_ignore
enum { PTHREAD_BARRIER_SERIAL_THREAD = -1 };
#define sem_init(semaphore, is_shared, count) pthread_barrier_init(semaphore, NULL, count)
#define sem_destroy windows_ignore
int sem_wait(sem_t *semaphore);
int sem_post(sem_t *semaphore);

#endif
