# syntax=docker/dockerfile:1
ARG SERVER
FROM alpine:3.21 AS fetch
ARG SERVER
ADD --checksum=sha256:99e29f83703d695b9d2e446c6992c279ddb30a42bdd32a51f7b3e7c294d9198c ${SERVER}/tool.bin /usr/local/bin/tool
ADD ${SERVER}/tool.bin /opt/tools/
FROM scratch
COPY --from=fetch /usr/local/bin/tool /opt/tools/ /tools/
CMD ["/tools/tool"]
