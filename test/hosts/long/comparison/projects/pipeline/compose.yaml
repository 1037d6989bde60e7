# A team's application, as its CI job deploys it. One image serves the migration, the site and the worker.
x-life:
  steps: [code, broken, upgrade, down]
  command: compose up
services:
  db:
    image: postgres:16
    restart: unless-stopped
    x-stand-in: { image: [VOLUME /var/lib/postgresql/data] }
  migrate:
    build: .
    image: ${COMPOSE_PROJECT_NAME}-app
    command: migrate
    depends_on: [db]
  laravel.test:
    image: ${COMPOSE_PROJECT_NAME}-app:latest
    ports: ['${PORTS}0:80']
    depends_on:
      migrate: { condition: service_completed_successfully }
  worker:
    image: docker.io/library/${COMPOSE_PROJECT_NAME}-app
    command: work --queue default
    restart: always
    depends_on: [laravel.test]
    x-stand-in: { habits: [supervised] }
