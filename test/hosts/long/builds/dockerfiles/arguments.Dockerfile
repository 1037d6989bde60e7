ARG BASE=alpine
ARG TAG=3.21
FROM ${BASE}:${TAG}
ARG TAG
ARG USER_NAME=app
ARG EMPTY
ENV RELEASE=${TAG:-none} OWNER=${USER_NAME:+$USER_NAME-team} PART=${EMPTY:-index}
LABEL release="$RELEASE" owner=$OWNER 'single quoted'="a b" multi="line one \
line two"
WORKDIR /srv/$USER_NAME
WORKDIR data
ENV DIR=$DIR/x
RUN echo "$TAG $USER_NAME $RELEASE" > made
COPY public/$PART* app/__init__.py ./
EXPOSE 53/udp 8000-8002
SHELL ["/bin/sh", "-e", "-c"]
CMD echo $RELEASE
