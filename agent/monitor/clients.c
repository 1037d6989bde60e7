/* Client connections, each with a bounded output queue. Output waits for clients that were connected from the start:
 * they asked for all of it (docker run, exec). So did one that pipes input in. Any other can delay it by STUCK_MS at
 * most. */
#define _GNU_SOURCE
#include "monitor.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

static struct client *clients[CLIENTS_MAX];
static int listen_fd = -1, spare_fd = -1;
int listen_tag;

void clients_listen(const char *path) {
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    strncpy(address.sun_path, path, sizeof address.sun_path - 1);
    unlink(path);
    listen_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    mode_t old = umask(0077);
    bool is_bound = listen_fd >= 0 && bind(listen_fd, (struct sockaddr *)&address, sizeof address) == 0;
    if (!is_bound || listen(listen_fd, 16) != 0) die("listen");
    umask(old);
    spare_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    watch(listen_fd, EPOLLIN, &listen_tag);
}

/* Asks the kernel for other events only when they change: most output goes out at once. */
static void watch_client(struct client *c, uint32_t events) {
    if (events == c->events) return;
    if (events == 0) unwatch(c->fd);
    else watch(c->fd, events, c);
    c->events = events;
}

struct client *client_add(int fd) {
    for (int i = 0; i < CLIENTS_MAX; i++) {
        if (clients[i] != NULL) continue;
        struct client *c = calloc(1, sizeof *c);
        if (c == NULL) break;
        c->fd = fd;
        clients[i] = c;
        watch_client(c, EPOLLIN);
        return c;
    }
    close(fd);
    return NULL;
}

void clients_accept(void) {
    int fd = accept4(listen_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= 0) { client_add(fd); return; }
    if (errno != EMFILE && errno != ENFILE) return;
    /* A pending connection would wake the loop forever. Closing the spare descriptor makes room to accept and close
     * it. */
    close(spare_fd);
    close(accept4(listen_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK));
    spare_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
}

static void client_remove(struct client *c) {
    if (c->output != NULL) client_remove(c->output);
    if (c->owner != NULL) c->owner->output = NULL;
    if (c->output_fd > 0) close(c->output_fd);
    bool had_stdin = c->attached && (c->wants & W_STDIN);
    bool was_control = c->fd == CONTROL_FD, was_first = c->fd == CLIENT_FD;
    lent_end(c);
    if (c->received > 0) close(c->received);
    unwatch(c->fd);
    close(c->fd);
    free(c->out.data);
    for (int i = 0; i < CLIENTS_MAX; i++) if (clients[i] == c) clients[i] = NULL;
    /* Safe to free now: the loop handles one event at a time, so no event for this client is pending. */
    free(c);
    if (was_control) on_control_gone();
    if (was_first) on_first_client();
    if (had_stdin && stdin_closes_with_client()) on_stdin_close();
}

static void rewatch(struct client *c) {
    watch_client(c, (c->input_off ? 0 : EPOLLIN) | (buffer_length(&c->out) > 0 ? EPOLLOUT : 0));
}

/* Returns false if the client has disconnected. */
static bool flush(struct client *c) {
    while (buffer_length(&c->out) > 0) {
        ssize_t n = send(c->fd, c->out.data + c->out.start, buffer_length(&c->out), MSG_NOSIGNAL);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return errno == EAGAIN;
        c->progress_ms = now_ms();
        buffer_drop(&c->out, (size_t)n);
    }
    c->logged_pending = false;
    return true;
}

/* Sends at once what the socket takes, without a copy, and queues the rest. */
void client_send(struct client *c, int type, const void *data, size_t n) {
    if (c->closing) return;
    unsigned char head[HEADER_SIZE] = { (unsigned char)type };
    for (int i = 0; i < 4; i++) head[4 + i] = (unsigned char)(n >> (24 - 8 * i));
    size_t sent = 0;
    if (buffer_length(&c->out) == 0) {
        c->progress_ms = now_ms();
        struct iovec parts[2] = { { head, sizeof head }, { (void *)data, n } };
        struct msghdr message = { .msg_iov = parts, .msg_iovlen = n > 0 ? 2 : 1 };
        ssize_t result;
        do result = sendmsg(c->fd, &message, MSG_NOSIGNAL); while (result < 0 && errno == EINTR);
        if (result < 0 && errno != EAGAIN) c->closing = true;
        if (result > 0) sent = (size_t)result;
        if (sent == sizeof head + n) c->logged_pending = false;
    }
    size_t body_sent = sent > sizeof head ? sent - sizeof head : 0;
    if (!c->closing && sent < sizeof head) buffer_append(&c->out, head + sent, sizeof head - sent);
    if (!c->closing && body_sent < n) buffer_append(&c->out, (const char *)data + body_sent, n - body_sent);
    /* A client that is gone is removed by its own hang-up event, never here: a caller may be walking the table. */
    if (c->closing) { c->input_off = false; watch_client(c, c->owner != NULL ? EPOLLOUT : EPOLLIN); }
    else rewatch(c);
}

