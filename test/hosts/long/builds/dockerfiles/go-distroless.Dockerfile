# syntax=docker/dockerfile:1
ARG GO_VERSION=1.24
FROM golang:${GO_VERSION} AS build
WORKDIR /go/src/app
COPY --link . .
RUN go vet ./... && go test ./...
RUN go build -o /go/bin/app

FROM gcr.io/distroless/static-debian12:nonroot
LABEL org.opencontainers.image.title="app" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --link --from=build /go/bin/app /
CMD ["/app"]
