#!/bin/sh
# Stands in for `useradd rails --uid 1000 --gid 1000 --create-home`.
echo "$1:x:$3:$5::/home/$1:/bin/bash" >>/etc/passwd
mkdir -p "/home/$1" && chown "$3:$5" "/home/$1"