void clients_output(int stream, const char *data, size_t n) {
    unsigned want = stream == F_STDOUT ? W_STDOUT : W_STDERR;
    for (int i = 0; i < CLIENTS_MAX; i++) {
        struct client *c = clients[i];
        if (c == NULL || !c->attached || c->is_cut || !(c->wants & want)) continue;
        c->is_overtaken = c->output_fd > 0;
        client_send(c, stream, data, n);
    }
}

void clients_logged(void) {
    for (int i = 0; i < CLIENTS_MAX; i++) {
        struct client *c = clients[i];
        if (c == NULL || !(c->wants & W_FOLLOW) || c->logged_pending) continue;
        c->logged_pending = true;
        client_send(c, F_LOGGED, NULL, 0);
    }
}

void clients_broadcast(int type, const char *text) {
    for (int i = 0; i < CLIENTS_MAX; i++)
        if (clients[i] != NULL && clients[i]->owner == NULL) client_send(clients[i], type, text, strlen(text));
}

/* Whether output waits for the second frame of lend_output(). That frame may be stuck behind input which the process
 * reads only after it has written: the output then stays with the daemon. */
static bool awaits_hand_over(const struct client *c) { return c->output_fd > 0 && !c->input_off && !c->is_overtaken; }

bool clients_stall(void) {
    for (int i = 0; i < CLIENTS_MAX; i++)
        if (clients[i] != NULL && !clients[i]->is_cut &&
            (buffer_length(&clients[i]->out) > QUEUE_MAX || awaits_hand_over(clients[i]))) return true;
    return false;
}

static bool takes_output(const struct client *c) {
    return c->attached && !c->is_cut && (c->wants & (W_STDOUT | W_STDERR));
}

/* Shuts down the stream of each client that has received everything, and keeps the connection until the client
 * closes it: closing at once would fail the client's next write and discard what it had not read. */
bool clients_end(bool has_output) {
    bool any = false;
    for (int i = 0; i < CLIENTS_MAX; i++) {
        struct client *c = clients[i];
        if (c != NULL && c->owner != NULL && !has_output && buffer_length(&c->out) == 0) client_remove(c);
    }
    for (int i = 0; i < CLIENTS_MAX; i++) {
        struct client *c = clients[i];
        if (c == NULL) continue;
        any = true;
        if (c->owner != NULL || c->output != NULL) continue;
        if (c->ended || c->closing || buffer_length(&c->out) > 0 || (has_output && takes_output(c))) continue;
        shutdown(c->fd, SHUT_WR);
        c->ended = true;
    }
    return any;
}

/* The frame follows the queued output: the reader gets a contiguous part of the output, then the notice of the loss. */
void clients_cut_stuck(void) {
    int64_t now = now_ms();
    for (int i = 0; i < CLIENTS_MAX; i++) {
        struct client *c = clients[i];
        if (c == NULL || !c->is_late || c->is_cut || buffer_length(&c->out) <= QUEUE_MAX) continue;
        if (now - c->progress_ms <= STUCK_MS) continue;
        client_send(c, F_CUT, NULL, 0);
        c->is_cut = true;
    }
}

void clients_input(bool on) {
    lent_input(on);
    for (int i = 0; i < CLIENTS_MAX; i++) {
        struct client *c = clients[i];
        if (c == NULL || c->closing || !(c->wants & W_STDIN) || c->input_off == !on) continue;
        /* A lender sends no input here, but may send other frames. */
        if (!on && is_lender(c)) continue;
        c->input_off = !on;
        rewatch(c);
    }
}

static void attach(struct client *c, unsigned wants) {
    c->attached = true;
    c->is_late = is_launched();
    c->wants = wants;
    client_send(c, F_ATTACH, state_json(), strlen(state_json()));
    if ((wants & W_STDIN) && stdin_is_full()) clients_input(false);
    if (c->fd == CLIENT_FD) on_first_client();
}

/* The first frame brings the client's own connection. It is answered behind the output so far, and output waits until
 * the daemon has passed that on and says so by the second: then frames of output go there without the daemon. */
