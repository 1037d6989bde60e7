/* All of `--unpack`, confined, in a tmpfs of its own: names, links, whiteouts and mounts. It unpacks or refuses, and
 * the tar that it keeps is what came. It cannot undo its confinement, so each input runs in a child, whose coverage
 * counters are copied back. Needs root. */
#define _GNU_SOURCE
#include "target.h"
#include "trees/trees.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define FOLDER "unpack-tmpfs"
#define AT(name) FOLDER "/" name
#define COUNT(list) (sizeof list / sizeof *list)

extern uint8_t counters[], counters_end[]; /* of libFuzzer; the Makefile names them */
static volatile struct { bool has_ended; uint8_t counters[]; } *shared;
static size_t shared_size;
static int input, output;
static bool is_program;             /* not the fuzzer, and not the program's own child */

__attribute__((no_sanitize("coverage", "address", "undefined")))
static void copy_counters(volatile uint8_t *to, const volatile uint8_t *from) {
    for (ptrdiff_t i = 0; i < counters_end - counters; i++) if (from[i] != 0) to[i] = from[i];
}

/* The Makefile puts this in the place of _exit(). A sanitizer ends the child without it. */
void end_child(int status) {
    copy_counters(shared->counters, counters);
    if (is_program) shared->has_ended = true;
    for (;;) syscall(SYS_exit_group, status);
}

/* Each fork copies the page tables of all memory that waits in quarantine. */
const char *__asan_default_options(void) { return "quarantine_size_mb=4:detect_leaks=0"; }

static void become_other(void) { is_program = false; }

static int run(int (*program)(int, char **), char **argv) {
    int argc = 0, status;
    while (argv[argc] != NULL) argc++;
    assert(ftruncate(output, 0) == 0 && lseek(output, 0, SEEK_SET) == 0);
    memset((void *)shared, 0, shared_size);
    pid_t child = fork();
    if (child == 0) {
        dup2(input, 0);
        dup2(output, 1);
        stderr = stdout;            /* refusals; sanitizers write to the descriptor */
        is_program = true;
        pthread_atfork(NULL, NULL, become_other);
        end_child(program(argc, argv));
    }
    assert(TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) == child); /* libFuzzer has an alarm */
    while (TEMP_FAILURE_RETRY(wait(NULL)) > 0) continue; /* the remover of parts.c outlives a refusal */
    assert(shared->has_ended && WIFEXITED(status) && WEXITSTATUS(status) <= 1);
    copy_counters(counters, shared->counters);
    return WEXITSTATUS(status);
}

static void check_kept(const uint8_t *data, size_t size) {
    int whole = open(AT("whole"), O_RDONLY);
    assert((whole >= 0) != (access(AT("parts"), F_OK) == 0));
    if (whole < 0) assert(run(join_main, (char *[]){ "", "", AT("root"), AT("parts"), NULL }) == 0);
    uint8_t *kept = malloc(size + 1);
    assert(pread(whole < 0 ? output : whole, kept, size + 1, 0) == (ssize_t)size && memcmp(kept, data, size) == 0);
    free(kept);
    if (whole >= 0) close(whole);
}

int LLVMFuzzerInitialize(void) {
    shared_size = sizeof *shared + (size_t)(counters_end - counters);
    shared = mmap(NULL, shared_size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    input = memfd_create("input", 0);
    output = memfd_create("output", 0);
    mkdir(FOLDER, 0700);
    assert(unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
    assert(mount("none", FOLDER, "tmpfs", MS_NODEV, "size=16m") == 0 && prctl(PR_SET_CHILD_SUBREAPER, 1) == 0);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
#define MOUNTS "volume", AT("volume"), "w", "read-only", AT("read-only"), "", "etc/hosts", AT("hosts"), "w"
#define IDS "0:100000:1000,1000:1000:1"
    static char *ways[][22] = {
        { "", "", AT("root"), "w", "", "layer", "", "", "", AT("parts"), AT("whole"), "0" },
        { "", "", AT("root"), "w", "", "layer-of-files", "", "", "", AT("parts"), AT("whole"), "6" },
        { "", "", AT("root"), "w", "", "layer-in-place", "", "", "", "", "", "0" },
        { "", "", AT("root"), "w", "base", "files", "5:6", "", "", "", "", "0" },
        { "", "", AT("root"), "mw", "", "files-of-same-kind", "", IDS, IDS, "", "", "0", MOUNTS },
    };
    static const char *const FOLDERS[] = { AT("root"), AT("volume"), AT("read-only") };
    char **argv = ways[choice_of(data, size) % COUNT(ways)];
    assert(ftruncate(input, 0) == 0 && pwrite(input, data, size, 0) == (ssize_t)size && lseek(input, 0, SEEK_SET) == 0);
    for (size_t i = 0; i < COUNT(FOLDERS); i++) assert(mkdir(FOLDERS[i], 0755) == 0);
    assert(mknod(AT("hosts"), S_IFREG | 0644, 0) == 0);
    if (run(unpack_main, argv) == 0 && *argv[9] != 0) check_kept(data, size);
    assert(rmdir(AT("read-only")) == 0 && unlink(AT("hosts")) == 0);
    static const char *const MADE[] = { AT("root"), AT("volume"), AT("parts"), AT("whole") };
    for (size_t i = 0; i < COUNT(MADE); i++) remove_tree(AT_FDCWD, MADE[i]);
    return 0;
}
