/* A client's own connection, lent by the daemon: the process's standard input goes from there into its pipe without a
 * way through the daemon, and without a copy where the kernel can move pages. At its end, or when the process takes no
 * more, the daemon reads on itself. */
#define _GNU_SOURCE
#include "monitor.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/epoll.h>
#include <unistd.h>

#define PIECE (1024 * 1024)

static int lent_fd = -1;
static struct client *lender;
int lent_tag;

static void give_back(void) {
    struct client *to = lender;
    lent_end(lender);
    client_send(to, F_LEND, NULL, 0);
}

void lent_begin(struct client *c, int fd) {
    if (lent_fd >= 0 || fd < 0 || !(c->wants & W_STDIN)) {
        if (fd >= 0) close(fd);
        client_send(c, F_LEND, NULL, 0);
        return;
    }
    lent_fd = fd;
    lender = c;
    if (!stdin_is_full()) lent_input(true);
}

void lent_end(const struct client *c) {
    if (lent_fd < 0 || c != lender) return;
    unwatch(lent_fd);
    close(lent_fd);
    lent_fd = -1;
    lender = NULL;
}

bool is_lender(const struct client *c) { return c == lender; }

void lent_input(bool on) {
    if (lent_fd < 0) return;
    if (on) watch(lent_fd, EPOLLIN, &lent_tag);
    else unwatch(lent_fd);
}

void lent_event(void) {
    int pipe = stdin_pipe();
    ssize_t n = pipe < 0 ? 0 : splice(lent_fd, NULL, pipe, NULL, PIECE, SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
    if (n > 0 || (n < 0 && errno == EINTR)) return;
    if (n == 0 || errno != EAGAIN) { give_back(); return; }
    struct pollfd room = { .fd = pipe, .events = POLLOUT };
    if (poll(&room, 1, 0) == 0) on_stdin_full();
}
