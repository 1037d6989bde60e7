#!/bin/sh
# COMMAND…: gives git a header from standard input, since arguments of processes are public.
IFS= read -r GIT_CONFIG_VALUE_0
export GIT_CONFIG_VALUE_0
exec "$@" </dev/null
