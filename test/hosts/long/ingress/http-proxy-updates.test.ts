/** The host's HAProxy is updated while the HTTP ingress serves, in an overlay over that host's /usr. */
import assert from 'node:assert/strict'
import { readFileSync, readlinkSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { echoService, underIngressLoad } from '../../../support/ingress-load.ts'
import { Lab } from '../../../support/lab.ts'
import { newerHaproxy } from '../../../support/newer-haproxy.ts'
import { eventually } from '../../../support/until.ts'

const SOON_MS = 90_000
const LOCAL = '/usr/local/sbin/haproxy'
let lab: Lab

before(async () => {
  lab = await Lab.up('shoalproxyupdates', 1)
  await lab.lab('stop', '1')
  const [top, layers] = [join(lab.folder, 'usr'), 'lowerdir=/usr,upperdir=upper,workdir=work']
  await sh(
    `mkdir ${top}; mount -t tmpfs tmpfs ${top}; cd ${top}; mkdir upper work; mount -t overlay -o ${layers} x /usr`,
  )
  await lab.start(1)
  await lab.form(1, 1)
  await lab.shoal(1, 'swarm', 'update', '--http-ingress', 'true')
  const labels = ['shoal.http=web.test', 'shoal.http.port=8080', 'shoal.http.tls=off'].flatMap(each => ['-l', each])
  await lab.ok(1, 'service', 'create', '-q', '--no-resolve-image', ...labels, ...echoService())
  await eventually('the route', SOON_MS, async () => {
    return (await lab.lab('client', 'curl', '-sf', '-H', 'Host: web.test', '10.99.0.1')).status === 0 || undefined
  })
})
after(async () => dispose(lab))

async function sh(script: string): Promise<void> {
  const { status, stderr } = await lab.lab('exec', '1', 'sh', '-ec', script)
  assert.equal(status, 0, stderr)
}

/** The process that takes new connections. */
async function serving(): Promise<{ readonly pid: string; readonly version: string }> {
  const host = readFileSync(join(lab.folder, 'h1/host.pid'), 'utf8').trim()
  const info = await text(
    connect(`/proc/${host}/root${lab.folder}/h1/exec/http-ingress/control.sock`).end('show info\n'),
  )
  const [, version = '', pid = ''] = /^Version: (\S+)$.*^Pid: (\d+)$/ms.exec(info) ?? assert.fail(info)
  return { pid, version }
}

/** Runs the script, and waits for another process. */
async function replacedAfter(script: string): ReturnType<typeof serving> {
  const earlier = await serving()
  await sh(script)
  return eventually('another HAProxy', SOON_MS, async () => {
    const now = await serving()
    return now.pid === earlier.pid ? undefined : now
  })
}

async function withoutLoss(action: () => Promise<void>): Promise<void> {
  const load = { addresses: ['10.99.0.1'], perSecond: 50, webSockets: 2, names: ['web.test', 'web.test'] } as const
  const { failures, lostWebSockets, webSockets } = await underIngressLoad(lab, load, action)
  assert.deepEqual([failures, lostWebSockets, webSockets], [[], [], 2])
}

/** As dpkg and rpm do it. */
const renew = (path: string): string => `cp -p ${path} ${path}.new; mv ${path}.new ${path}`
const logged = (pattern: RegExp): number => lab.log(1).split(pattern).length - 1

test('an updated library and an updated program are each taken up by one reload', async () => {
  await withoutLoss(async () => {
    const maps = (pid: string): string => readFileSync(`/proc/${pid}/maps`, 'utf8')
    const [library = ''] = /\/\S+\/liblua\S+/.exec(maps((await serving()).pid)) ?? []
    assert.doesNotMatch(maps((await replacedAfter(renew(library))).pid), /liblua.*deleted/)
    assert.equal(
      readlinkSync(`/proc/${(await replacedAfter(renew('/usr/sbin/haproxy'))).pid}/exe`),
      '/usr/sbin/haproxy',
    )
  })
  assert.equal(logged(/was updated on this host, and is reloaded/), 2)
})

test('a program that does not work replaces nothing, and a newer branch in /usr/local does', async () => {
  const newer = join(await newerHaproxy('forky'), 'haproxy')
  await withoutLoss(async () => {
    const earlier = await serving()
    await sh(`printf '#!/bin/sh\\necho a library is missing >&2; exit 127\\n' >${LOCAL}; chmod +x ${LOCAL}`)
    const isListed = async (): Promise<boolean> =>
      /serves on.*a library is missing/s.test(Object.values(await lab.shoal(1, 'ingress', 'check')).join('\n'))
    await eventually('the warning', SOON_MS, async () => (await isListed()) || undefined)
    assert.deepEqual(await serving(), earlier)
    // Under its bare name, as a real program would be: a reload looks that up again.
    const script = `sed 's/"$0"/haproxy/' ${newer} >${LOCAL}.new; chmod +x ${LOCAL}.new; mv ${LOCAL}.new ${LOCAL}`
    assert.match((await replacedAfter(script)).version, /^[3-9]\./)
    await eventually('the end of the warning', SOON_MS, async () => !(await isListed()) || undefined)
  })
})

test('an update while the daemon is stopped is taken up after its start', async () => {
  await withoutLoss(async () => {
    const earlier = await serving()
    await lab.lab('stop', '1')
    await sh(`rm ${LOCAL}`)
    await lab.start(1)
    await eventually(
      "the system's HAProxy",
      SOON_MS,
      async () => (await serving()).version !== earlier.version || undefined,
    )
  })
})
