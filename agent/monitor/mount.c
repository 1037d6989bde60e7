/* `shoal-monitor --mount SECONDS CALL PATH [FLAGS]`: one system call that may wait for a file server. A process can be
 * killed in that wait, a thread of the daemon cannot. CALL is mount, unmount or statfs. For mount, standard input has
 * source, type and data, each ended by a zero byte: the data may hold a password. Prints errno, or 0. After a 0,
 * statfs prints the block size, the total, free and available blocks, and the total and free inodes. */
#define _GNU_SOURCE
#include "monitor.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/vfs.h>
#include <unistd.h>

static int mount_from_input(const char *target, unsigned long flags) {
    char *fields[3] = {NULL, NULL, NULL};
    for (int at = 0; at < 3; at++) {
        size_t size = 0;
        if (getdelim(&fields[at], &size, 0, stdin) < 0) return errno = EINVAL, -1;
    }
    return mount(fields[0], target, *fields[1] ? fields[1] : NULL, flags, *fields[2] ? fields[2] : NULL);
}

static int print_figures(const struct statfs *facts) {
    /* Blocks are counted in f_frsize. Some FUSE servers and virtiofs have a larger f_bsize. */
    unsigned long long size = (unsigned long long)(facts->f_frsize ? facts->f_frsize : facts->f_bsize);
    unsigned long long blocks = facts->f_blocks, free_blocks = facts->f_bfree, available = facts->f_bavail;
    unsigned long long inodes = facts->f_files, free_inodes = facts->f_ffree;
    return printf("0 %llu %llu %llu %llu %llu %llu\n", size, blocks, free_blocks, available, inodes, free_inodes) < 0;
}

int mount_main(int argc, char **argv) {
    if (argc < 5) return 2;
    /* SIGALRM ends the process, also when the daemon is gone. */
    signal(SIGALRM, SIG_DFL);
    alarm((unsigned)atoi(argv[2]));
    struct statfs facts;
    int result;
    if (strcmp(argv[3], "mount") == 0 && argc == 6) result = mount_from_input(argv[4], strtoul(argv[5], NULL, 10));
    else if (strcmp(argv[3], "unmount") == 0) result = umount2(argv[4], MNT_DETACH);
    else if (strcmp(argv[3], "statfs") == 0) result = statfs(argv[4], &facts);
    else return 2;
    if (result == 0 && strcmp(argv[3], "statfs") == 0) return print_figures(&facts);
    return printf("%d\n", result == 0 ? 0 : errno) < 0;
}
