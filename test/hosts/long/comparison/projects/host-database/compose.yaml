# The database runs on the server itself, outside the file.
x-life:
  steps: []
x-app: &app
  image: example/forum
  environment: { DB_HOST: host.docker.internal }
  extra_hosts: ['host.docker.internal:host-gateway']
services:
  web: *app
  queue: *app
  cron: *app
