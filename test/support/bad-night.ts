/** A bad night on the hosts of dashboardLab(): four services fail in four ways, and the worker h5 is lost. */
import { deployStack } from './dashboard-lab.ts'
import type { Lab } from './lab.ts'
import { eventually } from './until.ts'

const WAIT_MS = 90_000
const IMAGES = ['billing:4.2', 'reports:1.8', 'reports:1.9', 'mailer:2.0', 'mailer:2.1', 'wiki:7.3', 'db:17']
const WRITER = `[sh, -c, 'while true; do date >>/data/rows; sleep 1; done']`
const SERVER = 'trap "echo received SIGTERM; exit 0" TERM; echo listening on port 80; httpd; sleep 9999 & wait'
const CRASH = 'echo mailer 2.1 starting; echo reading /etc/mailer.conf; echo error: SMTP_URL is not set; exit 3'

/** @param isBroken with the new versions of `reports` and `mailer` */
const office = (isBroken: boolean): string => `
services:
  billing:
    image: office/billing:4.2
    command: [sh, -c, '${SERVER}']
    ports: ['8081:80']
    deploy:
      restart_policy: { condition: on-failure }
      placement: { constraints: [node.hostname == h4] }
  reports:
    image: office/reports:${isBroken ? '1.9' : '1.8'}
    init: true
    command: [sh, -c, '${isBroken ? 'echo waiting for the schema lock' : 'touch /ready'}; sleep 9999']
    healthcheck: { test: test -e /ready, interval: 5s, start_period: 1h, start_interval: 2s }
    deploy: { placement: { constraints: [node.hostname != h5] } }
  mailer:
    image: office/mailer:${isBroken ? '2.1' : '2.0'}
    init: true
    command: [sh, -c, '${isBroken ? CRASH : 'sleep 9999'}']
    deploy: { placement: { constraints: [node.hostname != h5] } }
  wiki:
    image: office/wiki:7.3
    init: true
    command: ${WRITER}
    volumes: ['pages:/data']
    deploy: { placement: { constraints: [node.labels.disk == ssd] } }
  db:
    image: office/db:17
    init: true
    command: ${WRITER}
    volumes: ['orders:/data']
    deploy:
      labels: { shoal.volume.copies: '1', shoal.volume.failover: 30s }
      placement: { constraints: [node.labels.disk == ssd] }
volumes: { pages: {}, orders: {} }
`

/** Deploys the stack `office`, and waits until it runs and its database has a copy. */
export async function deployOffice(lab: Lab): Promise<void> {
  await Promise.all(
    [1, 2, 3, 4, 5].map(async host => {
      for (const image of IMAGES) await lab.ok(host, 'tag', 'busybox', `office/${image}`)
    }),
  )
  const addDisk = async (host: string): Promise<string> => lab.ok(1, 'node', 'update', '--label-add', 'disk=ssd', host)
  await addDisk('h5')
  await deployStack(lab, 'office', office(false))
  await eventually('the stack', WAIT_MS, async () => {
    const replicas = await lab.ok(1, 'stack', 'services', '--format', '{{.Replicas}}', 'office')
    return !replicas.includes('0/') || undefined
  })
  for (const host of ['h3', 'h4']) await addDisk(host)
  await eventually('the copy', WAIT_MS, async () => {
    const { stdout } = await lab.shoal(1, 'volume', 'status')
    return /^office_orders .* old\)/m.test(stdout) || undefined
  })
}

/** Breaks the stack of deployOffice(), and pulls the cable of h5. Does not wait for the cluster to notice. */
export async function startBadNight(lab: Lab): Promise<void> {
  await deployStack(lab, 'office', office(true))
  await lab.ok(4, 'kill', '-s', 'TERM', await lab.ok(4, 'ps', '-q', '-f', 'name=office_billing'))
  await lab.lab('cut', '5')
}
