# The container monitor. Static, so that it can also be a container's init and shares nothing that an upgrade replaces.
CC ?= cc
CFLAGS = -O2 -Wall -Wextra -Wconversion -Wshadow -std=gnu11
SOURCES = main.c clients.c lend.c log.c loop.c init.c json.c namespaces.c join.c compress.c \
	body.c pack.c tree.c survey.c unpack.c place.c read-tar.c parts.c output.c refuse.c sha256.c listen.c mount.c

shoal-monitor: $(SOURCES) monitor.h trees.h place.h Makefile
	$(CC) $(CFLAGS) -static -s -o $@ $(SOURCES) || $(CC) $(CFLAGS) -s -o $@ $(SOURCES)

clean:
	rm -f shoal-monitor

.PHONY: clean
