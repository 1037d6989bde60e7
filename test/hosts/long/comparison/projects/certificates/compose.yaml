# Replicas that read a folder which every server has.
x-life:
  steps: [image, upgrade]
services:
  web:
    image: example/api
    restart: always
    deploy: { replicas: 3 }
    volumes: ['/srv/certs:/certs:ro']
