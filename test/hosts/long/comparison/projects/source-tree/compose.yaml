# The application reads the whole project, in which it and its database keep their data.
x-life:
  steps: [file, unchanged]
services:
  db:
    image: mariadb:11
    volumes: ['./.data/mysql:/var/lib/mysql']
  web:
    image: example/contest
    volumes:
      - ./.data/uploads:/var/uploads
      - .:/opt/app:ro
