#!/bin/sh
# Has the name of the official images' setup script, by which Shoal knows that a database creates its data.
eval "$PROGRAM"
