/* `shoal-monitor --listen NETNS PORT... [--adopt PID] [--log FOLDER] -- PROGRAM ARGUMENT...`: listens on the ports in a
 * network namespace and runs a proxy that inherits the sockets as descriptors 3, 4, ... It starts the proxy again when
 * that ends. The sockets stay open meanwhile, so that clients wait instead of being refused.
 * With --log it collects the proxy's access log (access-log.c), and counts its requests (request-counts.c).
 * A killed keeper leaves its proxy running. Its successor adopts that with its sockets, so that clients notice nothing.
 * SIGHUP is passed on as SIGUSR2 (HAProxy: reload). SIGTERM ends the proxy: requests under way get END_MS. */
#define _GNU_SOURCE
#include "monitor.h"
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define FIRST_FD 3
#define KEPT_FD 16                  /* the daemon's connection, above all others */
#define QUEUE_LENGTH 4096           /* the kernel's net.core.somaxconn may lower it */
#define RESTART_DELAY_MS 200        /* after a proxy that ended within START_MS, so that a broken one does not spin */
#define START_MS 1000
#define END_MS 2000
#define LOG_PAUSE_MS 20             /* lines gather for this long, so that a request does not wake the keeper */

/* One socket for IPv4 and IPv6; IPv4 alone where the kernel has no IPv6. */
static int listen_on(unsigned short port) {
    int on = 1, off = 0;
    struct sockaddr_in6 any6 = { .sin6_family = AF_INET6, .sin6_port = htons(port) };
    struct sockaddr_in any4 = { .sin_family = AF_INET, .sin_port = htons(port) };
    int fd = socket(AF_INET6, SOCK_STREAM, 0);
    bool is6 = fd >= 0;
    if (!is6 && (fd = socket(AF_INET, SOCK_STREAM, 0)) < 0) die("socket");
    if (is6) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    /* Proxies of before Linux 5.6 cannot be adopted: a successor listens while the old one still serves. */
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
    if (bind(fd, is6 ? (void *)&any6 : (void *)&any4, is6 ? sizeof any6 : sizeof any4) != 0) {
        if (is6) {
            close(fd);
            fd = socket(AF_INET, SOCK_STREAM, 0);
            setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
            setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
        }
        if (bind(fd, (void *)&any4, sizeof any4) != 0) die("bind");
    }
    if (listen(fd, QUEUE_LENGTH) != 0) die("listen");
    return fd;
}

/* The proxy. Its descriptor becomes readable when it ends, also if it is adopted and thus not a child. */
struct proxy { pid_t pid; int fd; int64_t started_ms; };

static struct proxy start(char **program, const sigset_t *before) {
    struct proxy proxy = { .pid = fork(), .started_ms = now_ms() };
    if (proxy.pid < 0) die("fork");
    if (proxy.pid == 0) {
        sigprocmask(SIG_SETMASK, before, NULL);
        execvp(program[0], program);
        die(program[0]);
    }
    if ((proxy.fd = (int)syscall(SYS_pidfd_open, proxy.pid, 0)) < 0) die("pidfd_open");
    return proxy;
}

/* Takes over the listening sockets of a running proxy, under the same numbers. False if that is not possible. */
static bool adopt(struct proxy *proxy, int count) {
    /* Above the numbers that the sockets get. */
    int pidfd = (int)syscall(SYS_pidfd_open, proxy->pid, 0);
    proxy->fd = pidfd < 0 ? -1 : fcntl(pidfd, F_DUPFD_CLOEXEC, FIRST_FD + count);
    if (pidfd >= 0) close(pidfd);
    if (proxy->fd < 0) return false;
    for (int at = FIRST_FD; at < FIRST_FD + count; at++) {
        int fd = (int)syscall(SYS_pidfd_getfd, proxy->fd, at, 0);
        /* Taken descriptors are closed on exec, copies are not. */
        if (fd < 0 || (fd == at ? fcntl(fd, F_SETFD, 0) : dup2(fd, at)) < 0) {
            close_range(FIRST_FD, KEPT_FD - 1, 0);
            return false;
        }
        if (fd != at) close(fd);
    }
    return true;
}

