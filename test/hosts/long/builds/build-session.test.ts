/** What today's docker build lends to a build: SSH agents, secrets, credentials and entitlements. */
import assert from 'node:assert/strict'
import { spawn, spawnSync, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { BuildxUser } from '../../../support/current-clients.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../support/current-docker.ts'
import { DebianRegistry, hasRegistry } from '../../../support/debian-registry.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

await unpackCurrentDocker()
const skip =
  canRunContainers() && hasRegistry() && existsSync('/usr/bin/ssh-agent')
    ? false
    : 'needs root, a runtime, docker-registry and openssh-client'
const REGISTRY = 'localhost:5000'
let lab: Lab
let user: BuildxUser
const owned: AsyncDisposable[] = []

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalsessions', 1)
  owned.push(lab)
  owned.push(await DebianRegistry.start(lab, 1, { address: '127.0.0.1', port: 5000, auth: true }))
  user = new BuildxUser(lab)
})
after(async () => {
  for (const each of owned.splice(0).reverse()) await each[Symbol.asyncDispose]()
})

/** Files of the host that have the text: images, layers, caches, logs. */
async function placesOf(text: string): Promise<readonly string[]> {
  const { stdout } = await run('grep', ['-rlaF', '--', text, join(lab.folder, 'h1')])
  return stdout.split('\n').filter(line => line !== '')
}

/** Runs a script with an agent that has a new key. */
async function withAgent(script: string): Promise<string> {
  const key = 'ssh-keygen -q -t ed25519 -N "" -C "key of a test" -f key && ssh-add -q key'
  const { status, stdout, stderr } = await user.sh(`rm -f key* && ssh-agent sh -c '${key} && ${script}' 2>&1`)
  assert.equal(status, 0, `${stdout}${stderr}`)
  return stdout
}

test('docker build --ssh lends an agent to the steps that mount it, and its keys stay at home', { skip }, async () => {
  const libraries = String(spawnSync('ldd', ['/usr/bin/ssh-add']).stdout).match(/\/\S+/g) ?? []
  await user.sh('mkdir -p rootfs && cp --parents -L "$@" rootfs', '/usr/bin/ssh-add', ...libraries)
  const steps = [
    'RUN --mount=type=ssh ssh-add -l && echo "at $SSH_AUTH_SOCK"',
    'RUN --mount=type=ssh,mode=741,uid=100,gid=102,target=/a/sock stat -c "owner %u %g %f" $SSH_AUTH_SOCK',
    'RUN test -z "$SSH_AUTH_SOCK" && ! ls /run/buildkit /a',
  ]
  user.write({ Dockerfile: ['FROM busybox', 'COPY rootfs /', ...steps], '.dockerignore': 'key*\n' })
  const output = await withAgent('docker build --ssh default -t withkey .')
  assert.match(output, /key of a test \(ED25519\)/)
  assert.match(output, /at \/run\/buildkit\/ssh_agent\.0/)
  assert.match(output, /owner 100 102 c1e1/)
  const [, secret = ''] = readFileSync(join(user.folder, 'key'), 'utf8').split('\n').slice(1)
  assert.ok(secret.length > 50)
  assert.deepEqual(await placesOf(secret), [])
  const required = ['FROM busybox', 'RUN --mount=type=ssh,required=true true']
  user.write({ Dockerfile: required })
  const refused = await user.docker('build', '.')
  assert.match(refused.stderr, /unset ssh forward key default|no SSH key "default" forwarded/)
  user.write({ Dockerfile: ['FROM busybox', 'RUN --mount=type=ssh test ! -e "$SSH_AUTH_SOCK"'] })
  await user.ok('build', '.')
})

test('a secret is in no layer, cache, history or log, also when its step fails', { skip }, async () => {
  const secret = `secret-${'x'.repeat(8)}-${process.pid}-${Date.now()}`
  const mount = '--mount=type=secret,id=token'
  const uses = `RUN ${mount} ${mount},env=TOKEN test "$TOKEN" = "$(cat /run/secrets/token)"`
  user.write({ Dockerfile: ['FROM busybox', uses, `RUN ${mount} wc -c </run/secrets/token`] })
  const build = `TOKEN=${secret} docker build --secret id=token,env=TOKEN`
  const built = await user.sh(`${build} -t secretive . 2>&1`)
  assert.match(built.stdout, new RegExp(` ${secret.length}\\n`))
  assert.equal(built.status, 0)
  user.write({
    Dockerfile: ['FROM busybox', `RUN ${mount},env=TOKEN echo begun; sleep 4; test \${#TOKEN} = ${secret.length}`],
  })
  const running = user.sh(`${build} . 2>../log`)
  await eventually(
    'the step runs',
    20_000,
    async () => /\d begun/.test((await user.sh('cat ../log')).stdout) || undefined,
  )
  assert.deepEqual(await placesOf(secret), [])
  assert.equal((await running).status, 0)
  user.write({ Dockerfile: ['FROM busybox', `RUN ${mount},env=TOKEN,target=/t false`] })
  assert.notEqual((await user.sh(`${build} .`)).status, 0)
  assert.deepEqual(await placesOf(secret), [])
  assert.doesNotMatch(await user.ok('history', '--no-trunc', 'secretive'), new RegExp(secret))
})

