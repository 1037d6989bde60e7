FROM alpine:3.21
COPY p*.json /json/
COPY app/[_]*.py /python/
COPY public/?ndex.html /index.html
COPY src/ /source
COPY src /source/again/
COPY go.* package.json /mixed/
COPY public/index.html public/assets/logo.svg /public/