/* Ends the proxy and all processes that it still has from before reloads. */
static void end(const struct proxy *proxy) {
    struct pollfd ended = { .fd = proxy->fd, .events = POLLIN };
    close_range(FIRST_FD, (unsigned)proxy->fd - 1, 0);
    kill(proxy->pid, SIGUSR1);
    if (poll(&ended, 1, END_MS) > 0) return;
    kill(proxy->pid, SIGTERM);
    if (poll(&ended, 1, END_MS) == 0) kill(proxy->pid, SIGKILL);
}

int listen_main(int argc, char **argv) {
    int at = 3, count = 0;
    struct proxy proxy = { .pid = 0, .fd = -1 };
    int netns = argc > 3 ? open(argv[2], O_RDONLY | O_CLOEXEC) : -1;
    if (netns < 0 || setns(netns, CLONE_NEWNET) != 0) die("setns");
    /* The daemon notices by its connection when this process ends. Ports take the first free numbers, from 3. */
    if (fcntl(CONTROL_FD, F_DUPFD_CLOEXEC, KEPT_FD) != KEPT_FD) die("control");
    close_range(FIRST_FD, KEPT_FD - 1, 0);
    close_range(KEPT_FD + 1, ~0U, 0);
    while (at + count < argc && argv[at + count][0] != '-') count++;
    int next = at + count;
    if (next + 1 < argc && strcmp(argv[next], "--adopt") == 0) {
        proxy.pid = (pid_t)atoi(argv[next + 1]);
        next += 2;
    }
    const char *log_folder = NULL;
    if (next + 1 < argc && strcmp(argv[next], "--log") == 0) {
        log_folder = argv[next + 1];
        next += 2;
    }
    if (next + 1 >= argc || strcmp(argv[next], "--") != 0) die("no program");
    char **program = argv + next + 1;
    bool adopted = proxy.pid > 0 && adopt(&proxy, count);
    for (int i = 0; i < count && !adopted; i++)
        if (listen_on((unsigned short)atoi(argv[at + i])) != FIRST_FD + i) die("descriptor");
    if (!adopted && proxy.pid > 0) kill(proxy.pid, SIGUSR1);

    sigset_t signals, before;
    sigemptyset(&signals);
    sigaddset(&signals, SIGHUP);
    sigaddset(&signals, SIGTERM);
    sigprocmask(SIG_BLOCK, &signals, &before);
    int signal_fd = signalfd(-1, &signals, SFD_CLOEXEC);
    if (signal_fd < 0) die("signalfd");
    int log_fd = log_folder == NULL ? -1 : access_log_open(log_folder);
    if (!adopted) proxy = start(program, &before);
    /* Tells the daemon that a signal no longer kills this process. */
    send(KEPT_FD, "", 1, MSG_NOSIGNAL);
    for (bool log_pauses = false;;) {
        struct pollfd events[] = {
            { .fd = signal_fd, .events = POLLIN },
            { .fd = proxy.fd, .events = POLLIN },
            { .fd = log_pauses ? -1 : log_fd, .events = POLLIN },
        };
        int step_left_ms = log_fd < 0 ? -1 : request_counts_flush(log_folder);
        if (poll(events, 3, log_pauses ? LOG_PAUSE_MS : step_left_ms) < 0) continue;
        log_pauses = events[2].revents != 0 && access_log_collect();
        struct signalfd_siginfo signal;
        if (events[0].revents != 0 && read(signal_fd, &signal, sizeof signal) == sizeof signal) {
            if (signal.ssi_signo == SIGHUP) kill(proxy.pid, SIGUSR2);
            if (signal.ssi_signo == SIGTERM) {
                end(&proxy);
                return 0;
            }
        }
        if (events[1].revents == 0) continue;
        waitpid(proxy.pid, NULL, 0); /* an adopted one is not a child: fails at once */
        close(proxy.fd);
        if (now_ms() - proxy.started_ms < START_MS) usleep(RESTART_DELAY_MS * 1000);
        proxy = start(program, &before);
    }
}
