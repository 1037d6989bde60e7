export const HOST_NAME = 'app.example.test'

/**
 * A web service of that image, a crash loop, a schedule, a copied volume and a flood of logs.
 * @param webImage undefined for the light stack, which serves its secret and has no flood
 */
export function stackFile(webImage: string | undefined): string {
  const isLight = webImage === undefined
  const web = {
    image: webImage ?? 'busybox',
    init: true,
    command: 'httpd -f -v -p 80 -h /www',
    secrets: [isLight ? { source: 'key', target: '/www/index.html' } : 'key'],
    healthcheck: { test: 'wget -qO- 127.0.0.1', interval: '5s', start_period: '10s', start_interval: '1s' },
    deploy: {
      // Each node has then pulled what a rollback needs.
      mode: 'global',
      update_config: { order: 'start-first', parallelism: 3, monitor: '1s' },
      rollback_config: { order: 'start-first', parallelism: 3, monitor: '1s' },
      labels: { 'shoal.http': HOST_NAME, 'shoal.http.port': '80', 'shoal.http.tls': 'off' },
    },
  }
  const schedule = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '@every 15s' }
  const services = {
    web,
    crash: busybox('echo no database; exit 3'),
    tick: { ...busybox('date'), deploy: { replicas: 0, restart_policy: { condition: 'none' }, labels: schedule } },
    db: {
      ...busybox('while :; do date >/d/$$((RANDOM % 50)); seq 200; sleep 1; done'),
      volumes: ['data:/d'],
      deploy: { labels: { 'shoal.volume.copies': '1', 'shoal.volume.every': '30s' } },
    },
    // Random lines, 60 MB a minute. Each exit leaves a log to be kept.
    flood: isLight
      ? undefined
      : busybox('for i in $$(seq 100); do head -c 500000 /dev/urandom | base64; sleep 1; done'),
  }
  return JSON.stringify({ services, volumes: { data: {} }, secrets: { key: { file: './key' } } })
}

function busybox(script: string): object {
  return { image: 'busybox', init: true, command: ['sh', '-c', script] }
}
