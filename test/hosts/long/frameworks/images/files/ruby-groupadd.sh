#!/bin/sh
# Stands in for `groupadd --system --gid 1000 rails`.
echo "$4:x:$3:" >>/etc/group
