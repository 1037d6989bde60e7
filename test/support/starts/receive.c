// Reads 12 MB a second from the socket on its standard input: receive SECONDS
// It calls recv(), as the clients of databases do. Busybox calls read(), which the kernel counts differently.
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

static char rows[1200000];

int main(int count, char **arguments) {
  if (count != 2) return 2;
  for (time_t end = time(NULL) + atoi(arguments[1]); time(NULL) < end; usleep(100000))
    if (recv(0, rows, sizeof rows, MSG_WAITALL) <= 0) return 1;
  return 0;
}
