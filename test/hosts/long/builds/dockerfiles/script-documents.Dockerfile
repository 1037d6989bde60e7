# syntax=docker/dockerfile:1
FROM alpine:3.21
RUN <<EOF
  mkdir -p /foo/bar
  echo "It's \"quoted\"" > /foo/bar/baz
EOF
RUN <<-"EOT" sh
	echo one > /one
	echo "$HOME" > /home-of
EOT
COPY <<-EOT /script.sh
	echo "hello"
EOT
COPY <<first <<second /documents/
1
first
2
second
CMD ["sh", "/script.sh"]
