/* `shoal-monitor --unpack-file TOOL FREE RATIO --unpack …`: unpacks the file of descriptor 3 while it is written.
 *   TOOL         the program whose option -dc decompresses it; empty: it is a plain tar
 *   FREE, RATIO  the tar may have FREE bytes, or RATIO times those of the file so far
 * Each line of standard input is the file's new length, and the input's end is the file's. The position in the file is
 * printed now and then, a line each, before the report of --unpack.
 * Three processes work at once, joined by pipes: the follower of the file, the tool and the unpacker. */
#define _GNU_SOURCE
#include "trees.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/wait.h>
#include <unistd.h>

#define FILE_FD 3
#define PROGRESS_BYTES (2 * 1024 * 1024)
#define NOBODY 65534

/* As fork(). The child gets the writing end of a new pipe, which becomes the parent's standard input. */
static pid_t fork_writer(int *output) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) die("pipe");
    fcntl(ends[1], F_SETPIPE_SZ, PIPE_BYTES);
    pid_t child = fork();
    if (child < 0) die("fork");
    if (child == 0) prctl(PR_SET_PDEATHSIG, SIGKILL);
    else if (dup2(ends[0], 0) < 0) die("dup2");
    close(ends[0]);
    if (child == 0) *output = ends[1];
    else close(ends[1]);
    return child;
}

__attribute__((noreturn)) static void follow(int output, volatile long long *tar_max, long long ratio, bool is_kept) {
    off_t at = 0, told = 0;
    for (long long length; scanf("%lld", &length) == 1;) {
        long long allowed = ratio > 0 && length > LLONG_MAX / ratio ? LLONG_MAX : length * ratio;
        if (allowed > *tar_max) *tar_max = allowed;
        while (at < length) {
            ssize_t n = sendfile(output, FILE_FD, &at, length - at < PIPE_BYTES ? (size_t)(length - at) : PIPE_BYTES);
            if (n < 0 && errno == EINTR) continue;
            if (n <= 0) _exit(1);
            if (at - told < PROGRESS_BYTES) continue;
            /* Less is left for the flush before the image exists. */
            if (is_kept) sync_file_range(FILE_FD, told, at - told, SYNC_FILE_RANGE_WRITE);
            dprintf(1, "%lld\n", (long long)(told = at));
        }
    }
    _exit(0);
}

/* The tool reads what strangers wrote, and needs nothing but its two pipes. */
__attribute__((noreturn)) static void run_tool(const char *tool, int output) {
    if (dup2(output, 1) < 0) die("dup2");
    /* These fail without root, and in a user namespace that lacks the id. */
    bool is_nobody = setgroups(0, NULL) == 0 && setgid(NOBODY) == 0 && setuid(NOBODY) == 0;
    if (!is_nobody && errno != EPERM && errno != EINVAL) die("setuid");
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) die("no_new_privs");
    /* zstd refuses windows above 128 MiB unless it is told otherwise. dockerd reads up to 512 MiB. */
    const char *name = strrchr(tool, '/');
    bool is_zstd = strcmp(name == NULL ? tool : name + 1, "zstd") == 0;
    execl(tool, tool, "-dc", is_zstd ? "--long=29" : NULL, (char *)NULL);
    die(tool);
}

static bool succeeds(pid_t child) {
    int status;
    return waitpid(child, &status, 0) == child && status == 0;
}

int unpack_file_main(int argc, char **argv) {
    if (argc < 6) return 2;
    const char *tool = argv[2];
    long long *tar_max = mmap(NULL, sizeof *tar_max, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (tar_max == MAP_FAILED) die("mmap");
    *tar_max = atoll(argv[3]);
    int output = -1;
    pid_t follower = fork_writer(&output);
    if (follower == 0) follow(output, tar_max, atoll(argv[4]), *tool != 0);
    close(FILE_FD);
    pid_t decompressor = *tool == 0 ? -1 : fork_writer(&output);
    if (decompressor == 0) run_tool(tool, output);
    limit_input(tar_max);
    int failed = unpack_main(argc - 4, argv + 4);
    if (decompressor > 0 && !succeeds(decompressor)) refuse("malformed", "%s failed", tool);
    if (!succeeds(follower)) refuse("malformed", "the file was not read to its end");
    return failed;
}
