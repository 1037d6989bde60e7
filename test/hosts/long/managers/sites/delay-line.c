/* delay-line A B MS: passes the frames between the TAP devices A and B, each MS milliseconds late.
 * Many kernels for virtual machines lack netem. It ends with its standard input. */
#include <err.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { FRAMES = 8192, FRAME_BYTES = 1600 };

static struct frame {
  long due_ms;
  int to;
  ssize_t length;
  char bytes[FRAME_BYTES];
} queue[FRAMES];

static long now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int open_tap(const char *name) {
  struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI};
  strncpy(request.ifr_name, name, IFNAMSIZ - 1);
  int tap = open("/dev/net/tun", O_RDWR);
  if (tap < 0 || ioctl(tap, TUNSETIFF, &request) < 0) err(1, "%s", name);
  return tap;
}

int main(int count, char **arguments) {
  if (count != 4) errx(2, "usage: delay-line A B MS");
  struct pollfd ends[] = {{open_tap(arguments[1]), POLLIN, 0}, {open_tap(arguments[2]), POLLIN, 0}, {0, POLLIN, 0}};
  long delay_ms = atol(arguments[3]);
  unsigned long first = 0, last = 0;
  for (;;) {
    long now = now_ms();
    for (; first < last && queue[first % FRAMES].due_ms <= now; first++) {
      struct frame *frame = &queue[first % FRAMES];
      if (write(frame->to, frame->bytes, frame->length) < 0) continue; /* lost, as on a link that is down */
    }
    poll(ends, 3, first == last ? -1 : (int)(queue[first % FRAMES].due_ms - now));
    if (ends[2].revents != 0) return 0;
    for (int side = 0; side < 2; side++) {
      if (ends[side].revents == 0) continue;
      struct frame *frame = &queue[last % FRAMES];
      frame->length = read(ends[side].fd, frame->bytes, FRAME_BYTES);
      if (frame->length < 0) err(1, "read");
      frame->to = ends[1 - side].fd;
      frame->due_ms = now_ms() + delay_ms;
      /* One place stays free, to read the frames that are dropped. */
      if (last - first < FRAMES - 1) last++;
    }
  }
}
