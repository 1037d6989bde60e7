/*
 * A managed volume plugin for tests (docker.volumedriver/1.0). Volumes are folders below its propagated mount. Each
 * user gets a bind mount, so containers see the data only if mounts propagate to the host.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define ROOT "/mnt/store"

static const char *first_argument = "";

/* Process 1 ignores signals that have no handler. */
static void quit(int number) { _exit(number == SIGTERM ? 0 : 1); }

static int remove_entry(const char *path, const struct stat *info, int type, struct FTW *walk) {
  (void)info, (void)type, (void)walk;
  return remove(path);
}

/* Reads "key":"value" from a JSON text; names and ids need no escapes. */
static void field(const char *json, const char *key, char value[128]) {
  const char *at = strstr(json, key);
  value[0] = 0;
  if (at != NULL) sscanf(at + strlen(key), ":\"%127[^\"/]", value);
}

static void list(FILE *out) {
  DIR *folder = opendir(ROOT "/data");
  const char *comma = "";
  fputs("{\"Volumes\":[", out);
  for (struct dirent *entry; (entry = readdir(folder)) != NULL;) {
    if (entry->d_name[0] == '.') continue;
    fprintf(out, "%s{\"Name\":\"%s\"}", comma, entry->d_name);
    comma = ",";
  }
  fputs("]}", out);
  closedir(folder);
}

/* The status shows what the plugin got from its configuration. */
static void describe(FILE *out, const char *name, const char *data) {
  fprintf(out,
          "{\"Volume\":{\"Name\":\"%s\",\"Mountpoint\":\"%s\",\"Status\":{\"version\":\"%s\",\"label\":\"%s\","
          "\"argument\":\"%s\",\"hasMarker\":%d,\"hasDevice\":%d}}}",
          name, data, VERSION, getenv("LABEL"), first_argument, access("/host/marker", F_OK) == 0,
          access("/dev/kmsg", F_OK) == 0);
}

static void answer(FILE *out, const char *method, const char *body) {
  char name[128], id[128], data[256], place[512];
  int failed = 0;
  field(body, "\"Name\"", name);
  field(body, "\"ID\"", id);
  snprintf(data, sizeof data, ROOT "/data/%s", name);
  snprintf(place, sizeof place, ROOT "/mounts/%s-%s", name, id);
  if (!strcmp(method, "Capabilities")) return (void)fputs("{\"Capabilities\":{\"Scope\":\"local\"}}", out);
  if (!strcmp(method, "List")) return list(out);
  if (!strcmp(method, "Create")) failed = mkdir(data, 0755) && errno != EEXIST;
  else if (name[0] == 0 || access(data, F_OK)) return (void)fputs("{\"Err\":\"no such volume\"}", out);
  else if (!strcmp(method, "Get")) return describe(out, name, data);
  else if (!strcmp(method, "Path")) return (void)fprintf(out, "{\"Mountpoint\":\"%s\"}", data);
  else if (!strcmp(method, "Remove")) failed = nftw(data, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
  else if (!strcmp(method, "Unmount")) failed = umount2(place, MNT_DETACH) || rmdir(place);
  else if (!strcmp(method, "Mount")) {
    mkdir(place, 0755);
    failed = mount(data, place, NULL, MS_BIND, NULL);
    if (!failed) return (void)fprintf(out, "{\"Mountpoint\":\"%s\"}", place);
  } else return (void)fputs("{\"Err\":\"unknown method\"}", out);
  fprintf(out, "{\"Err\":\"%s\"}", failed ? strerror(errno) : "");
}

static void serve(int client) {
  FILE *in = fdopen(client, "r"), *out = fdopen(dup(client), "w");
  char line[1024], method[32] = "", body[4096] = "";
  size_t length = 0;
  while (fgets(line, sizeof line, in) != NULL && line[0] != '\r') {
    sscanf(line, "POST /VolumeDriver.%31s", method);
    sscanf(line, "Content-Length: %zu", &length);
  }
  if (!feof(in) && length < sizeof body && fread(body, 1, length, in) == length) {
    fputs("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n", out);
    answer(out, method, body);
  }
  fclose(out);
  fclose(in);
}

int main(int count, char **arguments) {
  struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = "/run/docker/plugins/store.sock"};
  int listener = socket(AF_UNIX, SOCK_STREAM, 0);
  if (count > 1) first_argument = arguments[1];
  if (!strcmp(first_argument, "--fail")) return fputs("the storage is not configured\n", stderr), 3;
  signal(SIGTERM, quit);
  signal(SIGPIPE, SIG_IGN);
  mkdir(ROOT "/data", 0755);
  mkdir(ROOT "/mounts", 0755);
  if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 64)) return perror("listen"), 1;
  for (int client; (client = accept(listener, NULL, NULL)) >= 0;) serve(client);
  return 1;
}
