/** Invitations, sessions and roles by certificate of 0.1.0, while its two managers are upgraded. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { Session } from '../../../src/api/dashboard/access.ts'
import { certificatePair } from '../../support/certificate-pair.ts'
import { shoalOk } from '../../support/dashboard-lab.ts'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, STICKY_VOLUMES } from './released-build.ts'

const HOSTS = [1, 2]
const NAME = 'tern.test'
const SOON_MS = 60_000
const folder = mkdtempSync(join(tmpdir(), 'shoal-old-team-'))
const [server, client, config] = [join(folder, 'server.pem'), join(folder, 'vic.pem'), join(folder, 'daemon.json')]
const FLAGS = ['--config-file', config, '-H', 'tcp://0.0.0.0:2376']
let lab: Lab
/** Links and a session, by the version of the cluster that made them. */
const made = { old: '', session: '', mixed: '' }

before(async () => {
  writeFileSync(server, certificatePair(NAME))
  writeFileSync(client, certificatePair('vic'))
  const tls = { tlsverify: true, tlscacert: client, tlscert: server, tlskey: server }
  const dashboard = { dashboard: 'tcp://0.0.0.0:7443', 'dashboard-cert': server, 'dashboard-key': server }
  writeFileSync(config, JSON.stringify({ ...tls, ...dashboard, 'api-roles': { vic: 'viewer' } }))
  const released = await releasedBuild(STICKY_VOLUMES)
  lab = await Lab.up('shoaloldteam', 0, { idleHosts: HOSTS.length, images: false })
  await Promise.all(HOSTS.map(host => startBuild(lab, released, host, ...FLAGS)))
  await lab.form(2, 2)
  made.old = await invite('ada')
  made.session = await signIn(2, made.old)
})
after(async () => {
  await dispose(lab)
  rmSync(folder, { recursive: true })
})

const invite = (name: string) => eventually('a link', SOON_MS, () => shoalOk(lab, 1, 'dashboard', 'invite', name))

/** Waits for this status, and returns the body. */
async function answer(host: number, port: number, path: string, status: number, ...flags: readonly string[]) {
  const way = ['--cacert', server, '--resolve', `${NAME}:${port}:10.99.0.${host}`, `https://${NAME}:${port}${path}`]
  return eventually(`${status} for ${path} at h${host}`, SOON_MS, async () => {
    const { stdout } = await lab.lab('client', 'curl', '-s', '-w', '%{http_code}', ...flags, ...way)
    assert.equal(stdout.slice(-3), String(status), stdout)
    return stdout.slice(0, -3)
  })
}

const offer = (host: number, link: string, status: number) =>
  answer(host, 7443, '/shoal/session', status, '-d', JSON.stringify({ Token: new URL(link).hash.slice(1) }))
const signIn = async (host: number, link: string) => (JSON.parse(await offer(host, link, 200)) as Session).Key

async function checkAccess(): Promise<void> {
  for (const host of HOSTS) {
    for (const key of [made.session, await signIn(host, made.old), await signIn(host, made.mixed)])
      await answer(host, 7443, '/nodes', 200, '--oauth2-bearer', key)
    await answer(host, 2376, '/nodes', 200, '--cert', client)
    await answer(host, 2376, '/swarm', 403, '--cert', client)
  }
}

async function upgrade(host: number): Promise<void> {
  await lab.lab('kill', String(host))
  await lab.start(host, ...FLAGS)
}

test('with one manager of 0.1.0 all links work at both, and tokens are refused', async () => {
  await upgrade(1)
  made.mixed = await invite('bob')
  await checkAccess()
  const { status, stderr } = await lab.shoal(1, 'token', 'create', 'ci', '--stack', 'shop')
  assert.equal(status, 1)
  assert.match(stderr, /Shoal 0\.2\.0/)
})

test('after the upgrade they work beside tokens, until all invitations are revoked', async () => {
  await upgrade(2)
  await eventually('a leader', SOON_MS, () => shoalOk(lab, 1, 'token', 'ls'))
  const created = await eventually('a token', SOON_MS, async () => {
    const output = await lab.shoal(1, 'token', 'create', 'ci', '--stack', 'shop')
    assert.equal(output.status, 0, output.stderr)
    return output
  })
  assert.match(created.stderr, /WARNING: .* need Shoal 0\.2\.0 or later for good: a downgrade/)
  const token = created.stdout.trim()
  await checkAccess()
  await shoalOk(lab, 2, 'dashboard', 'invite', '--revoke-all')
  for (const link of [made.old, made.mixed]) await offer(1, link, 401)
  await answer(1, 7443, '/nodes', 401, '--oauth2-bearer', made.session)
  await answer(1, 7443, '/services', 200, '--oauth2-bearer', token)
})
