# The application is restarted until its database, which has no health check, has started.
x-life:
  steps: []
services:
  db:
    image: mysql:8
    restart: always
    volumes: ['rows:/var/lib/mysql']
    x-stand-in: { habits: [slow] }
  web:
    image: example/wiki
    restart: always
    ports: ['${PORTS}0:80']
    depends_on: [db]
    x-stand-in: { habits: [exits-alone] }
volumes:
  rows:
