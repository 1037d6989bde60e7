FROM alpine:3.21 AS parent
ONBUILD ARG STAGE=test
ONBUILD COPY package.json /app/
ONBUILD RUN echo $STAGE > /app/stage
MAINTAINER Someone <someone@example.com>
FROM parent AS child
ENV A=1
CMD ["cat", "/app/stage"]
