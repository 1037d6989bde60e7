services:
  report:
    image: busybox
    command: sh -c 'cat /data/report; exec sleep 1000'
    init: true
    volumes: ['data:/data']
    depends_on: { import: { condition: service_completed_successfully } }
    develop: { watch: [{ action: sync, path: ./source, target: /source }] }
  import:
    image: busybox
    command: sh -c 'sleep 1; echo imported > /data/report'
    volumes: ['data:/data']
volumes: { data: {} }
