/** What a followed repository cannot do, what needs a person, and where its keys are not. */
import assert from 'node:assert/strict'
import { createHmac } from 'node:crypto'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { generateKeys } from '../../../../src/features/follow/api/keys.ts'
import { parseGitSource } from '../../../../src/features/follow/model/git-source.ts'
import { SeededRandom } from '../../../../src/platform/clock/seeded-random.ts'
import { DebianRegistry } from '../../../support/debian-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import type { Changes } from '../../../support/git-server.ts'
import { run } from '../../../support/lab.ts'
import { encrypt, missingSops } from '../../../support/real-sops.ts'
import { eventually } from '../../../support/until.ts'
import { FollowLab, LIMIT_MS, REGISTRY, sleeperFile } from './follow/follow-lab.ts'

const MARK = 'only-on-the-host'
const skip = await missingSops()

let world: FollowLab
/** A folder of the lab's host that anybody may read. */
let outside: string
before(async () => {
  process.env['OF_THE_DAEMON'] = MARK
  world = await FollowLab.up('shoalfollowg', 1)
  outside = join(world.lab.folder, 'outside')
  mkdirSync(outside)
  writeFileSync(join(outside, 'vars'), `A=${MARK}\n`)
  writeFileSync(join(outside, 'compose.yaml'), sleeperFile(`hostname: ${MARK}`))
  writeFileSync(join(outside, 'Dockerfile'), `FROM busybox\nLABEL a=${MARK}\n`)
})
after(() => dispose(world))

test('a commit reads no file and no variable of the host, and runs no command there', async t => {
  const repository = world.server.create('reader')
  const built = (build: string): string => sleeperFile(`build: ${build}`).replace('image: busybox\n    ', '')
  const copying = { Dockerfile: 'FROM busybox\nCOPY --from=more vars /\n' }
  const cases: Readonly<Record<string, readonly [file: string, said: RegExp, more?: Changes]>> = {
    env_file: [sleeperFile(`env_file: ${outside}/vars`), /no such file/],
    'a path upwards': [sleeperFile(`env_file: ../../../../..${outside}/vars`), /no such file/],
    'a link': [sleeperFile('env_file: link'), /no such file/, { link: { link: `${outside}/vars` } }],
    include: [`include: [${outside}/compose.yaml]`, /no such file/],
    extends: [`services: { app: { extends: { file: ${outside}/compose.yaml, service: app } } }`, /no such file/],
    secret: [sleeperFile('secrets: [a]', `secrets: { a: { file: ${outside}/vars } }`), /no such file/],
    'its own variables': [sleeperFile('configs: [a]', 'configs: { a: { file: /proc/self/environ } }'), /no such file/],
    'x-command': [sleeperFile('secrets: [a]', `secrets: { a: { x-command: touch ${outside}/ran } }`), /x-command/],
    variable: [sleeperFile('hostname: ${OF_THE_DAEMON:?unset}'), /unset/],
    'unset variable': [sleeperFile('hostname: a${OF_THE_DAEMON}'), /not set[^]*commit the \.env/],
    'age key': [sleeperFile('hostname: ${SHOAL_AGE_KEY:?unset}'), /unset/],
    'mounted link': [sleeperFile('volumes: ["./link:/a:ro"]'), /link to nothing/, { link: { link: outside } }],
    context: [built(outside), /outside/],
    'further context': [built(`{ context: ., additional_contexts: { more: ${outside} } }`), /outside/, copying],
    'registry login': [built('{ context: ., args: [DOCKER_AUTH_CONFIG] }'), /cannot have DOCKER_AUTH_CONFIG/],
    bind: [sleeperFile(`volumes: ["${outside}:/a"]`), /deployer/],
    capability: [sleeperFile('cap_add: [SYS_ADMIN]'), /deployer/],
  }
  repository.push('Empty')
  await world.follow('reader', repository)
  for (const [name, [file, said, more]] of Object.entries(cases)) {
    const commit = repository.push(name, { ...more, 'compose.yaml': file })
    const { Output = '', Reason } = await world.reaches('reader', 'failed', commit)
    t.diagnostic(`${name}: ${Reason} | ${Output.split('\n').at(-1)}`)
    assert.match(Output, said, name)
    assert(!Output.includes(MARK), name)
  }
  assert.equal(await world.lab.ok(1, 'service', 'ls', '-q'), '')
  assert(!existsSync(join(outside, 'ran')))
  repository.push('Trusted', { 'compose.yaml': sleeperFile(`volumes: ["${outside}:/a"]`) })
  await world.follow('reader', repository, '--trusted')
  await world.reaches('reader', 'synced')
  assert.equal(await world.lab.ok(1, 'exec', 'reader_app.1', 'cat', '/a/vars'), `A=${MARK}`)
  await world.remove('reader')
})

