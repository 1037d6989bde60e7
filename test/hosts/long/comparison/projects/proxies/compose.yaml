# Replicas that may not share a node, with a folder of settings that lacks :ro.
x-life:
  steps: [file]
  hosts: 3
services:
  proxy:
    image: nginx:1.27
    restart: always
    deploy: { replicas: 2, placement: { max_replicas_per_node: 1 } }
    volumes: ['./conf:/etc/nginx/conf.d']
