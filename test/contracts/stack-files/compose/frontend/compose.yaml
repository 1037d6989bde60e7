services:
  frontend:
    build:
      context: frontend
      target: development
      cache_from: [ghcr.io/me/frontend:cache]
      additional_contexts:
        shared: ./shared
      secrets: [npmrc]
      ssh: [default]
      platforms: [linux/amd64]
      labels: {a: b}
      extra_hosts: {pkg: 10.0.0.8}
      dockerfile_inline: |
        FROM node:24
        COPY . /app
    platform: linux/amd64
    pull_policy: build
    develop:
      watch:
        - path: ./frontend/src
          action: sync
          target: /app/src
          ignore: [node_modules/]
          initial_sync: true
        - {path: ./frontend/package.json, action: rebuild}
        - path: ./etc/config.json
          action: sync+restart
          target: /config.json
          include: ["*.json"]
        - path: ./x
          action: sync+exec
          target: /x
          exec: {command: kill -HUP 1, user: root}
    post_start:
      - command: /hook.sh
        user: root
        environment: [A=1]
    pre_stop:
      - command: [/bye.sh]
secrets:
  npmrc:
    file: ~/.npmrc
