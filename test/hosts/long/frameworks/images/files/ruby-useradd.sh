#!/bin/sh
# Stands in for `useradd rails --uid 1000 --gid 1000 --create-home`.
echo "$1:x:$3:$5::/home/$1:/bin/bash" >>/etc/passwd
install -d -o "$3" -g "$5" "/home/$1"
