/** The ingress serves a page's files, whichever version has sent the page. */
import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { after, before, test } from 'node:test'
import { LabProject } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 120_000
const HASHES = ['B3kd9Xq1', 'C7mz2Lp4', 'Dq8_r-5T', 'E1vv0Wk9']
/** A single-page application: busybox sends the index for unknown paths. `/members` needs a login. */
const SERVER_CONFIG = 'E404:/site/index.html\n/members:ada:secret\n'
/** As many files as a large application has. They are sorted before the script that visitors ask for. */
const PARTS = 200
const LARGE = 'x'.repeat(3_000_000)

let lab: Lab
let project: LabProject

const scriptOf = (version: number): string => `/assets/index-${HASHES[version]}.js`

function build(version: number, http: object = {}, config = SERVER_CONFIG): void {
  const files = {
    '/index.html': scriptOf(version),
    '/../httpd.conf': config,
    [scriptOf(version)]: `version ${version}`,
    '/assets/vendor-Zz9Yy8Xx.js': LARGE,
    ...Object.fromEntries(Array.from({ length: PARTS }, (_, at) => [`/assets/a${at}-${HASHES[version]}.js`, 'part'])),
    [`/assets/my logo+[é]-${HASHES[version]}.svg`]: `logo ${version}`,
    [`/members/area-${HASHES[version]}.js`]: `members ${version}`,
    ...(version === 0 && { '/assets/prices.js': 'prices', '/offer.html': 'offer', '/assets/big-F4gg7Hh2.js': LARGE }),
  }
  rmSync(join(project.folder, 'site'), { recursive: true, force: true })
  for (const [name, text] of Object.entries(files)) {
    const path = join(project.folder, 'site', name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  }
  const web = {
    ...{ image: 'busybox', pull_policy: 'never', init: true, stop_grace_period: '1s' },
    command: 'httpd -f -p 8000 -h /site -c /httpd.conf',
    volumes: ['./site:/site:ro', './httpd.conf:/httpd.conf:ro'],
    deploy: { replicas: 2, labels: { 'shoal.drops-protection': 'true' } },
    'x-shoal-http': { host: 'shop.test', port: 8000, tls: 'off', ...http },
  }
  project.save({ services: { web } })
}

async function get(host: number, path: string, ...flags: readonly string[]): Promise<string> {
  const url = `http://10.99.0.${host}${encodeURI(path)}`
  const curl = ['curl', '-gsm10', '-w', ' %{http_code}', '-H', 'Host: shop.test', ...flags, url]
  return (await lab.lab('client', ...curl)).stdout
}

async function assertEverywhere(path: string, wanted: string, hosts = [1, 2, 3]): Promise<void> {
  for (const host of hosts) assert.equal(await get(host, path), wanted, `${path} at h${host}`)
}

async function until(host: number, path: string, wanted: RegExp): Promise<void> {
  await eventually(`${path} at h${host}`, WAIT_MS, async () => wanted.test(await get(host, path)) || undefined)
}

/** Loads pages from one node and their scripts from the next, while the command runs. */
async function withVisitors(words: string): Promise<void> {
  const done = project.run(words)
  const state = { isOver: false }
  void done.finally(() => (state.isOver = true)).catch(() => undefined)
  for (let visit = 0; !state.isOver; visit++) {
    const [script = ''] = (await get(1 + (visit % 3), '/')).split(' ')
    const version = HASHES.findIndex(hash => script.includes(hash))
    assert.equal(await get(1 + ((visit + 1) % 3), script), `version ${version} 200`)
  }
  await done
}

before(async () => {
  lab = await Lab.up('assets', 4)
  await lab.form(3, 1)
  project = new LabProject(lab, 'shop')
  await project.run('swarm update --http-ingress true')
  build(0)
  await project.run('up')
})

after(() => lab[Symbol.asyncDispose]())

test('no page lacks its script during an update, and an open page still gets its files', async () => {
  build(1)
  await withVisitors('up')
  await assertEverywhere(scriptOf(0), 'version 0 200')
  await assertEverywhere(`/assets/my logo+[é]-${HASHES[0]}.svg`, 'logo 0 200')
  assert.equal(await get(2, '/assets/big-F4gg7Hh2.js'), `${LARGE} 200`)
  assert.match(await get(2, scriptOf(0), '-I'), /content-length: 9\r\n.*200$/is)
  assert.match(await get(2, scriptOf(0), '-i'), /content-type: \w+\/javascript/i)
})

test('nothing is served that needed a login, or was removed on purpose', async () => {
  assert.match(await get(1, `/members/area-${HASHES[0]}.js`), / 40[14]$/)
  for (const path of ['/assets/prices.js', '/offer.html']) await assertEverywhere(path, `${scriptOf(1)} 404`)
})

test('the tasks serve their own files', async () => {
  assert.match(await get(1, scriptOf(1), '-i'), /last-modified:/i)
})

test('a rollback keeps the files of the version that it leaves', async () => {
  await withVisitors('service rollback shop_web')
  await assertEverywhere(scriptOf(1), 'version 1 200')
})

test('a node that joins later gets the earlier files', async () => {
  const token = await lab.ok(1, 'swarm', 'join-token', '-q', 'worker')
  await lab.ok(4, 'swarm', 'join', '--token', token, '--advertise-addr', '10.99.0.4', '10.99.0.1:2377')
  await until(4, scriptOf(1), /^version 1 200$/)
})

test('the files are served without the daemon, and after a power failure', async () => {
  await lab.lab('kill', '4')
  await assertEverywhere(scriptOf(1), 'version 1 200', [4])
  await lab.lab('reboot', '4')
  await lab.start(4)
  await until(4, '/', / 200$/)
  await assertEverywhere(scriptOf(1), 'version 1 200', [4])
})

test("a route's own access rules cover the kept files", async () => {
  build(2, { allow: '192.0.2.0/24' })
  await project.run('up')
  await until(2, scriptOf(1), / 403$/)
})

test('a file that the new version puts behind a login is no longer served', async () => {
  build(2, {}, `${SERVER_CONFIG}/assets:ada:secret\n`)
  await project.run('up')
  await until(2, '/assets/vendor-Zz9Yy8Xx.js', / 401$/)
  await until(2, scriptOf(2), / 401$/)
})

test('the label names a folder, whose files need no hash', async () => {
  build(0, { assets: '/site/assets' })
  await project.run('up')
  build(3, { assets: '/site/assets' })
  await project.run('up')
  await assertEverywhere('/assets/prices.js', 'prices 200')
})

test('a folder without assets is named in the state of the tasks', async () => {
  const hasWarning = async (): Promise<boolean> =>
    (await project.run('service ps --no-trunc -f desired-state=running shop_web')).includes('have no scripts')
  await project.run('service update --label-add shoal.http.assets=/missing shop_web')
  await eventually('the warning', WAIT_MS, async () => (await hasWarning()) || undefined)
  await project.run('service update --label-add shoal.http.assets=/site shop_web')
  await eventually('no warning', WAIT_MS, async () => !(await hasWarning()) || undefined)
})

test('the files go when their time is over, and all copies when the label turns this off', async () => {
  await project.run('service update --label-add shoal.http.assets=1m shop_web')
  await eventually('the time is over', 90_000, async () => /404$/.test(await get(3, scriptOf(0))) || undefined)
  await project.run('service update --label-add shoal.http.assets=off shop_web')
  const isEmpty = (host: number): boolean => readdirSync(join(lab.folder, `h${host}/data/http-assets`)).length === 1
  await eventually('only the index is left', WAIT_MS, async () => [1, 2, 3, 4].every(isEmpty) || undefined)
  await assertEverywhere(scriptOf(3), 'version 3 200')
})