test('a missing file removes nothing, and submodules, LFS and huge trees are refused by name', async () => {
  const repository = world.server.create('odd')
  const good = repository.push('Good', { 'app/compose.yaml': sleeperFile(), 'compose.yaml': sleeperFile('user: "7"') })
  await world.follow('odd', `${repository.https}#:app`, '--prune', '--yes')
  await world.reaches('odd', 'synced', good)
  const tasks = await world.tasks('odd')
  const reason = async (commit: string) => (await world.reaches('odd', 'failed', commit)).Reason
  assert.match(await reason(repository.push('Gone', { 'app/compose.yaml': null, 'app/x': '' })), /no Compose file/)
  const lfs = { 'app/compose.yaml': sleeperFile(), '.gitattributes': '*.bin filter=lfs\n', 'app/big.bin': 'pointer' }
  repository.save(lfs)
  mkdirSync(join(repository.clone, 'app/theme'))
  repository.git('update-index', '--add', '--cacheinfo', `160000,${good},app/theme`)
  assert.match(await reason(repository.push('Parts')), /not fetched: app.big.bin, app.theme.*--allow-incomplete/)
  await world.follow('odd', `${repository.https}#:app`, '--allow-incomplete')
  await world.reaches('odd', 'synced')
  const zeros = repository.git('hash-object', '-w', await sparseFile(join(world.lab.folder, 'zeros')))
  for (let at = 0; at < 65; at++) repository.git('update-index', '--add', '--cacheinfo', `100644,${zeros},zeros${at}`)
  repository.git('commit', '-qm', 'Huge')
  repository.git('push', '-q', 'origin', 'HEAD')
  assert.match(await reason(repository.git('rev-parse', 'HEAD')), /too large/)
  assert.equal(await world.tasks('odd'), tasks)
  await world.remove('odd')
})

async function sparseFile(path: string): Promise<string> {
  await run('truncate', ['-s', '16M', path])
  return path
}

test('parting a service from its data waits for a yes to that commit, and pruning for a request', async () => {
  const repository = world.server.create('data')
  const file = (volume: string, more = ''): string =>
    sleeperFile(`volumes: ["${volume}:/data"]`, `${more}volumes: { ${volume}: {} }`)
  const first = repository.push('First', {
    'compose.yaml': file('one', '  old: { image: busybox, deploy: { replicas: 0 } }\n'),
  })
  await world.follow('data', repository)
  await world.reaches('data', 'synced', first)
  const tasks = await world.tasks('data')
  const second = repository.push('Renamed', { 'compose.yaml': file('two') })
  const { Output = '', Remedy } = await world.reaches('data', 'unconfirmed', second)
  assert.match(Output, /left running: data_old[^]*would no longer have data_one at \/data/)
  assert(Remedy.includes(`shoal stack sync data --commit ${second.slice(0, 7)} --yes`))
  assert.match(await world.shoal(1, ['stack', 'sync', '--yes', '--commit', first, 'data']), /the branch or tag is at/i)
  assert.equal(await world.tasks('data'), tasks)
  assert.match(await world.shoal(1, ['stack', 'sync', '--yes', '--commit', '', 'data']), /--commit is empty/)
  await world.shoal(0, ['stack', 'sync', '--wait', '--yes', '--prune', '--commit', second.slice(0, 7), 'data'])
  assert.equal(await world.lab.ok(1, 'stack', 'services', '--format', '{{.Name}}', 'data'), 'data_app')
  await world.reaches('data', 'unconfirmed', repository.push('Again', { 'compose.yaml': file('three') }))
  await world.remove('data')
})