test('ids of secrets may have build arguments in them', { skip }, async () => {
  const mount = '--mount=type=secret,id=${STAGE}-token,required'
  user.write({ Dockerfile: ['FROM busybox', 'ARG STAGE=test', `RUN ${mount} wc -c </run/secrets/live-token`] })
  const { status, stdout } = await user.sh(
    'TOKEN=12345 docker build --build-arg STAGE=live --secret id=live-token,env=TOKEN . 2>&1',
  )
  assert.equal(status, 0, stdout)
  assert.match(stdout, / 5\n/)
})

test("a private base image is pulled with the client's credentials", { skip }, async () => {
  const name = `${REGISTRY}/private/base`
  const auth = Buffer.from('user:secret').toString('base64')
  const config = join(user.config, 'config.json')
  writeFileSync(config, JSON.stringify({ auths: { [REGISTRY]: { auth } } }))
  await user.ok('tag', 'busybox', name)
  await user.ok('push', name)
  await user.ok('rmi', name)
  user.write({ Dockerfile: [`FROM ${name}`, 'RUN echo made'] })
  await user.ok('build', '.')
  await user.ok('rmi', '-f', name)
  rmSync(config)
  assert.match((await user.docker('build', '--no-cache', '.')).stderr, /no basic auth credentials|unauthorized/)
})

test(
  'a build gets the network of the host only with --allow, and no more than the daemon allows',
  { skip },
  async () => {
    user.write({ Dockerfile: ['FROM busybox', 'RUN --network=host grep -c eth0 /proc/net/dev'] })
    assert.match((await user.docker('build', '.')).stderr, /entitlement network\.host is not allowed/)
    await user.ok('build', '--allow', 'network.host', '.')
    const insecure = await user.docker('build', '--allow', 'security.insecure', '.')
    assert.match(
      insecure.stderr,
      /granting entitlement security\.insecure is not allowed by build daemon configuration/,
    )
  },
)

test('the client shows the line of the Dockerfile that failed', { skip }, async () => {
  user.write({ Dockerfile: ['FROM busybox', 'RUN echo fine', 'RUN exit 3'] })
  const failed = (await user.docker('build', '.')).stderr
  assert.match(failed, /Dockerfile:3\n-+\n {3}1 \| .*FROM busybox\n.*\n {3}3 \| >>> RUN exit 3\n/)
  assert.match(failed, /process "\/bin\/sh -c exit 3" did not complete successfully: exit code: 3\n/)
  user.write({ Dockerfile: ['FROM busybox', 'COPPY a b'] })
  assert.match(
    (await user.docker('build', '.')).stderr,
    />>> COPPY a b\n[^]*unknown instruction: COPPY \(did you mean COPY\?\)\n/,
  )
})

/** A build that goes on; its process is that of buildx, which signals are meant for. */
function startBuild(onOutput: (text: string) => void = () => undefined): ChildProcess {
  const child = spawn(CURRENT_DOCKER.buildx, ['build', '--no-cache', '.'], {
    cwd: user.folder,
    env: { ...process.env, ...user.env },
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  child.stderr.on('data', data => onOutput(String(data)))
  return child
}
/** The runtime's folders of the steps that run. */
const steps = (): readonly string[] => readdirSync(join(lab.folder, 'h1/exec/c'))

test('a step ends with its client, be it interrupted or killed', { skip }, async () => {
  user.write({ Dockerfile: ['FROM busybox', 'RUN sleep 1000'] })
  for (const signal of ['SIGINT', 'SIGKILL'] as const) {
    const child = startBuild()
    const closed = once(child, 'close')
    await eventually('the step runs', 20_000, async () => (steps().length === 0 ? undefined : true))
    child.kill(signal)
    await closed
    await eventually(`nothing is left after ${signal}`, 20_000, async () => (steps().length === 0 ? true : undefined))
  }
})

test(
  'a daemon that is killed during a build leaves nothing, and the next build takes the finished steps',
  { skip },
  async () => {
    const first = 'RUN echo finished >/first'
    user.write({ Dockerfile: ['FROM busybox', first, 'RUN echo sleeping; sleep 1000'] })
    let text = ''
    const child = startBuild(output => (text += output))
    const closed = once(child, 'close')
    await eventually('the second step runs', 30_000, async () => /\d sleeping/.test(text) || undefined)
    await lab.lab('kill', '1')
    await closed
    await lab.lab('start', '1')
    await eventually('nothing is left', 20_000, async () => (steps().length === 0 ? true : undefined))
    user.write({ Dockerfile: ['FROM busybox', first, 'RUN cat /first'] })
    const { stderr } = await user.docker('build', '--progress', 'plain', '.')
    assert.match(stderr, /RUN echo finished >\/first\n#\d+ CACHED/)
    assert.match(stderr, /finished\n/)
  },
)

test(
  'the log of a step ends at 2 MiB, and a client that reads nothing for a while gets it later',
  { skip },
  async () => {
    user.write({ Dockerfile: ['FROM busybox', 'RUN yes 0123456789 | head -c 30000000; echo done >/done'] })
    let text = ''
    let isStopped = false
    const child = startBuild(output => {
      text += output
      if (isStopped || !text.includes('0123456789')) return
      isStopped = true
      child.kill('SIGSTOP')
    })
    const closed = once(child, 'close')
    await eventually('the client has begun to read', 30_000, async () => isStopped || undefined)
    await eventually('the step ends meanwhile', 30_000, async () => (steps().length === 0 ? true : undefined))
    child.kill('SIGCONT')
    const [status] = (await closed) as [number]
    assert.equal(status, 0, text.slice(-500))
    assert.match(text, /output clipped, log limit 2MiB reached/)
    assert.ok(text.length < 8 * 2 ** 20, `${text.length} characters`)
  },
)
