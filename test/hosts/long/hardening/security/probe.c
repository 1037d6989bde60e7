/*
 * Looks at a container from inside, and prints what it finds as lines "TOPIC KEY VALUE".
 * security.test.ts compiles and runs it, and generates calls.h.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static const struct { const char *name; long number; } calls[] = {
#include "calls.h"
};

/* Each in a child of its own, for some never return; with arguments that no call can use. */
static void probe_calls(void) {
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        int out[2];
        if (pipe(out) != 0) exit(1);
        fflush(stdout);
        pid_t pid = fork();
        if (pid == 0) {
            struct rlimit none = { 0, 0 };
            setrlimit(RLIMIT_CORE, &none);
            close(out[0]);
            alarm(1);
            errno = 0;
            long result = syscall(calls[i].number, -1, -1, -1, -1, -1, -1);
            dprintf(out[1], "%s", result == -1 ? strerrorname_np(errno) : "ok");
            _exit(0);
        }
        close(out[1]);
        char text[64] = "";
        ssize_t n = read(out[0], text, sizeof text - 1);
        close(out[0]);
        int status = 0;
        waitpid(pid, &status, 0);
        printf("call %s %s\n", calls[i].name, n > 0 ? text : WIFSIGNALED(status) ? "signal" : "gone");
    }
}

static void probe_path(const char *path) {
    int r = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    const char *reading = r >= 0 ? "ok" : strerrorname_np(errno);
    int w = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    const char *writing = w >= 0 ? "ok" : strerrorname_np(errno);
    printf("path %s read:%s,write:%s\n", path, reading, writing);
    if (r >= 0) close(r);
    if (w >= 0) close(w);
}

/* Every file below that could be opened for writing. Nothing is written. */
static void probe_writable(const char *directory, int depth) {
    DIR *entries = opendir(directory);
    if (entries == NULL) return;
    for (struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        int is_number = strspn(entry->d_name, "0123456789") == strlen(entry->d_name);
        if (entry->d_name[0] == '.' || (is_number && strcmp(directory, "/proc") == 0)) continue;
        char path[4096];
        struct stat stat;
        snprintf(path, sizeof path, "%s/%s", directory, entry->d_name);
        if (lstat(path, &stat) != 0) continue;
        if (S_ISDIR(stat.st_mode)) { if (depth > 0) probe_writable(path, depth - 1); continue; }
        if (!S_ISREG(stat.st_mode)) continue;
        int fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
        if (fd >= 0) { printf("writable %s yes\n", path); close(fd); }
    }
    closedir(entries);
}

int main(int argc, char **argv) {
    signal(SIGPIPE, SIG_IGN);
    /* With paths: opens only these, for a container that could change the machine. */
    for (int i = 1; i < argc; i++) probe_path(argv[i]);
    if (argc > 1) return 0;
    static const char *const paths[] = {
        "/proc/kcore", "/proc/keys", "/proc/kmsg", "/proc/timer_list", "/proc/sched_debug", "/proc/latency_stats",
        "/proc/sysrq-trigger", "/proc/acpi", "/proc/asound", "/proc/scsi", "/proc/interrupts",
        "/proc/irq/default_smp_affinity", "/proc/sys/kernel/core_pattern", "/proc/sys/kernel/modprobe",
        "/proc/sys/kernel/hostname", "/proc/sys/vm/drop_caches", "/proc/sys/fs/file-max",
        "/proc/sys/net/ipv4/ip_forward", "/proc/bus", "/proc/fs", "/proc/self/oom_score_adj",
        "/sys/firmware", "/sys/kernel/uevent_helper", "/sys/power/state", "/sys/fs/cgroup/memory/release_agent",
        "/sys/fs/cgroup/memory/cgroup.procs", "/sys/fs/cgroup/devices/devices.allow", "/sys/module", "/dev/kmsg",
        "/dev/full",
    };
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) probe_path(paths[i]);
    probe_writable("/proc", 6);
    probe_writable("/sys", 4);
    probe_calls();
    return 0;
}
