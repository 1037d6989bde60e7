/* The access log of the keeper's proxy. Its processes, old and new, send each line as a UDP datagram, so they never
 * wait for the log. Lines go to files FOLDER/access.NUMBER.jsonl, of which the newest are kept.
 * src/features/ingress/node/proxy/access-log-files.ts reads them. */
#define _GNU_SOURCE
#include "monitor.h"
#include <arpa/inet.h>
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/sock_diag.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#define PORT 514                    /* as in src/features/ingress/node/proxy/access-log.ts */
#define LINE_BYTES 8192             /* likewise */
#define FILE_BYTES (2 * 1024 * 1024)
#define FILES_MAX 8
#define QUEUE_BYTES (16 * 1024 * 1024) /* some 30,000 lines; memory is used only while they wait */
#define BATCH 32
#define BATCHES_MAX 256             /* in one call, so that the keeper sees its signals */
#define HIGH_FD 32                  /* above those that the keeper passes on or closes */

static const char *folder;
static int socket_fd = -1, file_fd = -1;
static off_t file_bytes;
static uint32_t known_drops;

static int move_up(int fd) {
    int high = fd < 0 ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, HIGH_FD);
    if (fd >= 0) close(fd);
    return high;
}

static int is_log_file(const struct dirent *entry) { return strncmp(entry->d_name, "access.", 7) == 0; }

/* Begins a file, and removes the oldest ones. Numbers are times, so that none is used twice. */
static void next_file(void) {
    char path[4096];
    struct dirent **names;
    uint64_t number = wall_ns() / 1000000;
    int count = scandir(folder, &names, is_log_file, versionsort);
    for (int at = 0; at < count; at++) {
        uint64_t used = strtoull(names[at]->d_name + 7, NULL, 10);
        if (used >= number) number = used + 1;
        snprintf(path, sizeof path, "%s/%s", folder, names[at]->d_name);
        if (at <= count - FILES_MAX) unlink(path);
        free(names[at]);
    }
    if (count >= 0) free(names);
    if (file_fd >= 0) close(file_fd);
    snprintf(path, sizeof path, "%s/access.%" PRIu64 ".jsonl", folder, number);
    file_fd = move_up(open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
    file_bytes = 0;
}

static void append(const struct iovec *lines, int count) {
    if (count == 0) return;
    if (file_fd < 0 || file_bytes >= FILE_BYTES) next_file();
    ssize_t written = writev(file_fd, lines, count);
    if (written > 0) file_bytes += written;
}

/* Lines that found the queue full leave a line with their number. */
static void note_drops(void) {
    uint32_t info[SK_MEMINFO_VARS];
    socklen_t size = sizeof info;
    if (getsockopt(socket_fd, SOL_SOCKET, SO_MEMINFO, info, &size) != 0) return;
    if (info[SK_MEMINFO_DROPS] == known_drops) return;
    char line[80];
    int length = snprintf(line, sizeof line, "{\"at\":%" PRIu64 ",\"dropped\":%" PRIu32 "}\n", wall_ns() / 1000000,
                          info[SK_MEMINFO_DROPS] - known_drops);
    request_counts_miss(info[SK_MEMINFO_DROPS] - known_drops);
    known_drops = info[SK_MEMINFO_DROPS];
    append(&(struct iovec){ line, (size_t)length }, 1);
}

int access_log_open(const char *into) {
    int bytes = QUEUE_BYTES;
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons(PORT) };
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    folder = into;
    socket_fd = move_up(socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (setsockopt(socket_fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof bytes) != 0)
        setsockopt(socket_fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
    if (bind(socket_fd, (void *)&address, sizeof address) == 0) return socket_fd;
    perror("shoal-monitor: requests are not logged");
    return -1;
}

bool access_log_collect(void) {
    static char texts[BATCH][LINE_BYTES + 1];
    struct iovec room[BATCH], lines[BATCH];
    struct mmsghdr messages[BATCH];
    for (int at = 0; at < BATCH; at++) {
        room[at] = (struct iovec){ texts[at], LINE_BYTES };
        messages[at] = (struct mmsghdr){ .msg_hdr = { .msg_iov = &room[at], .msg_iovlen = 1 } };
    }
    int got = BATCH;
    for (int batch = 0; batch < BATCHES_MAX && got == BATCH; batch++) {
        int count = 0;
        got = recvmmsg(socket_fd, messages, BATCH, 0, NULL);
        for (int at = 0; at < got; at++) {
            size_t length = messages[at].msg_len;
            /* HAProxy also sends messages about itself. */
            if (length == 0 || texts[at][0] != '{' || texts[at][length - 1] != '\n') continue;
            lines[count++] = (struct iovec){ texts[at], length };
            texts[at][length] = 0;
            request_counts_add(texts[at]);
        }
        append(lines, count);
    }
    note_drops();
    return got < BATCH;
}
