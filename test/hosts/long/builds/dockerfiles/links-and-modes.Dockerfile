FROM alpine:3.21 AS files
RUN mkdir -p /tree/sub /tree/empty && echo a > /tree/a && ln /tree/a /tree/hard && ln -s a /tree/soft && ln -s /nowhere /tree/broken \
    && chmod 4755 /tree/a && chmod 1777 /tree/empty && chown 5:6 /tree/sub && echo b > /tree/sub/b && chown -h 7 /tree/broken
FROM alpine:3.21
COPY --from=files /tree /all
COPY --from=files /tree/soft /single
COPY --from=files --chown=7 /tree/a /tree/sub /owned/
COPY --from=files --chmod=700 /tree/sub /modes/deep/
COPY --from=files /tree/[as]* /flat/
RUN rm /all/a && rm -r /modes/deep/b && mkdir /all/sub/new
