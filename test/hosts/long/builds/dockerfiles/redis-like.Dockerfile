FROM alpine:3.21
RUN set -eux; addgroup -S -g 1000 redis; adduser -S -G redis -u 999 redis
RUN mkdir /data && chown redis:redis /data
VOLUME /data
WORKDIR /data
COPY --chown=0:0 --chmod=755 docker-entrypoint.sh /usr/local/bin/
ENTRYPOINT ["docker-entrypoint.sh"]
EXPOSE 6379
CMD ["redis-server"]
