services:
  web:
    image: busybox
    command: httpd -f -p 80 -h /site
    init: true
    ports: ['8100-8109:80']
    configs: [{ source: page, target: /site/index.html }]
    healthcheck: { test: wget -qO- localhost, interval: 500ms, retries: 40 }
    develop: { watch: [{ action: sync, path: ./source, target: /site/source }] }
configs: { page: { content: a page } }