test('a commit that would take a port from a program of the host waits for a yes', async () => {
  await world.lab.lab('exec', '1', 'busybox', 'httpd', '-p', '8090', '-h', '/usr/share/doc')
  const repository = world.server.create('ports')
  const file = sleeperFile('ports: ["8090:80"]').replace('[sleep, "9999"]', '[httpd, -f]')
  const commit = repository.push('First', { 'compose.yaml': file })
  await world.follow('ports', repository)
  const { Output = '' } = await world.reaches('ports', 'unconfirmed', commit)
  assert.match(Output, /service ports_app would take port 8090\/tcp from busybox on h1/)
  await world.shoal(0, ['stack', 'sync', '--wait', '--yes', '--commit', commit, 'ports'])
  await world.remove('ports')
})

test('with --plan-only a tag is planned, and deployed by a sync alone', async () => {
  const repository = world.server.create('plans')
  const tagged = repository.push('Tagged', { 'compose.yaml': sleeperFile('hostname: c${SHOAL_COMMIT}') })
  repository.git('tag', '-am', 'Release', 'live')
  repository.git('push', '-q', 'origin', 'live')
  repository.push('Later')
  await world.follow('plans', `${repository.https}#live`, '--plan-only')
  assert.match((await world.reaches('plans', 'planned', tagged)).Output ?? '', /^\+ service plans_app/m)
  assert.equal(await world.lab.ok(1, 'service', 'ls', '-qf', 'name=plans'), '')
  await world.shoal(0, ['stack', 'sync', '--wait', 'plans'])
  assert.equal(await world.lab.ok(1, 'exec', 'plans_app.1', 'hostname'), `c${tagged}`)
  await world.remove('plans')
})

test("a deployer's token syncs and sees its own stack, and no other", async () => {
  const repository = world.server.create('two')
  const commit = repository.push('Both', { 'compose.yaml': sleeperFile() })
  for (const stack of ['mine', 'bank']) await world.follow(stack, repository, '--plan-only')
  const token = /^\S{30,}$/m.exec(await world.shoal(0, ['token', 'create', 'ci', '--stack', 'mine']))?.[0]
  const ask = async (method: string, path: string) =>
    world.atGate(1, `/shoal/${path}`, '-X', method, '-H', `Authorization: Bearer ${token}`)
  const [, listed] = await ask('GET', 'follows')
  assert(listed.includes('"mine"') && !listed.includes('bank'), listed)
  for (const call of ['GET bank/follow', 'POST bank/sync', 'PUT mine/follow', 'DELETE mine/follow']) {
    const [method = '', path] = call.split(' ')
    assert.equal((await ask(method, `stacks/${path}`))[0], 403, call)
  }
  assert.equal((await ask('POST', 'stacks/mine/sync'))[0], 202)
  await world.reaches('mine', 'synced', commit)
  for (const stack of ['mine', 'bank']) await world.remove(stack)
})

test("a writable folder gets each commit's changes, and a deployer reaches no other stack's", async () => {
  const repository = world.server.create('folders')
  repository.push('One', { 'compose.yaml': sleeperFile('volumes: ["./conf:/conf"]'), 'conf/a': '1' })
  await world.follow('site_old', repository)
  await world.reaches('site_old', 'synced')
  await world.lab.ok(1, 'exec', 'site_old_app.1', 'sh', '-c', 'printf theirs >/conf/b')
  await world.reaches('site_old', 'synced', repository.push('Two', { 'conf/a': '2' }))
  assert.equal(await world.lab.ok(1, 'exec', 'site_old_app.1', 'cat', '/conf/a', '/conf/b'), '2theirs')

  const volume = /^site_old_conf-\w+$/m.exec(await world.lab.ok(1, 'volume', 'ls', '-q'))?.[0]
  const token = /^\S{30,}$/m.exec(await world.shoal(0, ['token', 'create', 'site', '--stack', 'site']))?.[0]
  for (const call of ['GET /sent', 'PUT /sent', 'POST /files', 'PUT '])
    for (const stack of ['site', 'site_old', '']) {
      const [method = '', route] = call.split(' ')
      const path = `/shoal/volumes/${volume}${route}?stack=${stack}`
      const [status] = await world.atGate(1, path, '-X', method, '-H', `Authorization: Bearer ${token}`)
      assert.equal(status, 403, `${call} as ${stack}`)
    }
  await world.remove('site_old')
})

