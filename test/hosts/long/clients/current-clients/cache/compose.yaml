services:
  cache:
    image: busybox
    command: sh -c 'echo ready; exec sleep 1000'
    init: true
    tmpfs: ['/cache:size=1m']
    mem_limit: 64m
    ulimits: { nofile: 100 }
    networks: { back: { aliases: [store] } }
    develop: { watch: [{ action: sync, path: ./source, target: /cache/source }] }
networks: { back: { internal: true } }
