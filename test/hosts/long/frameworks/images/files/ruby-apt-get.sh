#!/bin/sh
# A lab reaches no mirror. The image already has the libraries that the Dockerfile installs.
