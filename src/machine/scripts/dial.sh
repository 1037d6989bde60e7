#!/bin/sh
# SOCKET: connects standard input and output to the Engine API.
if command -v shoal >/dev/null; then program=shoal; else program=docker; fi
exec "$program" -H "unix://$1" system dial-stdio