test('a private image is pulled with the credentials that the stack was given', async () => {
  await using _ = await DebianRegistry.start(world.lab, 1, { address: '127.0.0.1', port: 5000, auth: true })
  const image = `${REGISTRY}/private`
  await world.lab.dockerWith({ input: 'secret' }, 1, 'login', '-u', 'user', '--password-stdin', REGISTRY)
  for (const args of [['tag', 'busybox'], ['push'], ['rmi']]) await world.lab.ok(1, ...args, image)
  const repository = world.server.create('private')
  repository.push('Private', {
    'compose.yaml': sleeperFile('hostname: a${DOCKER_AUTH_CONFIG:-}').replace('busybox', image),
  })
  process.env['DOCKER_AUTH_CONFIG'] = JSON.stringify({ auths: { [REGISTRY]: { auth: btoa('user:secret') } } })
  await world.follow('private', repository, '--registry-auth', REGISTRY)
  delete process.env['DOCKER_AUTH_CONFIG']
  await world.reaches('private', 'synced')
  assert.equal(await world.lab.ok(1, 'exec', 'private_app.1', 'hostname'), 'a')
  await world.remove('private')
})

test("webhooks need each forge's proof, and an unknown stack is refused like a wrong secret", async () => {
  const repository = world.server.create('hooks')
  repository.push('Empty')
  const { WebhookURL, WebhookSecret: secret } = await world.follow('hooks', repository, '--interval', '1h')
  const { pathname } = new URL(WebhookURL)
  const body = '{"ref":"refs/heads/main","author":"Zoë"}'
  const proofs = (key: string): readonly (readonly string[])[] => {
    const hex = createHmac('sha256', key).update(body).digest('hex')
    const standard = createHmac('sha256', Buffer.from(key.slice(6), 'base64')).update(`id.1700000000.${body}`)
    return [
      [`X-Hub-Signature-256: sha256=${hex}`],
      // Bitbucket: https://github.com/semaphoreui/semaphore/issues/2796
      [`X-Hub-Signature: sha256=${hex}`],
      [`X-Gitea-Signature: ${hex}`],
      [`X-Forgejo-Signature: ${hex}`],
      [`X-Gitlab-Token: ${key}`],
      ['webhook-id: id', 'webhook-timestamp: 1700000000', `webhook-signature: v1,old v1,${standard.digest('base64')}`],
    ]
  }
  const send = async (path: string, headers: readonly string[]) =>
    world.atGate(1, path, '--json', body, ...headers.flatMap(header => ['-H', header]))
  await world.reaches('hooks', 'failed')
  const refusal = await send(pathname.replace('hooks', 'other'), [])
  assert.equal(refusal[0], 401)
  for (const headers of [[], ...proofs('whsec_d3Jvbmc=')]) assert.deepEqual(await send(pathname, headers), refusal)
  for (const headers of proofs(secret)) {
    const { Checks } = await world.status('hooks')
    assert.equal((await send(pathname, headers))[0], 202, headers[0])
    await eventually('it looks', LIMIT_MS, async () => (await world.status('hooks')).Checks > Checks || undefined)
  }
  await world.remove('hooks')
})

test('a replaced host key, a wrong password and an unknown authority stop the fetch, and say what to do', async () => {
  const repository = world.server.create('trust')
  repository.push('Empty')
  const follow = async (address: string, flags: readonly string[] = [], input = '') =>
    world.shoal(0, ['stack', 'follow', ...flags, 'trust', address], input)
  const remedy = async () => world.shoal(1, ['stack', 'sync', '--wait', 'trust'])
  await follow(repository.https)
  assert.match(await remedy(), /certificate[^]*--ca-cert/)
  await follow(repository.https, ['--ca-cert', world.server.authority, '--password-stdin'], 'wrong')
  assert.match(await remedy(), /Authentication failed[^]*--password-stdin/)
  await world.follow('trust', `${repository.https}#nowhere`)
  assert.match(await remedy(), /no branch or tag nowhere/)
  await follow(repository.ssh)
  world.server.allow((await world.status('trust')).DeployKey)
  world.server.replaceHostKey()
  await follow(repository.ssh)
  assert.match(await remedy(), /not the pinned one[^]*--new-host-key/)
  assert((await follow(repository.ssh, ['--new-host-key'])).includes(world.server.fingerprint))
  assert.match(await remedy(), /no Compose file/)
  const refused = await world.shoal(1, ['stack', 'follow', 'trust', repository.https.replace('//', '//a:hunter2@')])
  assert(refused.includes('--password-stdin') && !refused.includes('hunter2'), refused)
  await world.remove('trust')
})

