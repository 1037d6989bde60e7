x-app: &app
  build:
    context: .
    dockerfile: docker/Dockerfile.dev
    args:
      RUBY_VERSION: '3.3'
      UID: "${UID:-1000}"
  environment: &env
    RAILS_ENV: ${RAILS_ENV:-development}
    REDIS_URL: redis://redis:6379/
    DATABASE_URL: postgres://postgres:postgres@postgres:5432
    WEB_CONCURRENCY: ${WEB_CONCURRENCY:-1}
  tmpfs:
    - /tmp
    - /app/tmp/pids
x-backend: &backend
  <<: *app
  stdin_open: true
  tty: true
  volumes:
    - ..:/app:cached
    - bundle:/usr/local/bundle
    - node_modules:/app/node_modules
  depends_on: &deps
    postgres: &healthy
      condition: service_healthy
    redis: *healthy
services:
  rails:
    <<: *backend
    command: bundle exec rails server -b 0.0.0.0 -p 3000
    ports: ['3000:3000']
  sidekiq:
    <<: [*backend]
    command: bundle exec sidekiq
    environment: { <<: *env, QUEUE: "default,mailers" }
  webpacker:
    <<: *app
    command: ./bin/webpack-dev-server
    ports: ['3035:3035']
    environment:
      <<: *env
      WEBPACKER_DEV_SERVER_HOST: 0.0.0.0
  postgres:
    image: postgres:16
    volumes:
      - .psqlrc:/root/.psqlrc:ro
      - postgres:/var/lib/postgresql/data
    environment: {PSQL_HISTFILE: /usr/src/app/log/.psql_history, POSTGRES_PASSWORD: postgres}
    ports: [5432]
    healthcheck:
      test: pg_isready -U postgres -h 127.0.0.1
      interval: 5s
  redis:
    image: redis:7-alpine
    volumes: [redis:/data]
    ports: [6379]
    healthcheck: {test: redis-cli ping, interval: 1s, timeout: 3s, retries: 30}
volumes:
  bundle:
  node_modules:
  postgres:
  redis:
