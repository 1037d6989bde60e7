/* Shared declarations. One process serves one container or one exec, so its state is global. */
#ifndef SHOAL_MONITOR_H
#define SHOAL_MONITOR_H
#include "base.h"

/* Frame types; the 8-byte header is {type, 0, 0, 0, big-endian length}. docs/architecture/container-lifecycle.md
 * describes each. */
enum frame {
    F_STDIN = 0,
    F_STDOUT = 1,
    F_STDERR = 2,
    F_STDIN_CLOSE = 5,
    F_RESIZE = 6,
    F_ATTACH = 7,
    F_START = 8,
    F_EXIT = 9,
    F_SIGNAL = 10,
    F_LOGGED = 11,
    F_CUT = 12,
    F_LEND = 13,
    F_OUTPUT = 14,
};
/* Streams that a client requests in its attach frame. */
enum want { W_STDOUT = 1, W_STDERR = 2, W_STDIN = 4, W_FOLLOW = 8 };

/* Protocol version: increase it with every new option or frame, together with agent/kernel/monitor-protocol.ts. */
#define PROTOCOL 14

#define HEADER_SIZE 8
#define READ_SIZE 32768             /* one read of container output, so also the longest log record and output frame */
#define EXEC_READ_SIZE (128 * 1024) /* the same of an exec, which has no log */
#define STDIN_READ_SIZE (128 * 1024)
#define PIPE_SIZE (256 * 1024)      /* output that waits in the kernel: larger pipes let both sides sleep less often */
#define QUEUE_MAX (1024 * 1024)     /* output queued for one client; beyond it the rest stays in the container's pipe */
#define STUCK_MS 10000              /* a late client with a full queue and no progress for this long is disconnected */
#define CLIENTS_MAX 64              /* attachments, followers and daemons of one container */
#define LEFT_BEHIND_MS 2000         /* after the exit, output of background processes is forwarded for this long */
#define LINE_MAX_BYTES 16384        /* longer lines are split, as in Docker */
#define TTY_DRAIN_MS 500            /* after the exit, limit for the terminal's last output to arrive */
#define LOG_RETRY_MS 1000           /* minimum interval between attempts to reopen a log */
#define CONTROL_FD 3                /* the daemon's connection, passed at the start */
#define CLIENT_FD 4                 /* with -a: the first client's connection, passed at the start */

struct options {
    const char *json_attributes;    /* the log is lines of JSON with these, or none (""); NULL: records */
    const char *directory, *log_path, *hidden_mount, *oom_path, *join_path;
    long long log_bytes_max;
    int log_files_max;
    bool log_compress;              /* rotated files */
    long owner_uid, owner_gid;      /* owner of the container's standard streams */
    bool tty, keep_stdin, stdin_once, wait_for_go, first_client;
    char **runtime;
};

/* log.c */
void log_open(const struct options *o);
void log_write(int stream, const char *data, size_t n);
void log_finish(void);              /* writes unfinished lines */

/* compress.c */
void compress_rotated(const struct options *o);
void compress_reaped(const struct options *o, pid_t pid);
void compress_last(const struct options *o);
int compress_main(const char *log, int files);
int log_lock(const char *log_path); /* held while files are rotated; released by close */

/* json.c */
void json_line(struct buffer *out, int stream, const char *text, size_t n, uint64_t at_ns, const char *attributes);

/* clients.c: connections over the Unix socket */
struct client {
    int fd;
    uint32_t events;                /* what epoll watches it for */
    unsigned wants;
    bool attached, closing, ended, input_off, logged_pending;
    bool is_late;                   /* attached later, and pipes nothing in: must not block the output forever */
    bool is_cut;                    /* receives only its queued output, then F_CUT */
    int64_t progress_ms;
    struct buffer out;
    char head[HEADER_SIZE + 8];
    size_t head_length;
    uint32_t stdin_left;            /* payload bytes of a stdin frame still to come */
    struct client *output;          /* its own connection, which gets its output */
    struct client *owner;           /* of this connection: nothing is read here */
    int output_fd;                  /* that connection, while output waits for what was sent before; 0: none */
    bool is_overtaken;              /* output was sent all the same */
    int received;                   /* a descriptor that came with its frames; 0: none */
};
void clients_listen(const char *path);
struct client *client_add(int fd);
void client_send(struct client *c, int type, const void *data, size_t n);
void clients_output(int stream, const char *data, size_t n);
void clients_logged(void);
void clients_broadcast(int type, const char *text);
void clients_accept(void);
void client_event(struct client *c, uint32_t events);
bool clients_stall(void);           /* whether a queue is full */
bool clients_end(bool has_output);  /* closes finished connections; false if none is left */
void clients_cut_stuck(void);
void clients_input(bool on);        /* pause or resume standard input from clients */

/* lend.c: standard input from a client's own connection */
void lent_begin(struct client *c, int fd);
void lent_end(const struct client *c);
bool is_lender(const struct client *c);
void lent_input(bool on);
void lent_event(void);

/* main.c: requests of clients */
void on_stdin(const char *data, size_t n);
void on_stdin_close(void);
void on_resize(unsigned height, unsigned width);
void on_signal(int signal);
void on_go(void);
void on_control_gone(void);
void on_first_client(void);
bool stdin_is_full(void);
void on_stdin_full(void);
int stdin_pipe(void);               /* -1: none that takes more */
bool is_launched(void);
bool has_terminal(void);
const char *state_json(void);
bool stdin_closes_with_client(void);

/* loop.c: clocks and epoll */
int64_t now_ms(void);
uint64_t wall_ns(void);
void watch(int fd, uint32_t events, void *tag);
void unwatch(int fd);

/* join.c: starts a process in a running container; 0 on failure: use the runtime */
pid_t join_container(const char *path, int in, int out, int err, void (*reset_signals)(void));

/* init.c: the same binary as a container's init process */
int init_main(int argc, char **argv);

/* namespaces.c: the same binary as a holder of namespaces */
int namespaces_main(int argc, char **argv);

/* hold.c: the same binary as a holder of the resolvers' sockets */
int hold_main(int argc, char **argv);

/* mount.c: the same binary for calls that wait for a file server */
int mount_main(int argc, char **argv);

/* listen.c: the same binary as a keeper of a proxy and its listening sockets */
int listen_main(int argc, char **argv);

/* access-log.c: the keeper's files with the proxy's requests */
int access_log_open(const char *folder); /* a descriptor that is readable while lines wait; -1 on failure */
bool access_log_collect(void);      /* false: more lines wait */

/* request-counts.c: the keeper's sums of those requests */
void request_counts_add(const char *line);
void request_counts_miss(uint32_t count);
int request_counts_flush(const char *folder); /* writes the step if it has ended; returns the ms left of the present */
#endif
