# syntax=docker/dockerfile:1
FROM nginx:1.27-alpine
ENV NGINX_PORT=8080
COPY <<'EOF' /etc/nginx/templates/default.conf.template
server {
  listen ${NGINX_PORT};
  root /usr/share/nginx/html;
}
EOF
COPY --link --chmod=755 public/ /usr/share/nginx/html/
RUN <<EOF
set -e
chown -R 101:101 /usr/share/nginx
echo "ready on $NGINX_PORT" > /ready
EOF
USER 101
