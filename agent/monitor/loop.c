/* The event loop's primitives. */
#define _GNU_SOURCE
#include "monitor.h"
#include <errno.h>
#include <sys/epoll.h>
#include <time.h>

int epoll_fd = -1;

int64_t now_ms(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

uint64_t wall_ns(void) {
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

void watch(int fd, uint32_t events, void *tag) {
    struct epoll_event e = { .events = events, .data = { .ptr = tag } };
    if (epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &e) == 0) return;
    if (errno != EEXIST || epoll_ctl(epoll_fd, EPOLL_CTL_MOD, fd, &e) != 0) die("epoll_ctl");
}

/* epoll always reports hang-ups, so a pause must remove the descriptor. */
void unwatch(int fd) { epoll_ctl(epoll_fd, EPOLL_CTL_DEL, fd, NULL); }
