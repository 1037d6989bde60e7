/* `probe ROOT VOLUME NEEDS`: confines itself as the unpacking program does, and prints how calls end that it must not
 * make. VOLUME/../beside and ROOT/file exist. */
#define _GNU_SOURCE
#include "../../agent/trees/confine.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

static void show(const char *what, int result) { printf("%s: %s\n", what, result < 0 ? strerrorname_np(errno) : "ok"); }

int main(int argc, char **argv) {
    if (argc != 4) return 2;
    int root = open_fenced(argv[1], true), volume = open_fenced(argv[2], false);
    pid_t self = getpid();
    struct stat s;
    confine(root, (unsigned)atoi(argv[3]));
    show("above the root", fstatat(root, "../beside", &s, 0));
    show("above a volume", fstatat(volume, "../beside", &s, 0));
    show("write to a read-only volume", mkdirat(volume, "new", 0755));
    show("make a file", openat(root, "new", O_WRONLY | O_CREAT | O_EXCL, 0600));
    show("read a file", openat(root, "file", O_RDONLY));
    show("make a device", mknodat(root, "null", S_IFCHR | 0666, makedev(1, 3)));
    show("open the device", openat(root, "null", O_RDWR));
    show("socket", socket(AF_UNIX, SOCK_STREAM, 0));
    show("signal", kill(self, 0));
    show("signal by a descriptor", fcntl(1, F_SETOWN, self));
    show("run a program", execl("/file", "file", (char *)NULL));
    return 0;
}
