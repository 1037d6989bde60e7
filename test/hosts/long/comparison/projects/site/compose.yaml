# A built site that git ignores, behind a server with a file of settings.
x-life:
  steps: [file, unchanged, upgrade, file]
  ignored: [public]
services:
  web:
    image: nginx:1.27
    restart: unless-stopped
    ports: ['${PORTS}0:80']
    env_file: theme.env
    volumes:
      - ./public:/usr/share/nginx/html
      - ./site.conf:/etc/nginx/conf.d/default.conf
