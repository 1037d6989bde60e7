#!/bin/sh
# Prints the folders that the host's programs need.
for each in /usr /bin /lib /lib64; do
  if [ -e "$each" ]; then echo "$each"; fi
done
