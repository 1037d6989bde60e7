FROM golang:1.24 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION=dev
RUN CGO_ENABLED=0 go build -ldflags "-X main.version=${VERSION}" -o /out/server ./cmd/server

FROM scratch
COPY --from=build /etc/passwd /etc/passwd
COPY --from=build /out/server /server
USER 1000
ENTRYPOINT ["/server"]
