#!/bin/sh
# Prints "yes" while another apt runs.
if grep -q ":$(stat -c %i /var/lib/dpkg/lock-frontend) " /proc/locks; then echo yes; fi
