/* `shoal-monitor --hold PROGRAM ARGUMENT...`: holds copies of the daemon's sockets, so that they stay open when the
 * daemon ends. It then becomes the program, which inherits them. Without a socket it just exits.
 * The daemon sends a descriptor's number as 4 bytes: with the descriptor to have it held, without it to have it
 * closed. */
#define _GNU_SOURCE
#include "monitor.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* Reads one message. False when the daemon has ended. */
static bool receive(int32_t *number, int *fd) {
    union { char room[CMSG_SPACE(sizeof(int))]; struct cmsghdr aligned; } control;
    struct iovec part = { number, sizeof *number };
    struct msghdr message = {
        .msg_iov = &part, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control,
    };
    ssize_t n;
    do n = recvmsg(CONTROL_FD, &message, MSG_WAITALL);
    while (n < 0 && errno == EINTR);
    if (n != sizeof *number) return false;
    struct cmsghdr *head = CMSG_FIRSTHDR(&message);
    *fd = -1;
    if (head != NULL && head->cmsg_type == SCM_RIGHTS) memcpy(fd, CMSG_DATA(head), sizeof *fd);
    return true;
}

int hold_main(int argc, char **argv) {
    if (argc < 3) die("no program");
    close_range(CONTROL_FD + 1, ~0U, 0);
    fcntl(CONTROL_FD, F_SETFL, 0);
    int32_t number;
    int fd, held = 0;
    while (receive(&number, &fd)) {
        if (number <= CONTROL_FD) die("descriptor");
        if (fd != number && close(number) == 0) held--;
        if (fd < 0) continue;
        if (fd != number && (dup2(fd, number) < 0 || close(fd) != 0)) die("dup2");
        held++;
    }
    if (held == 0) return 0;
    close(CONTROL_FD);
    execv(argv[2], argv + 2);
    die(argv[2]);
}
