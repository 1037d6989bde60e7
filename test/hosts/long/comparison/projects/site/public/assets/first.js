// The first build.