test(
  'files of sops are decrypted, and no key or value is in a log, event, ps, file or answer to a viewer',
  { skip },
  async () => {
    const repository = world.server.create('vault')
    repository.push('Empty')
    await world.shoal(0, ['stack', 'follow', '--interval', '1s', 'byssh', repository.ssh])
    world.server.allow((await world.status('byssh')).DeployKey)
    const { AgeRecipient: recipient, WebhookSecret } = await world.follow('vault', repository)
    const [password, token] = ['tern-password-4711', 'tern-token-0815']
    const file = sleeperFile('secrets: [db]', 'secrets: { db: { file: db.txt } }').replace('9999', '${SECONDS}')
    const first = repository.push('Secrets', {
      'compose.yaml': file,
      'db.txt': encrypt({ recipient }, 'db.txt', password),
      '.env': encrypt({ recipient }, '.env', `SECONDS=7777\nTOKEN=${token}\n`),
    })
    const seen: string[] = []
    const watch = async (work: Promise<unknown>): Promise<void> => {
      const state = { isOver: false }
      const ended = work.finally(() => (state.isOver = true))
      // The daemon's session has git, ssh and the deployment; `e` adds their variables.
      while (!state.isOver) seen.push((await run('ps', ['eww', '--sid', String(world.lab.pid(1, 'daemon'))])).stdout)
      await ended
    }
    await watch(world.reaches('vault', 'synced', first))
    assert(seen.some(text => text.includes('__deploy-checkout')))
    assert.equal(await world.lab.ok(1, 'exec', 'vault_app.1', 'cat', '/run/secrets/db'), password)
    const second = repository.push('Quotes a value', {
      'compose.yaml': `${file}\n`.replace('init: true', 'init: $TOKEN'),
    })
    await watch(world.reaches('vault', 'failed', second))
    await world.trouble('vault', 'sync-failed')
    const link = await world.shoal(0, ['dashboard', 'invite', 'ada', '--role', 'viewer'])
    const [, session] = await world.atGate(
      1,
      '/shoal/session',
      '--json',
      JSON.stringify({ Token: /#(\S+)/.exec(link)?.[1] }),
    )
    const asViewer = ['-H', `Authorization: Bearer ${(JSON.parse(session) as { Key: string }).Key}`]
    for (const path of [
      '/shoal/follows',
      '/shoal/stacks/vault/follow',
      '/shoal/troubles',
      '/shoal/audit',
      '/events?since=1&until=0s',
    ]) {
      const [status, text] = await world.atGate(
        1,
        path.replace('0s', String(Math.floor(Date.now() / 1000))),
        ...asViewer,
      )
      assert(status === 200 && text.includes('vault') && !text.includes('"Output"'), `${path}: ${status} ${text}`)
      seen.push(text)
    }
    assert.equal((await world.atGate(1, '/shoal/stacks/vault/sync', '-X', 'POST', ...asViewer))[0], 403)
    seen.push(world.lab.log(1), await world.shoal(0, ['stack', 'status', 'vault']))
    const login = world.server.password
    const secrets = [
      password,
      token,
      login.slice(-24),
      btoa(`deploy:${login}`),
      WebhookSecret,
      'AGE-SECRET-KEY-1',
      'BEGIN OPENSSH',
    ]
    for (const secret of secrets) assert(!seen.some(text => text.includes(secret)), secret)
    const patterns = secrets.flatMap(secret => ['-e', secret])
    const found = await run('grep', ['-rlF', '-D', 'skip', ...patterns, join(world.lab.folder, 'h1')])
    assert.deepEqual([found.status, found.stdout], [1, ''])
  },
)

// https://github.com/MicrosoftDocs/azure-devops-docs/issues/13301
test('the deploy key for Azure DevOps is RSA', async ({ signal }) => {
  const parts = { root: join(world.lab.folder, 'sandbox'), random: new SeededRandom(1), signal }
  const keyFor = async (address: string) =>
    (await generateKeys('shop', parseGitSource(address).server, parts)).publicKey
  assert.match(await keyFor('git@ssh.dev.azure.com:v3/acme/shop/shop'), /^ssh-rsa /)
  assert.match(await keyFor('git@git.example:acme/shop'), /^ssh-ed25519 /)
})
