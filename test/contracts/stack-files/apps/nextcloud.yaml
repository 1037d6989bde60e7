name: nextcloud
x-app: &app
  image: nextcloud:30-fpm-alpine
  restart: always
  volumes:
    - nextcloud:/var/www/html:z
  environment: &environment
    POSTGRES_HOST: db
    REDIS_HOST: redis
    POSTGRES_PASSWORD: ${DB_PASSWORD:?set it in .env}
    POSTGRES_DB: nextcloud
    POSTGRES_USER: nextcloud
  depends_on:
    db: { condition: service_healthy }
    redis: { condition: service_started }
services:
  db:
    image: postgres:17-alpine
    restart: always
    volumes: [db:/var/lib/postgresql/data:Z]
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      POSTGRES_DB: nextcloud
      POSTGRES_USER: nextcloud
    healthcheck:
      test: pg_isready -U $${POSTGRES_USER} -d $${POSTGRES_DB}
      interval: 10s
      start_period: 30s
  redis:
    image: redis:7-alpine
    restart: always
  app:
    <<: *app
  web:
    image: nginx:alpine
    restart: always
    ports: ["127.0.0.1:8080:80"]
    volumes: ["nextcloud:/var/www/html:z,ro"]
    configs:
      - source: nginx
        target: /etc/nginx/nginx.conf
    depends_on: [app]
  cron:
    <<: *app
    entrypoint: /cron.sh
configs:
  nginx:
    content: |
      worker_processes auto;
      events { worker_connections 1024; }
      http {
        upstream php { server app:9000; }
        server {
          listen 80;
          root /var/www/html;
          location ~ \.php(?:$$|/) { fastcgi_pass php; fastcgi_param REQUEST_URI $$request_uri; }
        }
      }
volumes: { db: , nextcloud: {} }
