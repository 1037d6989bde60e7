/*
 * probe serve NAME FILE PORT...   answers with NAME on these TCP and UDP ports, in both families. FILE appears when it
 *                                 listens, and gets a line "TOKEN NAME" for each datagram
 * probe ask ROUND QUIET_MS        reads lines "NAMESPACE tcp|udp|icmp ADDRESS PORT" and tries them all, until nothing
 *                                 has answered for QUIET_MS. Prints "TOKEN NAME" for each answer. A token is
 *                                 "ROUND.LINE", counting lines from 0. The namespace "own" is the program's
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum { PROBES_MAX = 16000, PORTS_MAX = 8, SENDS = 2, LIFE_SECONDS = 3600 };
enum kind { TCP, UDP, PING4, PING6 };

static struct pollfd sockets[PROBES_MAX];
static enum kind kinds[PROBES_MAX];

static void end(int signal) { (void)signal; _exit(0); }

static int listen_on(int type, int port) {
  int fd = socket(AF_INET6, type | SOCK_NONBLOCK, 0), on = 1;
  struct sockaddr_in6 any = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
  setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof on);
  if (bind(fd, (void *)&any, sizeof any) < 0 || (type == SOCK_STREAM && listen(fd, 1024) < 0)) err(1, "port %d", port);
  return fd;
}

static void answer_datagram(int fd, char *name, int heard) {
  char token[32];
  union { struct cmsghdr header; char bytes[CMSG_SPACE(sizeof(struct in6_pktinfo))]; } control;
  struct sockaddr_in6 from;
  struct iovec data = {token, sizeof token};
  struct msghdr message = {&from, sizeof from, &data, 1, &control, sizeof control, 0};
  int length = recvmsg(fd, &message, 0);
  if (length < 0) return;
  dprintf(heard, "%.*s %s\n", length, token, name);
  // From the address that was called, by the route that the kernel chooses.
  ((struct in6_pktinfo *)CMSG_DATA(&control.header))->ipi6_ifindex = 0;
  data = (struct iovec){name, strlen(name)};
  sendmsg(fd, &message, 0);
}

static void serve(char *name, const char *file, int ports, char **port) {
  signal(SIGTERM, end);
  signal(SIGALRM, end);
  alarm(LIFE_SECONDS);
  for (int at = 0; at < 2 * ports; at++)
    sockets[at] = (struct pollfd){listen_on(at % 2 ? SOCK_DGRAM : SOCK_STREAM, atoi(port[at / 2])), POLLIN, 0};
  int heard = open(file, O_WRONLY | O_CREAT | O_APPEND, 0644);
  if (heard < 0) err(1, "%s", file);
  while (poll(sockets, 2 * ports, -1) >= 0)
    for (int at = 0; at < 2 * ports; at++) {
      if (!sockets[at].revents) continue;
      if (at % 2) { answer_datagram(sockets[at].fd, name, heard); continue; }
      int client = accept(sockets[at].fd, NULL, NULL);
      send(client, name, strlen(name), MSG_NOSIGNAL);
      close(client);
    }
  err(1, "poll");
}

/* A socket stays in the namespace that it was made in. */
static void enter(const char *namespace) {
  static char present[256];
  static int own = -1;
  if (own < 0) own = open("/proc/self/ns/net", O_RDONLY);
  if (!strcmp(namespace, present)) return;
  int fd = strcmp(namespace, "own") ? open(namespace, O_RDONLY) : dup(own);
  if (fd < 0 || setns(fd, CLONE_NEWNET) < 0) err(1, "%s", namespace);
  close(fd);
  strcpy(present, namespace);
}

static void finish(int at) { close(sockets[at].fd); sockets[at].fd = -1; }

static void begin(int at, const char *protocol, const char *address, int port) {
  struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(port)};
  struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
  int is_four = inet_pton(AF_INET, address, &four.sin_addr);
  if (!is_four && !inet_pton(AF_INET6, address, &six.sin6_addr)) errx(1, "no address: %s", address);
  enum kind kind = !strcmp(protocol, "tcp") ? TCP : !strcmp(protocol, "udp") ? UDP : is_four ? PING4 : PING6;
  kinds[at] = kind;
  static const int types[] = {SOCK_STREAM, SOCK_DGRAM, SOCK_RAW, SOCK_RAW};
  static const int protocols[] = {0, 0, IPPROTO_ICMP, IPPROTO_ICMPV6};
  int fd = socket(is_four ? AF_INET : AF_INET6, types[kind] | SOCK_NONBLOCK, protocols[kind]);
  if (fd < 0) err(1, "socket");
  sockets[at] = (struct pollfd){fd, POLLIN, 0};
  int result = is_four ? connect(fd, (void *)&four, sizeof four) : connect(fd, (void *)&six, sizeof six);
  if (result < 0 && errno != EINPROGRESS) finish(at);
}

/* An echo request has its line as its id, and the round as its sequence number. */
static void send_request(int at, int round) {
  if (sockets[at].fd < 0 || kinds[at] == TCP) return;
  if (kinds[at] == UDP) { dprintf(sockets[at].fd, "%d.%d", round, at); return; }
  int type = (kinds[at] == PING4 ? 8 : 128) << 8;
  uint16_t echo[] = {htons(type), htons(~(type + at + round)), htons(at), htons(round)};
  send(sockets[at].fd, echo, sizeof echo, 0);
}

static int take_answer(int at, int round) {
  unsigned char data[256] = {0};
  int length = recv(sockets[at].fd, data, sizeof data - 1, 0);
  if (length < 0 && errno == EAGAIN) return 0;
  if (kinds[at] == PING4 || kinds[at] == PING6) {
    unsigned char *echo = kinds[at] == PING4 ? data + 4 * (data[0] & 15) : data;
    if (length < 8 || echo[0] != (kinds[at] == PING4 ? 0 : 129) || (echo[4] << 8 | echo[5]) != at) return 0;
    strcpy((char *)data, "echo");
  }
  if (length > 0) printf("%d.%d %s\n", round, at, data);
  finish(at);
  return length > 0;
}

static long now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void ask(int round, int quiet_ms) {
  struct rlimit files;
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  char namespace[256], protocol[8], address[64];
  int count = 0, port;
  for (; scanf("%255s %7s %63s %d", namespace, protocol, address, &port) == 4; count++) {
    if (count == PROBES_MAX) errx(1, "more than %d probes", PROBES_MAX);
    enter(namespace);
    begin(count, protocol, address, port);
  }
  for (int sends = 0; sends < SENDS; sends++) {
    for (int at = 0; at < count; at++) send_request(at, round);
    for (long last_ms = now_ms(), left_ms; (left_ms = last_ms + quiet_ms / SENDS - now_ms()) > 0;) {
      if (poll(sockets, count, left_ms) < 0) err(1, "poll");
      for (int at = 0; at < count; at++)
        if (sockets[at].revents && take_answer(at, round)) last_ms = now_ms();
    }
  }
}

int main(int count, char **words) {
  if (count > 4 && count <= 4 + PORTS_MAX && !strcmp(words[1], "serve"))
    serve(words[2], words[3], count - 4, words + 4);
  else if (count == 4 && !strcmp(words[1], "ask")) ask(atoi(words[2]), atoi(words[3]));
  else errx(2, "see the head of probe.c");
}