static void lend_output(struct client *c) {
    if (c->output_fd == 0 && c->received > 0) {
        c->output_fd = c->received;
        c->received = 0;
        client_send(c, F_OUTPUT, NULL, 0);
        return;
    }
    int fd = c->output_fd;
    c->output_fd = 0;
    if (fd > 0 && (c->is_overtaken || c->output != NULL)) close(fd);
    else if (fd > 0 && (c->output = client_add(fd)) != NULL) {
        struct client *to = c->output;
        to->owner = c;
        to->attached = to->input_off = true;
        to->wants = c->wants & (W_STDOUT | W_STDERR);
        c->wants &= ~(unsigned)(W_STDOUT | W_STDERR);
        rewatch(to);
    }
}

static void take_frame(struct client *c, const unsigned char *body, uint32_t n) {
    switch ((unsigned char)c->head[0]) {
    case F_ATTACH: attach(c, n > 0 ? body[0] : 0); break;
    case F_STDIN_CLOSE: if (c->wants & W_STDIN) on_stdin_close(); break;
    case F_RESIZE: if (n >= 4) on_resize((unsigned)(body[0] << 8 | body[1]), (unsigned)(body[2] << 8 | body[3])); break;
    case F_SIGNAL: if (n >= 1) on_signal(body[0]); break;
    case F_START: on_go(); break;
    case F_OUTPUT: lend_output(c); break;
    case F_LEND:
        lent_begin(c, c->received > 0 ? c->received : -1);
        c->received = 0;
        break;
    default: break;
    }
}

/* Consumes bytes from a client. Returns false on a protocol error. Only standard input frames exceed 8 bytes. */
static bool take_bytes(struct client *c, const char *data, size_t n) {
    while (n > 0) {
        if (c->stdin_left > 0) {
            size_t take = n < c->stdin_left ? n : c->stdin_left;
            /* Pauses only clients that asked for standard input when it is full; input of others would accumulate. */
            if (c->wants & W_STDIN) on_stdin(data, take);
            if ((c->wants & W_STDIN) && !has_terminal()) c->is_late = false;
            c->stdin_left -= (uint32_t)take;
            data += take;
            n -= take;
            continue;
        }
        c->head[c->head_length++] = *data++;
        n--;
        if (c->head_length < HEADER_SIZE) continue;
        const unsigned char *h = (const unsigned char *)c->head;
        uint32_t length = (uint32_t)h[4] << 24 | (uint32_t)h[5] << 16 | (uint32_t)h[6] << 8 | h[7];
        if (h[0] == F_STDIN) { c->stdin_left = length; c->head_length = 0; continue; }
        if (length > 8) return false;
        if (c->head_length < HEADER_SIZE + length) continue;
        c->head_length = 0;
        take_frame(c, h + HEADER_SIZE, length);
    }
    return true;
}

/* The kernel ends a read at a descriptor, so one read has at most one. */
static ssize_t receive(struct client *c, char *bytes, size_t size) {
    union { char room[CMSG_SPACE(sizeof(int))]; struct cmsghdr aligned; } control;
    struct iovec part = { bytes, size };
    struct msghdr message = {
        .msg_iov = &part, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control,
    };
    ssize_t n = recvmsg(c->fd, &message, MSG_CMSG_CLOEXEC);
    struct cmsghdr *head = n >= 0 ? CMSG_FIRSTHDR(&message) : NULL;
    if (head == NULL || head->cmsg_level != SOL_SOCKET || head->cmsg_type != SCM_RIGHTS) return n;
    if (c->received > 0) close(c->received);
    memcpy(&c->received, CMSG_DATA(head), sizeof(int));
    return n;
}

void client_event(struct client *c, uint32_t events) {
    static char bytes[STDIN_READ_SIZE];
    if (c->owner != NULL) {
        if (c->closing || !flush(c)) client_remove(c->owner);
        else rewatch(c);
        return;
    }
    if (events & EPOLLOUT && !flush(c)) { client_remove(c); return; }
    if (events & (EPOLLIN | EPOLLHUP | EPOLLERR)) {
        ssize_t n = receive(c, bytes, sizeof bytes);
        bool has_failed = n < 0 && (c->closing || (errno != EAGAIN && errno != EINTR));
        if (n == 0 || has_failed || (n > 0 && !take_bytes(c, bytes, (size_t)n))) { client_remove(c); return; }
    }
    if (!c->closing) rewatch(c);
}
